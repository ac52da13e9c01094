#include "node/adapter/host/allocator.h"

#include <sys/prctl.h>

#include <cstddef>
#include <utility>

// NOLINTNEXTLINE(readability-identifier-naming): see jemalloc(3).
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);

// By default jemalloc returns blocks of 8 MiB at once, and the page faults of the next ones double the cost of a large
// value. MemoryGuard has them returned when the memory is needed. For `thp`, see RefuseHugePages.
extern "C" const char* malloc_conf;
const char* malloc_conf = "oversize_threshold:0,thp:never";

namespace dynamo {
namespace {

// With transparent_hugepage=always, the first byte of each arena and of each stack takes 2 MiB, and the kernel fills
// freed pages again. jemalloc's own option covers neither stacks nor its metadata, but it holds for the libraries that
// allocate before this runs, and in a sandbox that refuses the call.
[[gnu::constructor]] void RefuseHugePages() { prctl(PR_SET_THP_DISABLE, 1UL, 0UL, 0UL, 0UL); }

template <class Value>
void SetInAllocator(const char* name, Value value) {
  if (mallctl != nullptr) mallctl(name, nullptr, nullptr, &value, sizeof(value));
}

}  // namespace

void UseArenaOfReaders() {
  thread_local bool done = false;
  if (!std::exchange(done, true)) SetInAllocator("thread.arena", 0U);
}

void ReturnFreedMemoryInTheBackground() { SetInAllocator("background_thread", true); }

// 4096 is MALLCTL_ARENAS_ALL.
void ReturnFreedMemory() {
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
}

}  // namespace dynamo
