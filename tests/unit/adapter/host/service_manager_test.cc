#include "node/adapter/host/service_manager.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "tests/lib/temporary_directory.h"

namespace dynamo {
namespace {

// What a datagram socket of this name is sent.
std::string Notified(const std::string& name, const std::string& state) {
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::ranges::copy(name, address.sun_path);
  if (name.front() == '@') address.sun_path[0] = '\0';
  EXPECT_EQ(::bind(descriptor, reinterpret_cast<const sockaddr*>(&address),
                   static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size())),
            0);
  NotifyServiceManager(name, state);
  char received[64];
  const ssize_t bytes = ::recv(descriptor, received, sizeof received, MSG_DONTWAIT);
  ::close(descriptor);
  return bytes < 0 ? "" : std::string(received, static_cast<size_t>(bytes));
}

TEST(ServiceManager, SendsTheStateToAPathOrAnAbstractName) {
  const TemporaryDirectory directory;
  EXPECT_EQ(Notified(directory.path() + "/notify", "READY=1"), "READY=1");
  EXPECT_EQ(Notified("@dynamo-test-" + std::to_string(::getpid()), "STOPPING=1"), "STOPPING=1");
}

TEST(ServiceManager, IgnoresAMissingOrImpossibleSocket) {
  NotifyServiceManager("", "READY=1");
  NotifyServiceManager("/nowhere/notify", "READY=1");
  NotifyServiceManager(std::string(200, 'x'), "READY=1");
}

}  // namespace
}  // namespace dynamo
