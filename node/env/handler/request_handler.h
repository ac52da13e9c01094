// The interface through which the client APIs (HTTP, Protocol Buffers) call a node: Dynamo's get and put
// (section 4.5), with Riak's options. Each shard has an instance; every shard of every node accepts every request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "node/core/crdt/crdt_type.h"
#include "node/core/replication/quorum.h"
#include "node/core/ring/token_map.h"
#include "node/core/version/allow_mult.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"
#include "node/env/async/async.h"

namespace dynamo {

// Unset options are taken from the bucket's properties.
struct ReadOptions {
  QuorumValue r, pr, node_confirms;
  std::optional<bool> basic_quorum;
  std::optional<bool> notfound_ok;
  std::optional<bool> sloppy_quorum;
  std::optional<uint32_t> n_val;  // May only reduce N.
  std::optional<Duration> timeout;
  size_t bytes_max = 0;  // Of an object: a larger one is not read, and the error is kTooLarge. 0: no limit.
};

struct WriteOptions {
  // w: nodes that must store the write. dw: nodes that must sync it. pw: owners that must store it.
  // node_confirms: Riak's second minimum for the count of w.
  QuorumValue w, dw, pw, node_confirms;
  std::optional<bool> sloppy_quorum;
  std::optional<uint32_t> n_val;
  std::optional<Duration> timeout;
};

struct GetRequest {
  ObjectKey key;
  ReadOptions options;
};

// The nodes that took part in a request.
struct Participants {
  NodeId coordinator;
  std::vector<NodeId> replicas;  // Those that answered before the result was decided.
};

struct GetReply {
  // never_written() means not found; deleted() means that only tombstones are left.
  Object object;
  // Signed token. Empty if the key was never written, unless a write without a context would overwrite.
  Bytes context;
  Participants participants;
};

// The key's first owner checks a condition and writes in one critical section. While nodes disagree on who is up, two
// owners may do so, unless the type is consistent.
struct PutCondition {
  enum class Kind : uint8_t {
    kNone,
    kAbsent,      // HTTP's If-None-Match: *, Riak's if_none_match.
    kUnmodified,  // X-Riak-If-Not-Modified and if_not_modified. `value` is the context of the last read.
    kMatchesTag,  // If-Match. `value` is a comma-separated list of entity tags (see entity_tag.h), or "*".
  };
  Kind kind = Kind::kNone;
  Bytes value;
};

struct PutRequest {
  ObjectKey key;
  Content content;
  Bytes context;  // Token of the read that this write follows; see allow_mult.h for a write without one.
  PutCondition condition;
  WriteOptions options;
  bool return_object = false;
};

struct PutReply {
  Bytes context;
  std::optional<Object> object;  // The object after the write, if return_object is set.
  Participants participants;
};

struct DeleteRequest {
  ObjectKey key;
  Bytes context;  // Empty: delete what a first read finds.
  ReadOptions read_options;
  WriteOptions options;
  Bytes unmodified = {};  // The value of a condition of the kind kUnmodified; empty: none. Needs a context.
};

// Bucket properties under Riak's names. `n_val`, `policy` and `datatype` come from the bucket type and cannot be set
// for a single bucket.
struct BucketProperties {
  uint32_t n_val = 3;
  ConflictPolicy policy = ConflictPolicy::kSiblings;
  std::optional<CrdtType> datatype;   // Of the bucket type; see crdt_handler.h.
  bool allow_mult = true;             // False: a read shows only the latest sibling.
  bool siblings_on_conflict = false;  // The type `default`, until allow_mult is set; see allow_mult.h.
  QuorumValue r = QuorumValue::Quorum();
  QuorumValue w = QuorumValue::Quorum();
  QuorumValue dw = QuorumValue::Quorum();
  QuorumValue rw = QuorumValue::Quorum();
  QuorumValue pr = QuorumValue::Number(0);
  QuorumValue pw = QuorumValue::Number(0);
  QuorumValue node_confirms = QuorumValue::Number(0);
  bool basic_quorum = false;
  bool notfound_ok = true;
  bool sloppy_quorum = true;
  std::string_view site_state = {};  // Sites::StateOf the type. Only GetProperties sets it.

  ConflictRule conflicts() const { return {policy, allow_mult, siblings_on_conflict}; }
  friend bool operator==(const BucketProperties&, const BucketProperties&) = default;
};

// Changes only the properties that are set.
struct BucketPropertiesChange {
  std::optional<QuorumValue> r, w, dw, rw, pr, pw, node_confirms;
  std::optional<bool> basic_quorum, notfound_ok, allow_mult;
  bool reset = false;  // First reset all properties of the bucket to those of its type.
};

// A node that requests for a key go to.
struct PreferredNode {
  PartitionId partition = 0;  // That of the key.
  std::string name;
  bool owner = false;  // False: a fallback for an owner that is down.
};

// A member of the cluster, as this node sees it.
struct RingMember {
  std::string name;
  uint32_t partitions = 0;  // The partitions that are assigned to it.
  bool up = false;
};

// Errors of all three operations:
//  kInvalidArgument  empty type, bucket or key; a quorum above N
//  kNotFound         no such bucket type
//  kBadContext       see ContextSigner; nothing was changed
//  kConflict         the condition does not hold; nothing was changed
//  kTooManySiblings, kTooLarge, kReadOnly, kOverloaded: nothing was changed
//  kQuorumUnmet      the detail is a QuorumShortfall; the effect tells whether a write may still appear
//  kTimeout          the message has the number of replicas that answered; the effect as above
//  kUnavailable      this node has not joined a cluster, or no replica is reachable; nothing was changed
class RequestHandler {
 public:
  virtual ~RequestHandler() = default;

  virtual Async<Result<GetReply>> Get(GetRequest request) = 0;
  virtual Async<Result<PutReply>> Put(PutRequest request) = 0;
  // Deleting what does not exist succeeds.
  virtual Async<Status> Delete(DeleteRequest request) = 0;

  // kNotFound: no such bucket type. kUnavailable: this node has not joined a cluster.
  virtual Async<Result<BucketProperties>> GetProperties(std::string type, std::string bucket) = 0;
  virtual Async<Status> SetProperties(std::string type, std::string bucket, BucketPropertiesChange change) = 0;
  // Sets the defaults of all buckets of the type. GetProperties returns them for an empty bucket name.
  virtual Async<Status> SetTypeProperties(std::string type, BucketPropertiesChange change) = 0;

  // The owners of the key that are up, then a fallback for each of the others. kInvalidArgument, kNotFound,
  // kUnavailable: as above.
  virtual Async<Result<std::vector<PreferredNode>>> GetPreferenceList(ObjectKey key) = 0;
  // Empty if this node has not joined a cluster.
  virtual std::vector<RingMember> RingMembers() const = 0;

  virtual NodeId node_id() const = 0;
  // This node is leaving the cluster or has left it: clients should use another node.
  virtual bool Leaving() const = 0;
};

// The entity tag of one sibling (Riak's vtag). It identifies the sibling's dot and has at most 22 characters of
// [0-9A-Za-z].
std::string EntityTagOf(const Sibling& sibling);

}  // namespace dynamo
