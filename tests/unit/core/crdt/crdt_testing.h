// Replicas of one counter or set, which coordinate changes and apply the operations of others.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/core/crdt/crdt_state.h"

namespace dynamo::model {

inline constexpr CrdtType kCounter = CrdtType::kCounter, kSet = CrdtType::kSet, kGrowOnlySet = CrdtType::kGrowOnlySet;

inline CrdtChange Change(std::vector<Bytes> add, std::vector<Bytes> remove = {}) {
  return {CrdtType::kSet, 0, std::move(add), std::move(remove), false};
}
inline CrdtChange Change(int64_t increment) { return {CrdtType::kCounter, increment, {}, {}, false}; }
inline CrdtChange Deletion() { return {CrdtType::kSet, 0, {}, {}, true}; }

struct CrdtReplica {
  CrdtReplica(CrdtType type, uint64_t actor_id) : actor{actor_id} { state.head.type = type; }

  Result<CrdtOperation> Create(CrdtChange change, const std::optional<DotSet>& seen = {},
                               const CrdtLimits& limits = {}) const {
    change.type = state.head.type;
    return CreateOperation(state.head, state.elements, change, seen, actor, floor, limits);
  }
  // Creates an operation that must be valid, and applies it here.
  CrdtOperation Write(CrdtChange change, const std::optional<DotSet>& seen = {}) {
    CrdtOperation operation = Create(std::move(change), seen).value();
    Receive(operation);
    return operation;
  }
  CrdtOperation Add(std::vector<Bytes> elements) { return Write(Change(std::move(elements))); }
  CrdtOperation Remove(std::vector<Bytes> elements, const std::optional<DotSet>& seen = {}) {
    return Write(Change({}, std::move(elements)), seen);
  }
  CrdtOperation Increment(int64_t by) { return Write(Change(by)); }
  CrdtOperation Delete(const std::optional<DotSet>& seen = {}) { return Write(Deletion(), seen); }

  bool Receive(const CrdtOperation& operation) { return Apply(operation, &state.head, &state.elements); }
  void Receive(const CrdtReplica& other) { state = Join(std::move(state), other.state); }

  int64_t counter() const { return ValueOf(state).counter; }
  // The elements, separated by spaces.
  std::string elements() const {
    std::string all;
    for (const Bytes& element : ValueOf(state).elements) all += (all.empty() ? "" : " ") + element;
    return all;
  }

  CrdtState state;
  ActorId actor;
  uint64_t floor = 0;
};

}  // namespace dynamo::model
