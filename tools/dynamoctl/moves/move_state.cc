#include "tools/dynamoctl/moves/move_state.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 5> kPhasesOfMoves{"exports", "copying", "sweeping", "following", "ended"};

bool HasSameTables(const MoveState& state, const MoveSituation& found) {
  return state.remote_identity == found.remote_identity && state.store_identity == found.store_identity;
}

// A copy that another base has begun cannot be completed. And who adds --existing replace wants a new copy.
bool IsRepetition(const MoveState& state, const MoveWish& wish) {
  if (wish.replaces && !state.replaces && wish.base != MoveWish::Base::kEndedImport) return false;
  if (state.phase == MoveState::Phase::kImportingExports) return wish.base == MoveWish::Base::kExports;
  return state.phase != MoveState::Phase::kCopying || wish.base == MoveWish::Base::kScan;
}

Result<MoveStep> BeginIfHarmless(const MoveWish& wish, const MoveSituation& found) {
  if (wish.base == MoveWish::Base::kEndedImport) {
    return Fail(Errc::kConflict,
                "--changes-only continues an import --follow of these two tables that has ended, and there is none, so "
                "the stream may lack changes; to copy all items, replace it with --existing replace");
  }
  if (found.target_has_items && !found.source_has_items) {
    return Fail(
        Errc::kConflict,
        "the source has no items, so the move would delete all items of the other table; check the URL, and that "
        "import and export are not swapped, or empty that table yourself");
  }
  if (!found.target_has_items || wish.replaces) return MoveStep::kBegin;
  return Fail(
      Errc::kConflict,
      fmt::format("the table {} has items; to overwrite them, and to delete those that the source lacks, add "
                  "--existing replace{}",
                  wish.source == Side::kRemote ? "in the store" : "at the other server",
                  wish.source == Side::kRemote ? "" : "; after an import --follow, add --changes-only instead"));
}

}  // namespace

std::string_view NameOfPhase(MoveState::Phase phase) { return kPhasesOfMoves.at(static_cast<size_t>(phase)); }

std::string MoveStateText(const MoveState& state) {
  json::object all{{"version", 1},
                   {"source", state.source == Side::kRemote ? "remote" : "store"},
                   {"remoteTable", state.remote_identity},
                   {"storeTable", state.store_identity},
                   {"phase", NameOfPhase(state.phase)},
                   {"targetHadItems", state.target_had_items},
                   {"streamView", state.stream_view},
                   {"replaces", state.replaces},
                   {"baseMicros", state.base_us},
                   {"copied", state.copied}};
  all["segments"] = json::array(state.segments.begin(), state.segments.end());
  return json::serialize(all);
}

Result<std::optional<MoveState>> MoveStateIn(const Checkpoint& checkpoint) {
  if (checkpoint.note.empty()) return std::nullopt;
  const json::value all = ParseDocument(checkpoint.note).value_or(nullptr);
  const auto* const phase = std::ranges::find(kPhasesOfMoves, StringIn(all, "phase"));
  const json::array& segments = ArrayIn(all, "segments");
  if (MemberOf(all, "version") != 1 || phase == kPhasesOfMoves.end() || segments.size() != kScanSegments)
    return Fail(Errc::kCorrupt, "the state of the move is damaged, or that of a later release");
  boost::system::error_code counts_as_zero;
  MoveState state{StringIn(all, "source") == "remote" ? Side::kRemote : Side::kStore,
                  StringIn(all, "remoteTable"),
                  StringIn(all, "storeTable"),
                  static_cast<MoveState::Phase>(phase - kPhasesOfMoves.begin()),
                  MemberOf(all, "targetHadItems") == true,
                  StringIn(all, "streamView"),
                  MemberOf(all, "replaces") == true,
                  MemberOf(all, "baseMicros").to_number<uint64_t>(counts_as_zero),
                  MemberOf(all, "copied").to_number<uint64_t>(counts_as_zero)};
  std::ranges::copy(segments, state.segments.begin());
  return state;
}

Side SideInUse(const MoveState& state) {
  if (state.phase != MoveState::Phase::kEnded) return state.source;
  return state.source == Side::kRemote ? Side::kStore : Side::kRemote;
}

Result<std::optional<MoveState>> PeekAtMove(TableClient* client, const std::string& store_identity) {
  Result<std::optional<MoveState>> move = PeekAtCheckpoint(client).and_then(MoveStateIn);
  if (move && *move && (*move)->store_identity != store_identity) return std::nullopt;
  return move;
}

std::string CureOfGap(Side source) {
  return fmt::format(
      "so the tables may differ. To copy the table again, see that the source has a stream, and repeat the "
      "command with --existing replace{}",
      source == Side::kRemote ? "" : " and without --changes-only");
}

Result<MoveStep> NextStepOfMove(const MoveWish& wish, const MoveSituation& found, const Checkpoint& checkpoint,
                                const std::string& state_table) {
  const Result<std::optional<MoveState>> stored = MoveStateIn(checkpoint);
  if (!stored) return Fail(stored.error().code, fmt::format("{}: {}", state_table, stored.error().message));
  if (!*stored || (*stored)->store_identity != found.store_identity) return BeginIfHarmless(wish, found);
  const MoveState& state = **stored;
  const bool has_ended = state.phase == MoveState::Phase::kEnded;
  if (state.source != wish.source && !has_ended) {
    return Fail(
        Errc::kConflict,
        fmt::format("an {} --follow of this table has not ended, and the two would undo each other's changes; let "
                    "it end or, to give it up, stop it and delete the table {}",
                    state.source == Side::kRemote ? "import" : "export", state_table));
  }
  const bool overwrites_table_in_use = wish.source == Side::kRemote && SideInUse(state) == Side::kStore;
  if (overwrites_table_in_use && !HasSameTables(state, found)) {
    return Fail(Errc::kConflict,
                fmt::format("the table has moved here from another source; to overwrite it, delete the "
                            "table {} and add --existing replace",
                            state_table));
  }
  if (!HasSameTables(state, found)) return BeginIfHarmless(wish, found);
  if (state.source != wish.source)
    return wish.base == MoveWish::Base::kEndedImport ? MoveStep::kTurnBack : BeginIfHarmless(wish, found);
  if (has_ended && found.source_has_stream) {
    return Fail(
        Errc::kConflict,
        fmt::format("the move has ended, and the source has a new stream; to overwrite the table once more, delete "
                    "the table {} and add --existing replace",
                    state_table));
  }
  if (has_ended) return MoveStep::kNothing;
  if (checkpoint.gap_us != 0 && (!wish.replaces || wish.base == MoveWish::Base::kEndedImport))
    return Fail(Errc::kConflict, "the move has missed records of the stream, " + CureOfGap(wish.source));
  return checkpoint.gap_us == 0 && IsRepetition(state, wish) ? MoveStep::kResume : BeginIfHarmless(wish, found);
}

}  // namespace dynamo::ctl
