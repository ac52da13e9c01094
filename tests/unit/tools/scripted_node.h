// Runs dynamoctl with a fake node whose responses a test defines.
#pragma once

#include <httplib.h>

#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {

// An HTTP server on the loopback interface; the test adds its routes.
class ScriptedNode {
 public:
  // `threads`: each serves one connection.
  explicit ScriptedNode(size_t threads = 8) {
    server.new_task_queue = [threads] { return new httplib::ThreadPool(threads); };
    // It sends headers and bodies separately, and a body would wait 40 ms for the acknowledgement of the headers.
    server.set_tcp_nodelay(true);
    server.set_socket_options([this](socket_t socket) { listener_ = socket; });
    port_ = server.bind_to_any_port("127.0.0.1");
    // The library's backlog is five, so a client that opens many connections at once would time out.
    ::listen(listener_, SOMAXCONN);
    thread_ = std::thread([this] { server.listen_after_bind(); });
    while (!server.is_running()) std::this_thread::yield();
  }
  ~ScriptedNode() {
    server.stop();
    thread_.join();
  }
  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port_); }
  void AnswerGet(const std::string& path, const std::string& json) {
    server.Get(path, [json](const httplib::Request&, httplib::Response& response) {
      response.set_content(json, "application/json");
    });
  }

  httplib::Server server;

 private:
  socket_t listener_ = -1;
  int port_ = 0;
  std::thread thread_;
};

struct Outcome {
  int code = 0;
  std::string out, err;
};

inline Outcome Ctl(const std::vector<std::string>& arguments, const std::string& input = {}) {
  std::istringstream in(input);
  std::ostringstream out, err;
  const int code = Run(arguments, in, out, err);
  return {code, out.str(), err.str()};
}

}  // namespace dynamo::ctl
