// Lets a coroutine wait for an asynchronous operation of Asio.
#pragma once

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <utility>

#include "node/env/async/async.h"

namespace dynamo {

struct IoResult {
  boost::system::error_code error;
  size_t bytes = 0;  // Read or written.
};

// The completion handler of any operation.
struct IoHandler {
  void operator()(boost::system::error_code error, size_t bytes = 0) {
    *result = {error, bytes};
    resume();
  }

  IoResult* result;
  Resumption resume;
};

// `start` begins the operation with the handler that it receives:
//   co_await AwaitIo([&](IoHandler done) { timer.async_wait(std::move(done)); });
template <class Start>
Async<IoResult> AwaitIo(Start start) {
  IoResult result;
  co_await Suspension{[&](Resumption resume) { start(IoHandler{&result, std::move(resume)}); }};
  co_return result;
}

}  // namespace dynamo
