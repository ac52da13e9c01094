// A handler of counters and sets that records requests and returns the replies set by a test.
#pragma once

#include <utility>
#include <vector>

#include "node/env/handler/crdt_handler.h"

namespace dynamo {

class FakeCrdtHandler : public CrdtHandler {
 public:
  Async<Result<FetchReply>> Fetch(FetchRequest request) override {
    fetches.push_back(std::move(request));
    co_return fetch_reply;
  }
  Async<Result<UpdateReply>> Update(UpdateRequest request) override {
    updates.push_back(std::move(request));
    co_return update_reply;
  }

  // Sets the value that both requests return.
  void Has(CrdtValue value) {
    fetch_reply = FetchReply{value.type, value, "token", {}};
    update_reply = UpdateReply{std::move(value), "token", {}};
  }

  std::vector<FetchRequest> fetches;
  std::vector<UpdateRequest> updates;
  Result<FetchReply> fetch_reply = FetchReply{};
  Result<UpdateReply> update_reply = UpdateReply{};
};

}  // namespace dynamo
