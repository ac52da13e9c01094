#include "node/api/usage/metered_env.h"

#include <algorithm>
#include <utility>

#include "node/api/usage/account.h"
#include "node/core/redis/key_name.h"
#include "node/core/replication/error_details.h"

namespace dynamo::usage {
namespace {

constexpr bool kReads = false, kWrites = true;

Target TargetOf(const ObjectKey& stored) {
  ObjectKey given = redis::GivenName(stored);
  return {kType, std::move(given.type), std::move(given.bucket), std::move(given.key)};
}

// Also of an internal command, whose name begins with that of the client's: "rename.hold".
const redis::CommandType* TypeOf(const redis::Command& command) {
  if (command.empty()) return nullptr;
  if (const redis::CommandType* const type = redis::TypeOf(command.front())) return type;
  const auto all = redis::CommandTypes();
  const auto found = std::ranges::find(all, command.front(), &redis::CommandType::name);
  return found == all.end() ? nullptr : &*found;
}

uint64_t BytesOf(const std::vector<Bytes>& texts) {
  uint64_t bytes = 0;
  for (const Bytes& text : texts) bytes += text.size();
  return bytes;
}

uint64_t BytesOf(const Content& content) {
  uint64_t bytes =
      content.value.size() + content.content_type.size() + content.charset.size() + content.content_encoding.size();
  for (const auto* pairs : {&content.user_metadata, &content.indexes}) {
    for (const auto& [name, value] : *pairs) bytes += name.size() + value.size();
  }
  for (const Content::Link& link : content.links) bytes += link.bucket.size() + link.key.size() + link.tag.size();
  return bytes;
}

uint64_t BytesOf(const Object& object) {
  uint64_t bytes = 0;
  for (const Sibling& sibling : object.siblings) bytes += BytesOf(sibling.content);
  return bytes;
}

}  // namespace

class MeteredEnv::Handlers final : public RequestHandler,
                                   public CrdtHandler,
                                   public ListingHandler,
                                   public RedisHandler {
 public:
  explicit Handlers(const ApiEnv& env)
      : account(env), objects_(env.handler), data_(env.data), listings_(env.listings), redis_(env.redis) {}

  Async<Result<GetReply>> Get(GetRequest request) override {
    Account::Call call = account.Begin("get", kReads, TargetOf(request.key));
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<GetReply> reply = co_await objects_->Get(std::move(request));
    End(call, reply, reply ? BytesOf(reply->object) : 0);
    co_return reply;
  }
  Async<Result<PutReply>> Put(PutRequest request) override {
    const uint64_t bytes = BytesOf(request.content);
    Account::Call call = account.Begin("put", kWrites, TargetOf(request.key), bytes);
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<PutReply> reply = co_await objects_->Put(std::move(request));
    End(call, reply, bytes, reply && reply->object ? BytesOf(*reply->object) : 0);
    co_return reply;
  }
  Async<Status> Delete(DeleteRequest request) override {
    Account::Call call = account.Begin("delete", kWrites, TargetOf(request.key));
    if (call.is_large) co_await account.AwaitTurn(&call);
    Status done = co_await objects_->Delete(std::move(request));
    End(call, done, 0);
    co_return done;
  }
  Async<Result<FetchReply>> Fetch(FetchRequest request) override {
    Account::Call call = account.Begin("fetch", kReads, TargetOf(request.key));
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<FetchReply> reply = co_await data_->Fetch(std::move(request));
    End(call, reply, reply && reply->value ? BytesOf(reply->value->elements) : 0);
    co_return reply;
  }
  Async<Result<UpdateReply>> Update(UpdateRequest request) override {
    const uint64_t bytes = BytesOf(request.change.add) + BytesOf(request.change.remove);
    Account::Call call = account.Begin("update", kWrites, TargetOf(request.key), bytes);
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<UpdateReply> reply = co_await data_->Update(std::move(request));
    End(call, reply, bytes, reply && reply->value ? BytesOf(reply->value->elements) : 0);
    co_return reply;
  }
  Async<Result<NamePage>> List(ListRequest request) override {
    Account::Call call =
        account.Begin("list", kReads, {kType, request.type, redis::GivenBucketName(request.type, request.bucket)});
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<NamePage> page = co_await listings_->List(std::move(request));
    End(call, page, page ? BytesOf(page->names) : 0);
    co_return page;
  }
  Async<Result<CommandsReply>> Execute(CommandsRequest request) override {
    std::string_view operation = "step";
    bool writes = false;
    uint64_t bytes = 0;
    for (const redis::Command& command : request.commands) {
      const redis::CommandType* const type = TypeOf(command);
      if (type != nullptr && !writes)
        operation = type->Has(redis::CommandType::kRunsScript) ? "eval" : type->name.substr(0, type->name.find('.'));
      writes |= type != nullptr && type->writes();
      bytes += BytesOf(command);
    }
    const ObjectKey& key = request.key;
    Account::Call call = account.Begin(
        operation, writes,
        {kType, key.type, redis::GivenBucketName(key.type, key.bucket), std::string(redis::KeyIn(key.key))}, bytes);
    if (call.is_large) co_await account.AwaitTurn(&call);
    Result<CommandsReply> reply = co_await redis_->Execute(std::move(request));
    if (reply) {
      for (const redis::Reply& one : reply->replies) bytes += one.view().text.size();
      bytes = std::max(bytes, reply->value_bytes);
    }
    End(call, reply, bytes);
    co_return reply;
  }

  Async<Result<BucketProperties>> GetProperties(std::string type, std::string bucket) override {
    return objects_->GetProperties(std::move(type), std::move(bucket));
  }
  Async<Status> SetProperties(std::string type, std::string bucket, BucketPropertiesChange change) override {
    return objects_->SetProperties(std::move(type), std::move(bucket), change);
  }
  Async<Status> SetTypeProperties(std::string type, BucketPropertiesChange change) override {
    return objects_->SetTypeProperties(std::move(type), change);
  }
  Async<Result<std::vector<PreferredNode>>> GetPreferenceList(ObjectKey key) override {
    return objects_->GetPreferenceList(std::move(key));
  }
  std::vector<RingMember> RingMembers() const override { return objects_->RingMembers(); }
  NodeId node_id() const override { return objects_->node_id(); }
  bool Leaving() const override { return objects_->Leaving(); }
  bool IsConsistent(std::string_view type) const override { return redis_->IsConsistent(type); }
  bool HasTransactions(std::string_view type) const override { return redis_->HasTransactions(type); }
  bool HasType(std::string_view type) const override { return redis_->HasType(type); }
  Async<Status> CreateType(std::string type) override { return redis_->CreateType(std::move(type)); }
  WallMicros CorrectedWallTime() const override { return redis_->CorrectedWallTime(); }
  Status CheckNotRemoved() const override { return redis_->CheckNotRemoved(); }
  LongSteps& long_steps() override { return redis_->long_steps(); }

  Account account;

 private:
  // `returned_bytes`: those that a write has read.
  template <class Reply>
  void End(const Account::Call& call, const Result<Reply>& reply, uint64_t bytes, uint64_t returned_bytes = 0) const {
    if (reply) return account.End(call, Outcome::kAnswered, bytes + returned_bytes, UnitsOf(call.writes, bytes));
    const Error& error = reply.error();
    if (error.As<UnknownBucketType>() != nullptr) return;
    const Outcome outcome = OutcomeOf(error.code);
    // A write whose condition does not hold has still carried its value.
    account.End(call, outcome, outcome == Outcome::kAnswered ? call.paid_bytes : 0);
  }

  RequestHandler* objects_;
  CrdtHandler* data_;
  ListingHandler* listings_;
  RedisHandler* redis_;
};

MeteredEnv::MeteredEnv(ApiEnv env) : env_(std::move(env)) {
  if (env_.meter == nullptr) return;
  handlers_ = std::make_unique<Handlers>(env_);
  env_.handler = handlers_.get();
  env_.data = handlers_.get();
  env_.listings = handlers_.get();
  env_.redis = handlers_.get();
}

MeteredEnv::~MeteredEnv() = default;

Status MeteredEnv::Admit(const User* user, ClientRequest request) {
  return handlers_ == nullptr ? Status() : handlers_->account.Admit(user, request);
}

}  // namespace dynamo::usage
