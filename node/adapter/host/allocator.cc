#include "node/adapter/host/allocator.h"

#include <cstddef>
#include <utility>

// NOLINTNEXTLINE(readability-identifier-naming): see jemalloc(3).
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);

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
