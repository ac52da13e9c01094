#pragma once

#include <string>
#include <string_view>

namespace dynamo {

// Sends a state such as "READY=1" to systemd; see sd_notify(3). `socket` is the value of NOTIFY_SOCKET: the
// path of a datagram socket, or the name of an abstract one behind an @. Errors are ignored, as there.
void NotifyServiceManager(const std::string& socket, std::string_view state);

}  // namespace dynamo
