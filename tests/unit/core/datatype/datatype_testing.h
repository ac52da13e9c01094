// Replicas of one counter or set, which coordinate changes and apply the operations of others.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/core/datatype/data_state.h"

namespace dynamo::model {

inline constexpr DataType kCounter = DataType::kCounter, kSet = DataType::kSet, kGrowOnlySet = DataType::kGrowOnlySet;

inline DataChange Change(std::vector<Bytes> add, std::vector<Bytes> remove = {}) {
  return {DataType::kSet, 0, std::move(add), std::move(remove), false};
}
inline DataChange Change(int64_t increment) { return {DataType::kCounter, increment, {}, {}, false}; }
inline DataChange Deletion() { return {DataType::kSet, 0, {}, {}, true}; }

struct DataReplica {
  DataReplica(DataType type, uint64_t actor_id) : actor{actor_id} { state.head.type = type; }

  Result<DataOperation> Create(DataChange change, const std::optional<DotSet>& seen = {},
                               const DataLimits& limits = {}) const {
    change.type = state.head.type;
    return CreateOperation(state.head, state.elements, change, seen, actor, floor, limits);
  }
  // Creates an operation that must be valid, and applies it here.
  DataOperation Write(DataChange change, const std::optional<DotSet>& seen = {}) {
    DataOperation operation = Create(std::move(change), seen).value();
    Receive(operation);
    return operation;
  }
  DataOperation Add(std::vector<Bytes> elements) { return Write(Change(std::move(elements))); }
  DataOperation Remove(std::vector<Bytes> elements, const std::optional<DotSet>& seen = {}) {
    return Write(Change({}, std::move(elements)), seen);
  }
  DataOperation Increment(int64_t by) { return Write(Change(by)); }
  DataOperation Delete(const std::optional<DotSet>& seen = {}) { return Write(Deletion(), seen); }

  bool Receive(const DataOperation& operation) { return Apply(operation, &state.head, &state.elements); }
  void Receive(const DataReplica& other) { state = Join(std::move(state), other.state); }

  int64_t counter() const { return ValueOf(state).counter; }
  // The elements, separated by spaces.
  std::string elements() const {
    std::string all;
    for (const Bytes& element : ValueOf(state).elements) all += (all.empty() ? "" : " ") + element;
    return all;
  }

  DataState state;
  ActorId actor;
  uint64_t floor = 0;
};

}  // namespace dynamo::model
