#include <fmt/format.h>

#include <type_traits>
#include <utility>
#include <vector>

#include "node/api/net/body_budget.h"
#include "node/api/riak/bucket_properties.h"
#include "node/api/riak/data_types.h"
#include "node/api/riak/pb/pb_api.h"
#include "node/api/riak/pb/pb_options.h"
#include "node/api/riak/riak_values.h"

namespace dynamo {
namespace {

void ContentsToPb(const Object& object, bool head, google::protobuf::RepeatedPtrField<riak::Content>* out) {
  for (const Sibling* sibling : SortedSiblings(object)) ContentToPb(*sibling, head, out->Add());
}

Bytes EncodeError(const Error& error) { return EncodePbError(RiakErrorText(error)); }
// The error of a get, put or delete. kNotFound means an unknown bucket type, since a missing object is no error.
Bytes EncodeObjectError(const Error& error) {
  return error.code == Errc::kNotFound ? EncodePbError("no_type") : EncodeError(error);
}

// Maximum size of a list of buckets in one response.
constexpr size_t kBucketsBytesMax = 16u << 20;

riak::ListResp NamesToPb(std::vector<std::string> names) {
  riak::ListResp out;
  for (std::string& name : names) out.add_names(std::move(name));
  return out;
}

// Names of Riak's message codes that this version does not support.
std::optional<std::string_view> NameOfUnsupported(uint8_t code) {
  switch (code) {
    case 23: return "map-reduce";
    case 25: return "secondary indexes";
    case 27: return "search";
    case 40: return "folds over a bucket";
    case 70: return "coverage plans";
    default: break;
  }
  if (code >= 54 && code <= 61) return "search";
  if (code >= 200 && code <= 209) return "replication between clusters";
  if (code >= 210 && code <= 239) return "folds over keys";
  return std::nullopt;
}

}  // namespace

bool PbSession::IsAdmitted() const { return IsAnonymous() || (user_ && env_.auth->IsValid(*user_)); }

bool PbSession::MayUseSharedMemory() const { return IsAnonymous() || (user_ && env_.auth->MayUseSharedMemory(*user_)); }

std::optional<Bytes> PbSession::Refuse(Permission permission, GrantTarget target) const {
  if (IsAnonymous()) return std::nullopt;
  // PbSecurity has rejected requests without a user.
  const auto denial = env_.auth->Deny(
      ClientAuth::Api::kPb, [this] { return client_address_; }, user_.value_or(UserIdentity{}), permission, target);
  return denial ? std::optional(EncodePbError(*denial)) : std::nullopt;
}

Async<Bytes> PbSession::Answer(uint8_t code, Bytes body) {
  switch (static_cast<PbCode>(code)) {
    case PbCode::kPingReq: return Reply(EncodePbFrame(PbCode::kPingResp, std::string_view()));
    case PbCode::kGetServerInfoReq: return Reply(ServerInfo());
    case PbCode::kGetClientIdReq: return Reply(ClientId());
    case PbCode::kSetClientIdReq: return Parsed(std::move(body), &PbSession::SetClientId);
    case PbCode::kGetReq: return Parsed(std::move(body), &PbSession::Get);
    case PbCode::kPutReq: return Parsed(std::move(body), &PbSession::Put);
    case PbCode::kDelReq: return Parsed(std::move(body), &PbSession::Delete);
    case PbCode::kListBucketsReq: return Parsed(std::move(body), &PbSession::ListBuckets);
    case PbCode::kListKeysReq: return Parsed(std::move(body), &PbSession::ListKeys);
    case PbCode::kGetPreferenceListReq: return Parsed(std::move(body), &PbSession::GetPreferenceList);
    case PbCode::kCounterUpdateReq: return Parsed(std::move(body), &PbSession::UpdateCounter);
    case PbCode::kCounterGetReq: return Parsed(std::move(body), &PbSession::GetCounter);
    case PbCode::kDtFetchReq: return Parsed(std::move(body), &PbSession::FetchData);
    case PbCode::kDtUpdateReq: return Parsed(std::move(body), &PbSession::UpdateData);
    case PbCode::kGetBucketReq: return Parsed(std::move(body), &PbSession::GetBucket);
    case PbCode::kSetBucketReq: return Parsed(std::move(body), &PbSession::SetBucket);
    case PbCode::kResetBucketReq: return Parsed(std::move(body), &PbSession::ResetBucket);
    case PbCode::kGetBucketTypeReq: return Parsed(std::move(body), &PbSession::GetBucketType);
    case PbCode::kSetBucketTypeReq: return Parsed(std::move(body), &PbSession::SetBucketType);
    case PbCode::kStartTls: return Reply(EncodePbError("Security not enabled; STARTTLS not allowed."));
    default: break;
  }
  if (const auto name = NameOfUnsupported(code)) {
    return Reply(EncodePbError(fmt::format("Message code {} ({}) is not supported by this server", code, *name)));
  }
  return Reply(EncodePbError(fmt::format("Unknown message code: {}", code)));
}

template <class Request>
Async<Bytes> PbSession::Parsed(Bytes body, Async<Bytes> (PbSession::*answer)(Request)) {
  Request request;
  if (auto parsed = ParsePb(body, &request); !parsed) return Reply(EncodeError(parsed.error()));
  if (!std::is_same_v<Request, riak::ClientId>) {
    constexpr bool kWrites = std::is_same_v<Request, riak::PutReq> || std::is_same_v<Request, riak::DelReq> ||
                             std::is_same_v<Request, riak::DtUpdateReq> ||
                             std::is_same_v<Request, riak::CounterUpdateReq>;
    if (Status admitted = metered_.Admit(user_ ? env_.auth->UserOf(*user_).get() : nullptr, {kWrites}); !admitted)
      return Reply(EncodeError(admitted.error()));
  }
  return (this->*answer)(std::move(request));
}

Async<Bytes> PbSession::Reply(Bytes frame) { co_return frame; }

Bytes PbSession::ClientId() const {
  riak::ClientId answer;
  answer.set_client_id(client_id_);
  return EncodePbFrame(PbCode::kGetClientIdResp, answer);
}

Async<Bytes> PbSession::SetClientId(riak::ClientId request) {
  client_id_ = request.client_id();
  co_return EncodePbFrame(PbCode::kSetClientIdResp, std::string_view());
}

Async<Bytes> PbSession::Get(riak::GetReq request) {
  GetRequest get;
  get.key = {TypeOf(request.has_type(), request.type()), request.bucket(), request.key()};
  if (auto valid = ValidateKey(get.key, env_.limits); !valid) co_return EncodeError(valid.error());
  if (auto refusal = Refuse(Permission::kGet, {get.key.type, get.key.bucket})) co_return std::move(*refusal);
  get.options = ReadOptionsOf(request);

  const Result<GetReply> reply = co_await env_.handler->Get(std::move(get));
  if (!reply) co_return EncodeObjectError(reply.error());
  riak::GetResp answer;
  if (reply->object.deleted()) {
    if (request.deletedvclock()) answer.set_vclock(reply->context);
  } else if (!reply->object.never_written()) {
    answer.set_vclock(reply->context);
    if (request.has_if_modified() && request.if_modified() == reply->context) {
      answer.set_unchanged(true);
    } else {
      ContentsToPb(reply->object, request.head(), answer.mutable_content());
    }
  }
  co_return EncodePbFrame(PbCode::kGetResp, answer);
}

Async<Bytes> PbSession::Put(riak::PutReq request) {
  if (!request.has_content()) co_return EncodePbError("RpbPutReq has no content");
  const bool generate = !request.has_key();
  PutRequest put;
  put.key = {TypeOf(request.has_type(), request.type()), request.bucket(),
             generate ? GenerateObjectKey(*env_.random) : request.key()};
  if (auto valid = ValidateKey(put.key, env_.limits); !valid) co_return EncodeError(valid.error());
  if (auto refusal = Refuse(Permission::kPut, {put.key.type, put.key.bucket})) co_return std::move(*refusal);
  put.content = ContentFromPb(std::move(*request.mutable_content()));
  if (auto normal = NormalizeContent(&put.content); !normal) co_return EncodeError(normal.error());
  if (request.asis()) co_return EncodePbError(kNoAsIs);
  if (auto left = CheckSyncOnWrite(request.has_sync_on_write() ? request.sync_on_write() : "default"); !left) {
    co_return EncodeError(left.error());
  }
  put.context = request.vclock();
  put.options = WriteOptionsOf(request);
  if (request.if_none_match()) {
    put.condition = {PutCondition::Kind::kAbsent, {}};
  } else if (request.if_not_modified()) {
    put.condition = {PutCondition::Kind::kUnmodified, request.vclock()};
  }
  put.return_object = request.return_body() || request.return_head();
  std::string key = put.key.key;

  const Result<PutReply> reply = co_await env_.handler->Put(std::move(put));
  if (!reply) co_return EncodeObjectError(reply.error());
  riak::PutResp answer;
  if (generate) answer.set_key(std::move(key));
  if (reply->object) {
    answer.set_vclock(reply->context);
    ContentsToPb(*reply->object, request.return_head(), answer.mutable_content());
  }
  co_return EncodePbFrame(PbCode::kPutResp, answer);
}

Async<Bytes> PbSession::Delete(riak::DelReq request) {
  DeleteRequest erase;
  erase.key = {TypeOf(request.has_type(), request.type()), request.bucket(), request.key()};
  if (auto valid = ValidateKey(erase.key, env_.limits); !valid) co_return EncodeError(valid.error());
  if (auto refusal = Refuse(Permission::kDelete, {erase.key.type, erase.key.bucket})) co_return std::move(*refusal);
  erase.context = request.vclock();
  erase.read_options = ReadOptionsOf(request);
  erase.options = WriteOptionsOf(request);
  // `rw` is the old name for both quorums of a delete.
  if (request.has_rw() && !request.has_r()) erase.read_options.r = QuorumFromWire(request.rw());
  if (request.has_rw() && !request.has_w()) erase.options.w = QuorumFromWire(request.rw());

  const Status done = co_await DeleteAny(&env_, std::move(erase));
  if (!done) co_return EncodeObjectError(done.error());
  co_return EncodePbFrame(PbCode::kDelResp, std::string_view());
}

Async<Bytes> PbSession::GetPreferenceList(riak::GetPreferenceListReq request) {
  ObjectKey key{TypeOf(request.has_type(), request.type()), request.bucket(), request.key()};
  if (auto valid = ValidateKey(key, env_.limits); !valid) co_return EncodeError(valid.error());
  if (auto refusal = Refuse(Permission::kGetPreferenceList, {key.type, key.bucket})) co_return std::move(*refusal);
  const auto nodes = co_await env_.handler->GetPreferenceList(std::move(key));
  if (!nodes) co_return EncodeObjectError(nodes.error());
  riak::GetPreferenceListResp answer;
  for (const PreferredNode& node : *nodes) {
    riak::PreferredNode* added = answer.add_preflist();
    added->set_partition(node.partition);
    added->set_node(node.name);
    added->set_primary(node.owner);
  }
  co_return EncodePbFrame(PbCode::kGetPreferenceListResp, answer);
}

Async<Bytes> PbSession::ListBuckets(riak::ListBucketsReq request) {
  ListRequest list;
  list.type = TypeOf(request.has_type(), request.type());
  list.timeout = TimeoutFromMilliseconds(request.timeout());
  if (auto refusal = Refuse(Permission::kListBuckets, {list.type, ""})) co_return std::move(*refusal);
  Listing listing(&env_, std::move(list));
  if (request.stream()) co_return co_await SendNames(PbCode::kListBucketsResp, std::move(listing));
  co_return co_await CollectBuckets(std::move(listing));
}

Async<Bytes> PbSession::ListKeys(riak::ListKeysReq request) {
  const ObjectKey of{TypeOf(request.has_type(), request.type()), request.bucket(), {}};
  // Without a bucket, the handler would list buckets.
  if (auto valid = ValidateBucket(of, env_.limits); !valid) co_return EncodeError(valid.error());
  if (auto refusal = Refuse(Permission::kListKeys, {of.type, of.bucket})) co_return std::move(*refusal);
  ListRequest list{of.type, of.bucket, "", std::nullopt};
  list.timeout = TimeoutFromMilliseconds(request.timeout());
  co_return co_await SendNames(PbCode::kListKeysResp, Listing(&env_, std::move(list)));
}

Async<Bytes> PbSession::SendNames(PbCode code, Listing listing) {
  while (!listing.ended()) {
    auto names = co_await listing.Next();
    if (!names) co_return EncodeObjectError(names.error());
    Bytes frame = names->empty() ? Bytes() : EncodePbFrame(code, NamesToPb(std::move(*names)));
    if (!co_await send_(std::move(frame))) co_return Bytes();
  }
  riak::ListResp last;
  last.set_done(true);
  co_return EncodePbFrame(code, last);
}

Async<Bytes> PbSession::CollectBuckets(Listing listing) {
  BodyReservation memory(env_.limits.response_memory);
  Bytes body;
  while (!listing.ended()) {
    auto names = co_await listing.Next();
    if (!names) co_return EncodeObjectError(names.error());
    const size_t before = body.size();
    // Messages that are joined are one message with all their names.
    NamesToPb(std::move(*names)).AppendToString(&body);
    if (body.size() > kBucketsBytesMax) {
      co_return EncodePbError("the names of the buckets do not fit into one response of 16 MiB; set `stream`");
    }
    if (!memory.Add(body.size() - before)) co_return EncodePbError(kTooManyBodies);
    if (!co_await send_(Bytes())) co_return Bytes();
  }
  co_return EncodePbFrame(PbCode::kListBucketsResp, body);
}

Bytes PbSession::ServerInfo() const {
  riak::ServerInfoResp answer;
  answer.set_node(env_.node_name);
  answer.set_server_version(kRiakApiVersion);
  return EncodePbFrame(PbCode::kGetServerInfoResp, answer);
}

Async<bool> PbSession::IsUnknownType(std::string type) {
  const Result<BucketProperties> properties = co_await env_.handler->GetProperties(std::move(type), "");
  co_return !properties && properties.error().code == Errc::kNotFound;
}

// ---- Bucket properties

Async<Bytes> PbSession::GetBucket(riak::GetBucketReq request) {
  std::string type = TypeOf(request.has_type(), request.type());
  if (auto refusal = Refuse(Permission::kGetBucket, {type, request.bucket()})) co_return std::move(*refusal);
  co_return co_await GetProperties(std::move(type), request.bucket());
}

Async<Bytes> PbSession::SetBucket(riak::SetBucketReq request) {
  std::string type = TypeOf(request.has_type(), request.type());
  if (auto refusal = Refuse(Permission::kSetBucket, {type, request.bucket()})) co_return std::move(*refusal);
  co_return co_await SetProperties(std::move(type), request.bucket(), request.props());
}

Async<Bytes> PbSession::ResetBucket(riak::GetBucketReq request) {
  std::string type = TypeOf(request.has_type(), request.type());
  if (auto refusal = Refuse(Permission::kSetBucket, {type, request.bucket()})) co_return std::move(*refusal);
  BucketPropertiesChange change;
  change.reset = true;
  const Status done = co_await ChangeProperties(std::move(type), request.bucket(), change);
  if (!done) co_return EncodeError(done.error());
  co_return EncodePbFrame(PbCode::kResetBucketResp, std::string_view());
}

Async<Bytes> PbSession::GetBucketType(riak::GetBucketTypeReq request) {
  if (auto refusal = Refuse(Permission::kGetBucketType, {request.type(), ""})) co_return std::move(*refusal);
  if (co_await IsUnknownType(request.type())) {
    co_return EncodePbError(fmt::format("Invalid bucket type: <<\"{}\">>", request.type()));
  }
  co_return co_await GetProperties(request.type(), "");
}

Async<Bytes> PbSession::SetBucketType(riak::SetBucketTypeReq request) {
  if (auto refusal = Refuse(Permission::kSetBucketType, {request.type(), ""})) co_return std::move(*refusal);
  if (co_await IsUnknownType(request.type())) co_return EncodePbError("Invalid bucket properties: not_active");
  co_return co_await SetProperties(request.type(), std::nullopt, request.props());
}

Async<Bytes> PbSession::GetProperties(std::string type, std::string bucket) {
  const Result<BucketProperties> properties = co_await env_.handler->GetProperties(type, bucket);
  if (!properties) co_return EncodeError(properties.error());
  riak::GetBucketResp answer;
  PropertiesToPb(*properties, {type, bucket, {}}, answer.mutable_props());
  co_return EncodePbFrame(PbCode::kGetBucketResp, answer);
}

Async<Bytes> PbSession::SetProperties(std::string type, std::optional<std::string> bucket, riak::BucketProps wanted) {
  const ObjectKey key{std::move(type), bucket.value_or(""), {}};
  const Result<BucketProperties> today = co_await env_.handler->GetProperties(key.type, key.bucket);
  if (!today) co_return EncodeError(today.error());
  const Result<BucketPropertiesChange> change = PropertiesFromPb(wanted, *today, key);
  if (!change) co_return EncodeError(change.error());
  const Status done = co_await ChangeProperties(key.type, std::move(bucket), *change);
  if (!done) co_return EncodeError(done.error());
  co_return EncodePbFrame(PbCode::kSetBucketResp, std::string_view());
}

Async<Status> PbSession::ChangeProperties(std::string type, std::optional<std::string> bucket,
                                          BucketPropertiesChange change) {
  const Requester requester{"pb", client_address_, user_ ? std::string_view(user_->name) : ""};
  const AuditedChange audited = AuditPropertiesChange(env_, requester, {type, bucket.value_or(""), {}});
  Status done = bucket ? co_await env_.handler->SetProperties(std::move(type), *std::move(bucket), change)
                       : co_await env_.handler->SetTypeProperties(std::move(type), change);
  audited.End(AuditOutcomeOf(done));
  co_return done;
}

}  // namespace dynamo
