// The interface through which the DynamoDB API reaches tables. Each shard has an instance, which takes every request.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/core/table/calls.h"
#include "node/env/async/async.h"

namespace dynamo::table {

// A definition as it was read from the catalog.
struct Table {
  Definition definition;
  Layout layout;
  Revision revision = 0;            // At which it was current.
  consistent::Version version = 0;  // Of the definition.
  Bytes revision_and_schema;        // Encoded, as each call carries them.

  const Schema& schema() const { return definition.schema; }
};
using TablePtr = std::shared_ptr<const Table>;

inline constexpr size_t kPageSizeMax = 1u << 20;

struct PageRequest {
  Range range;  // Only a range within one partition may be backward.
  SelectItems select = {};
  uint64_t limit = UINT64_MAX;
  bool consistent = false;
  bool reads_items = false;  // The filter or the projection needs attributes that the local index lacks.
  size_t size_max = kPageSizeMax;
};

struct ItemPage {
  Selected selected;                       // Has `through` and `last_key` if a limit has ended the page.
  uint64_t item_units = 0, item_size = 0;  // Of the items for PageRequest::reads_items.
};

struct TableSize {
  uint64_t items = 0, bytes = 0;
};

// What a part of a table takes of one node's files.
struct PartOnDisk {
  std::string table;
  // items, index, stream or replica. Without a table, other: closed streams, and deleted data that still takes space.
  std::string part;
  std::string index;
  uint64_t bytes = 0;
};

inline constexpr size_t kTransactionSizeMax = 4u << 20;

struct TableWrite {
  TablePtr table;
  WriteItem write;
};

struct TableGet {
  TablePtr table;
  Item key;
  std::vector<Path> projection = {};
};

struct Transacted {
  // The last three are about an earlier request with the same token.
  enum class Outcome : uint8_t { kCommitted, kCancelled, kRepeated, kInProgress, kOtherRequest };

  Outcome outcome = Outcome::kCommitted;
  std::vector<Result<Written>> writes = {};  // With the first two outcomes. The errors are kInvalidArgument.
};

// A place in a shard of a stream.
struct ShardCursor {
  std::string table, label;
  uint32_t shard = 0;
  StreamPosition from = {};  // The default is the oldest record that is left.

  static auto Fields(auto& self) { return std::tie(self.table, self.label, self.shard, self.from); }
};

struct ShardPage {
  Stream stream;
  std::vector<std::pair<StreamPosition, StreamRecord>> records = {};
  std::optional<StreamPosition> next = {};  // nullopt: the shard is closed, and has no further record.
  bool trimmed = false;                     // Records at or after the cursor are gone. Then the page has none.
};

struct ShardBounds {
  StreamPosition last_trimmed, last;  // The default: there is none.
};

inline Error TransactionTooLarge() {
  return {Errc::kInvalidArgument, "Transaction request cannot be larger than 4 MB"};
}
inline Error NoSuchTable() { return {Errc::kNotFound, "Requested resource not found"}; }
inline Error WrongKey() { return {Errc::kInvalidArgument, "The provided key element does not match the schema"}; }

// kNotFound: the table or index does not exist, or no longer does. kInvalidArgument: with DynamoDB's text. kTimeout: a
// change may still take effect. After all other errors nothing was changed; see consistent::Groups::Run.
class TableHandler {
 public:
  virtual ~TableHandler() = default;

  // Whether this node takes the requests of clients.
  virtual Status CheckServing() const = 0;
  // For a request that begins now. All its calls get this deadline. Only the end of a transaction, which must follow
  // its commit or cancellation, takes time beyond it.
  virtual TimePoint NewDeadline() const = 0;

  // An active table, perhaps with an outdated definition. nullptr: call Load.
  virtual TablePtr Cached(const std::string& name) const = 0;
  // Reads the catalog. The table may be in any state.
  virtual Async<Result<TablePtr>> Load(std::string name, TimePoint deadline) = 0;
  // In order.
  virtual Async<Result<std::vector<std::string>>> List(std::string after, size_t limit, TimePoint deadline) = 0;
  virtual Async<Result<std::vector<Task>>> Tasks(TimePoint deadline) = 0;
  // An estimate that is up to ten minutes old. The first call returns zeros, and starts to count.
  virtual TableSize SizeOf(const TablePtr& table, uint64_t index_id) = 0;
  // A new estimate of the table itself, from the items that can be read in half of the time until the deadline.
  virtual Async<Result<TableSize>> EstimateSize(TablePtr table, TimePoint deadline) = 0;
  // Of this node, some seconds ago. Only the first shard knows them.
  virtual std::vector<PartOnDisk> PartsOnDisk() const = 0;

  // These two draw the ids that are 0. kAlreadyExists: the name is in use. kTooLarge: there are too many tables.
  virtual Async<Result<Definition>> Create(Definition definition, TimePoint deadline) = 0;
  // Returns the definition as it was stored, after its tasks have ended or two seconds have passed. kConflict: `table`
  // is outdated.
  virtual Async<Result<Definition>> Replace(TablePtr table, Definition next, TimePoint deadline) = 0;

  // These go by the current definition, also if `table` is outdated.
  virtual Async<Result<Written>> Write(TablePtr table, WriteItem write, TimePoint deadline) = 0;
  virtual Async<Result<Got>> Get(TablePtr table, Item key, GetItem get, bool consistent, TimePoint deadline) = 0;
  // As a Get for each key, with few messages.
  virtual Async<std::vector<Result<Got>>> GetEach(TablePtr table, std::vector<Item> keys, GetItem get, bool consistent,
                                                  TimePoint deadline) = 0;
  // Reads until a limit or the end of the range. A long page also ends when half of the time is used.
  virtual Async<Result<ItemPage>> Read(TablePtr table, PageRequest request, TimePoint deadline) = 0;

  // All writes or none, which are of different items. `token`: empty, or it makes a repetition have no effect.
  virtual Async<Result<Transacted>> Transact(std::vector<TableWrite> writes, Bytes token, TimePoint deadline) = 0;
  // The items at one moment, unless any is nullopt, because it kept changing. kTooLarge: they exceed `bytes_max`.
  virtual Async<Result<std::vector<std::optional<Got>>>> GetTogether(std::vector<TableGet> gets, size_t bytes_max,
                                                                     TimePoint deadline) = 0;

  // A stream's name is that of its table, a slash and its label. `prefix` and `after` limit the names.
  virtual Async<Result<std::vector<StreamEntry>>> ListStreams(std::string prefix, std::string after, size_t limit,
                                                              TimePoint deadline) = 0;
  virtual Async<Result<StreamEntry>> LoadStream(std::string name, TimePoint deadline) = 0;
  virtual Async<Result<ShardBounds>> BoundsOfShard(uint64_t stream_id, uint32_t shard, TimePoint deadline) = 0;
  // Up to about kPageSizeMax.
  virtual Async<Result<ShardPage>> ReadShard(ShardCursor cursor, uint32_t limit, TimePoint deadline) = 0;
};

}  // namespace dynamo::table
