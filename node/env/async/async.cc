#include "node/env/async/async.h"

#include <boost/asio/dispatch.hpp>

namespace dynamo {

void Detach(Executor executor, Async<> work) { asio::dispatch(executor, Resumption(std::move(work))); }

}  // namespace dynamo
