#include "node/adapter/host/os_random.h"

#include <sys/random.h>

#include <cerrno>

#include "common/base/check.h"

namespace dynamo {
namespace {

uint64_t FromKernel() {
  uint64_t value = 0;
  for (;;) {
    // The kernel never returns less than 256 bytes, but a signal can interrupt the wait for entropy after boot.
    const ssize_t got = getrandom(&value, sizeof(value), 0);
    if (got == sizeof(value)) return value;
    DYNAMO_CHECK(got < 0 && errno == EINTR);
  }
}

}  // namespace

OsRandom::OsRandom() : rng_(FromKernel()) {}

uint64_t OsRandom::Secret() { return FromKernel(); }

}  // namespace dynamo
