#include "node/adapter/host/allocator.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <vector>

namespace dynamo {
namespace {

TEST(Allocator, OneByteTakesOnePageWhereTheKernelOffersHugeOnes) {
  ReturnFreedMemory();  // Links the settings.
  constexpr size_t kMappedBytes = 8u << 20;
  void* const mapped = mmap(nullptr, kMappedBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(mapped, MAP_FAILED);
  madvise(mapped, kMappedBytes, MADV_HUGEPAGE);  // As transparent_hugepage=always does for all memory.
  static_cast<volatile char*>(mapped)[kMappedBytes / 2] = 1;

  std::vector<unsigned char> pages(kMappedBytes / static_cast<size_t>(sysconf(_SC_PAGESIZE)));
  EXPECT_EQ(mincore(mapped, kMappedBytes, pages.data()), 0);
  EXPECT_EQ(std::ranges::count_if(pages, [](unsigned char state) { return (state & 1) != 0; }), 1);
  munmap(mapped, kMappedBytes);
}

}  // namespace
}  // namespace dynamo
