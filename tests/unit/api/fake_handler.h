// A request handler that records requests and returns the replies set by a test.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/env/async/scope.h"
#include "node/env/handler/request_handler.h"
#include "node/env/random.h"

namespace dynamo {

class FakeHandler : public RequestHandler {
 public:
  Async<Result<GetReply>> Get(GetRequest request) override {
    gets.push_back(std::move(request));
    co_return get_reply;
  }
  Async<Result<PutReply>> Put(PutRequest request) override {
    puts.push_back(std::move(request));
    co_return put_reply;
  }
  Async<Status> Delete(DeleteRequest request) override {
    deletes.push_back(std::move(request));
    co_return delete_reply;
  }
  Async<Result<BucketProperties>> GetProperties(std::string type, std::string) override {
    if (type == "default" || type == "siblings") co_return properties;
    // "counters" have the data type counter, "sets" set, and "gsets" gset.
    BucketProperties with_type = properties;
    with_type.datatype = type.ends_with('s') ? DataTypeOf(type.substr(0, type.size() - 1)) : std::nullopt;
    if (with_type.datatype && has_data_types) co_return with_type;
    co_return Fail(UnknownTypeError(type));
  }
  Async<Status> SetProperties(std::string type, std::string bucket, BucketPropertiesChange change) override {
    changes.push_back({std::move(type), std::move(bucket), change});
    co_return Status{};
  }
  Async<Status> SetTypeProperties(std::string type, BucketPropertiesChange change) override {
    changes.push_back({std::move(type), std::nullopt, change});
    co_return Status{};
  }
  Async<Result<std::vector<PreferredNode>>> GetPreferenceList(ObjectKey key) override {
    listed.push_back(std::move(key));
    co_return preference_list;
  }
  std::vector<RingMember> RingMembers() const override { return ring_members; }
  NodeId node_id() const override { return NodeId{7}; }
  bool Leaving() const override { return leaving; }

  struct Change {
    std::string type;
    std::optional<std::string> bucket;  // nullopt: the type itself.
    BucketPropertiesChange change;
  };
  std::vector<GetRequest> gets;
  std::vector<PutRequest> puts;
  std::vector<DeleteRequest> deletes;
  std::vector<Change> changes;
  std::vector<ObjectKey> listed;
  Result<GetReply> get_reply = GetReply{};
  Result<PutReply> put_reply = PutReply{};
  Status delete_reply;
  bool has_data_types = true;
  BucketProperties properties;
  Result<std::vector<PreferredNode>> preference_list;
  std::vector<RingMember> ring_members;
  bool leaving = false;
};

class FixedRandom : public Random {
 public:
  uint64_t Secret() override { return rng_.Next(); }
  Rng& rng() override { return rng_; }

 private:
  Rng rng_{1};
};

inline Sibling MakeSibling(uint64_t counter, std::string value, bool tombstone = false) {
  Sibling sibling;
  sibling.dot = {ActorId{1}, counter};
  sibling.tombstone = tombstone;
  sibling.last_modified_us = 1'700'000'000'250'000 + counter;
  sibling.content.value = std::move(value);
  sibling.content.content_type = tombstone ? "" : "text/plain";
  return sibling;
}

inline Object MakeObject(std::vector<Sibling> siblings) {
  Object object;
  for (const Sibling& sibling : siblings) object.vclock.Add(sibling.dot);
  object.siblings = std::move(siblings);
  return object;
}

// Runs a coroutine that waits for nothing outside its io_context.
template <class T>
T RunNow(Async<T> work) {
  asio::io_context io{1};
  std::optional<T> out;
  auto run = [](Async<T> inner, std::optional<T>* result) -> Async<> { *result = co_await std::move(inner); };
  Scope scope(io.get_executor());
  scope.Spawn(run(std::move(work), &out));
  io.run();
  return std::move(*out);
}

}  // namespace dynamo
