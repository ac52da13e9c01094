// The Protocol Buffers API: Riak's messages on top of the request handler.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/base/bytes.h"
#include "common/users/users.h"
#include "node/api/api_env.h"
#include "node/api/auth/client_auth.h"
#include "node/api/net/connection.h"
#include "node/api/riak/listing.h"
#include "node/api/riak/pb/pb_codec.h"
#include "node/api/usage/metered_env.h"
#include "node/core/crdt/crdt_type.h"
#include "node/core/version/object_key.h"
#include "node/env/async/async.h"

namespace dynamo {

// Answers the messages of one connection, in order; independent of the socket.
class PbSession {
 public:
  // Sends a frame, or nothing if it is empty. False: the client has disconnected.
  using Send = std::function<Async<bool>(Bytes frame)>;

  // `send` is for the responses that have several frames.
  PbSession(ApiEnv env, Send send, std::string client_address = {})
      : metered_(std::move(env)), send_(std::move(send)), client_address_(std::move(client_address)) {}

  // Sends all frames of the response but the last, which it returns; errors are responses too.
  Async<Bytes> Answer(uint8_t code, Bytes body);

  // Sets the user of all further requests, if authentication is on.
  void SetUser(UserIdentity user) { user_ = std::move(user); }
  // Whether the client may do everything without a login, since the node has no users or is closing.
  bool IsAnonymous() const { return !user_ && ServesAnonymous(env_.auth); }
  // Whether the client is anonymous, or authenticated as a user that still exists.
  bool IsAdmitted() const;
  // Whether it is anonymous, or that user has any grant.
  bool MayUseSharedMemory() const;

 private:
  template <class Request>
  Async<Bytes> Parsed(Bytes body, Async<Bytes> (PbSession::*answer)(Request));
  static Async<Bytes> Reply(Bytes frame);
  // nullopt: the user has the permission; otherwise the error response.
  std::optional<Bytes> Refuse(Permission permission, GrantTarget target) const;

  Bytes ServerInfo() const;
  Bytes ClientId() const;
  Async<Bytes> SetClientId(riak::ClientId request);

  // ---- Objects
  Async<Bytes> Get(riak::GetReq request);
  Async<Bytes> Put(riak::PutReq request);
  Async<Bytes> Delete(riak::DelReq request);
  Async<Bytes> GetPreferenceList(riak::GetPreferenceListReq request);

  // ---- Counters and sets
  // The error response to a request that is not allowed, or does not fit the bucket type.
  Async<std::optional<Bytes>> RefuseData(ObjectKey key, Permission permission, std::optional<CrdtType> operation);
  Async<Bytes> FetchData(riak::DtFetchReq request);
  Async<Bytes> UpdateData(riak::DtUpdateReq request);
  Async<Bytes> GetCounter(riak::CounterGetReq request);
  Async<Bytes> UpdateCounter(riak::CounterUpdateReq request);

  // ---- Listings
  Async<Bytes> ListBuckets(riak::ListBucketsReq request);
  Async<Bytes> ListKeys(riak::ListKeysReq request);
  // Each page is a frame; `code`: of the response.
  Async<Bytes> SendNames(PbCode code, Listing listing);
  // All names in one frame.
  Async<Bytes> CollectBuckets(Listing listing);

  // ---- Bucket properties
  Async<Bytes> GetBucket(riak::GetBucketReq request);
  Async<Bytes> SetBucket(riak::SetBucketReq request);
  Async<Bytes> ResetBucket(riak::GetBucketReq request);
  Async<Bytes> GetBucketType(riak::GetBucketTypeReq request);
  Async<Bytes> SetBucketType(riak::SetBucketTypeReq request);
  Async<bool> IsUnknownType(std::string type);
  Async<Bytes> GetProperties(std::string type, std::string bucket);
  // nullopt for `bucket`: those of the type.
  Async<Bytes> SetProperties(std::string type, std::optional<std::string> bucket, riak::BucketProps wanted);
  Async<Status> ChangeProperties(std::string type, std::optional<std::string> bucket, BucketPropertiesChange change);

  usage::MeteredEnv metered_;
  const ApiEnv& env_ = metered_.env();
  Send send_;
  std::string client_address_;
  std::optional<UserIdentity> user_;
  Bytes client_id_ = Bytes(4, '\0');
};

// Serves one connection until it ends. Clients may pipeline requests; the responses keep their order.
Async<> ServePb(std::shared_ptr<Connection> connection, ApiEnv env);

}  // namespace dynamo
