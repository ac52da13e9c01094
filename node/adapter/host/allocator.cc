#include "node/adapter/host/allocator.h"

#include <cstddef>
#include <utility>

// NOLINTNEXTLINE(readability-identifier-naming): see jemalloc(3).
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);

// By default jemalloc returns blocks of 8 MiB at once, and the page faults of the next ones double the cost of a large
// value. MemoryGuard has them returned when the memory is needed.
extern "C" const char* malloc_conf;
const char* malloc_conf = "oversize_threshold:0";

namespace dynamo {
namespace {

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
