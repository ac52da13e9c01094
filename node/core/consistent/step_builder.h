// Runs the calls that wait at a leader one after the other, and collects their writes for one step (rules 8 and 9).
//
// A *step* is the writes that a group decides together. It also writes *receipts*: the replies to each node's recent
// changes, by which a repeated change runs only once.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/core/consistent/carried_receipts.h"
#include "node/core/consistent/view.h"

namespace dynamo::consistent {

// No reply may reach a client before the step is decided or, if nothing was written, before the term is confirmed.
class StepBuilder {
 public:
  struct Inputs {
    Version last_version = 0;  // Of the step before.
    WallMicros now = 0;
    Space space = Space::kForValues;
    PartitionId partition = 0;
    PartitionCounters counters = {};  // Of the step before.
    WallMicros median_time = 0;
    uint32_t partitions = 0;  // Of the ring.
  };
  // `objects`: the current state of all keys and receipts that the calls name.
  StepBuilder(Objects objects, const Inputs& inputs)
      : objects_(std::move(objects)), inputs_(inputs), last_version_(inputs.last_version), counters_(inputs.counters) {}

  // The procedure's writes are dropped.
  Reply Read(const std::vector<KeyName>& names, const Procedure& procedure, const Page* page = nullptr,
             Turn* turn = nullptr) const;
  // A repeated change gets its first reply, also if that was an error. kTooLarge: the change writes more than
  // kCallBytesMax, with its reply if that is long. kReadOnly: there is no space for its values. kCorrupt: the receipt
  // is malformed. nullopt: the receipt is full (Receipt::IsFullFor), and the change has not run. A call with a
  // page precedes the other changes of its step, which the page lacks. A change that waits (see Turn) has not run.
  std::optional<Reply> Change(const ChangeId& id, const KeyName& receipt_name, const std::vector<KeyName>& names,
                              const Procedure& procedure, const Page* page = nullptr, Turn* turn = nullptr);

  Version last_version() const { return last_version_; }
  const PartitionCounters& counters() const { return counters_; }
  bool has_changes() const { return last_version_ != inputs_.last_version; }
  // An upper bound for the size of the objects that the changes have written.
  size_t bytes() const { return bytes_; }
  enum class Receipts : uint8_t { kStored, kCarried };
  // The last object of each written key, and the receipts. Empty: no change has run. `carried`: the receipts that the
  // step before carries, and afterwards those of this step.
  Bytes Writes(Receipts receipts, CarriedReceipts* carried) const;

 private:
  Status Keep(View* view, size_t reply_bytes);
  bool IsPlacedHere(const KeyName& name) const;

  Objects objects_;
  Inputs inputs_;
  Version last_version_;
  PartitionCounters counters_;
  std::map<KeyName, Bytes> written_;
  std::map<KeyName, Receipt> receipts_;
  size_t bytes_ = 0;
};

}  // namespace dynamo::consistent
