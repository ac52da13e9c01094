// Leads one group on this node: opens a term, and decides the calls that wait as one step after the other.
//
// Each call gets one answer: its reply, kTimeout if its step may still be decided, or another error if it has not run.
//
// A *term* is a ballot of Paxos. A *step* is the writes that the group decides in one round trip. There is no log: each
// owner has one *slot*, with the last step that it has accepted and the one before. Once a step is decided, an owner
// *merges* it, that is, writes its objects to the store.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "node/core/consistent/step_builder.h"
#include "node/core/consistent/term.h"
#include "node/core/fairness/fair_queue.h"
#include "node/env/async/job.h"
#include "node/service/consistent/acceptor.h"
#include "node/service/consistent/catch_up.h"
#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/notices.h"
#include "node/service/consistent/ranges.h"
#include "node/service/consistent/round.h"

namespace dynamo::consistent {

struct WaitingCall {
  peer::GroupCall call;
  TimePoint deadline;
  OnAnswer answer;
  std::function<void()> before_run = nullptr;  // Called while the store has all decided steps, and no later one.

  TimePoint arrived = {};  // At the leader.
  Turn turn = {};          // Of its last run.

  Tenant tenant() const { return Tenant{call.tenant()}; }
};

// The members of a Call, which outlive it.
struct ReadAtOnce {
  peer::GroupCall::Mode mode;
  ProcedureId procedure;
  std::string_view arguments;
  const std::vector<KeyName>& keys;
  const std::optional<Range>& range;
};

class Leader {
 public:
  // All outlive it.
  Leader(GroupContext* group, Acceptor* acceptor, Notices* notices, CatchUps* catch_ups)
      : group_(group), shard_(group->shard), acceptor_(acceptor), notices_(notices), catch_ups_(catch_ups) {}

  // This node has opened a term, and has promised no later one.
  bool leads() const { return term_ && term_->ballot() == acceptor_->promise(); }
  // A term is being opened, or calls are being served.
  bool busy() const { return busy_; }

  // Opens a term if there is none. kOverloaded, to a call of the tenant that has most: too many calls wait.
  void Submit(WaitingCall call);
  // Answers a small LEADER_READ from memory if no other call is being served (rule 16). nullopt: submit the call.
  // `known_empty`: as for TryLoadPage.
  std::optional<Reply> TryRead(const ReadAtOnce& read, EmptyNames* known_empty = nullptr);
  void Start();
  // Ends the term, and refuses the calls that wait. A step that is under way goes on.
  void Resign();
  // The partition's objects as they are between two steps, at an instant during the call. Opens a term if there is
  // none. Errors as for a call, and kUnavailable: this node could not catch up.
  Async<Result<std::unique_ptr<StorageScanner>>> OpenSnapshot();

 private:
  static constexpr size_t kStepCallsMax = 256, kStepBytes = 1u << 20;
  // A call that waits for another one is put aside for at most twice this time, so that its sender hears in time.
  static constexpr Duration kAsideFor = std::chrono::milliseconds(100);

  // A *lazy* change, for which no client waits, rides along with the step of a client. It waits at most for this time,
  // and only while all that wait would add little to that step.
  static constexpr Duration kLazyFor = std::chrono::milliseconds(100);
  static constexpr size_t kLazyCallsMax = 32, kLazyBytesMax = 48u << 10;

  void Enqueue(WaitingCall call);
  bool MayWaitLazily(const peer::GroupCall& call) const;
  void EnqueueLazy();
  Async<Result<Duration>> EnqueueLazyLate();

  Async<> Run();
  void End(const Error& why);
  Status CheckMayLead();
  Async<Status> Open();
  Async<Result<MemoryQuota::Share>> AwaitRoomForOpening();
  // A linearizable read of nothing.
  Async<Status> Read(std::function<void()> before_run);

  // After an error the calls that have not run still wait.
  Async<Status> ServeSome();
  WaitingCall Take(size_t place);
  // Appends the call that has the next turn to the queue. False: there is none.
  bool Stage();
  // Lets the calls of the queue wait for their turns again, except one that waits for room.
  void Unstage();
  void PutAside(WaitingCall call);
  // The calls that were put aside get the next turns, the oldest request first.
  void TakeBack();
  Async<Result<Duration>> TakeBackLate();
  bool HasCalls() const { return !queue_.empty() || !waiting_.empty(); }
  // Runs at most `count` of the first calls, and leaves them in the queue. Those with an error have not run.
  std::vector<Answer> RunCalls(size_t count, const std::map<size_t, Page>& pages, StepBuilder* step);
  // Reads the current objects of the first calls in the queue, and returns the number of these calls.
  Async<Result<size_t>> LoadCurrent(LoadedObjects* loaded);
  Async<Result<size_t>> LoadOwn(LoadedObjects* loaded);
  enum class Fetched : uint8_t { kAll, kPartly };
  Async<Result<Fetched>> Fetch(peer::GroupFetch fetch);
  Async<Result<Agreements>> AskStores(peer::GroupFetch fetch);
  // Adds the page of the call at this place of the queue.
  Async<Status> LoadRange(size_t place, LoadedObjects* loaded);
  // Makes this node's keys in the range current, through the key that it returns; nullopt: all.
  Async<Result<std::optional<Bytes>>> FetchRange(Range range);
  Async<Result<Duration>> CatchUp();
  Status CheckStillWanted(const WaitingCall& waiting) const;
  peer::GroupAnswer RunCall(const peer::GroupCall& call, const Page* page, Turn* turn, StepBuilder* step) const;
  KeyName ReceiptOf(const peer::GroupCall& call) const;
  bool MajorityHasSpace();
  Space SpaceOfMajority();

  Async<Status> Confirm();
  Async<Status> DecideNext(Slot next, Bytes writes);
  // By a Round. `needed`: the group waits for the step.
  Async<Status> Decide(Proposal proposal, bool needed);
  Async<> OnDecided(Slot step, bool is_merged);
  // Sends this node's slot with both steps to an owner that has missed a step (rule 4).
  Async<> SendSlot(NodeId owner, bool needed);

  GroupContext* group_;
  LocalShard* shard_;
  Acceptor* acceptor_;
  Notices* notices_;
  CatchUps* catch_ups_;
  FairQueue<WaitingCall> waiting_;  // A cost is in bytes.
  std::deque<WaitingCall> queue_;   // The calls that may get into the next step, in their order.
  std::vector<WaitingCall> aside_;  // The calls whose procedures wait (View::Wait).
  Job taking_back_{shard_->env, [this] { return TakeBackLate(); }};
  std::vector<WaitingCall> lazy_;  // They wait for another change.
  size_t lazy_bytes_ = 0;          // Of their arguments.
  Job ending_laziness_{shard_->env, [this] { return EnqueueLazyLate(); }};
  std::optional<Term> term_;
  // The receipts that the last step of the term has repeated, so that no owner has to read and store them.
  CarriedReceipts carried_;
  bool busy_ = false, resigning_ = false;
  Job catching_up_{shard_->env, [this] { return CatchUp(); }};

  size_t room_wanted_ = 0;  // The last attempt to serve the first call has lacked so much room.
  std::shared_ptr<Round> deciding_;
  std::set<NodeId> getting_slot_;
  std::vector<NodeId> confirmers_;                // Those of the last read, beginning with this node.
  TimePoint supported_until_ = TimePoint::min();  // A majority supports no other leader before.
  TimePoint all_confirm_at_ = TimePoint::min();
};

}  // namespace dynamo::consistent
