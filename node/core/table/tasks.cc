#include "node/core/table/tasks.h"

#include <span>

namespace dynamo::table {

namespace {

// `after`: nullptr if the table has no stream.
std::optional<Task::Kind> TaskOfStream(Revision revision, const std::optional<Stream>& before, Stream* after) {
  if (after == nullptr) return before ? std::optional(Task::Kind::kCloseStream) : std::nullopt;
  if (!before) {
    after->state = State::kCreating;
    after->since = revision;
    return Task::Kind::kEnableStream;
  }
  if (after->state != State::kDeleting || before->state == State::kDeleting) return std::nullopt;
  after->until = revision;
  return Task::Kind::kDisableStream;
}

// Rule 26. What holds for the fences and feeds at one revision also holds at the earlier ones.
void EndSplits(Revision through, Stream* stream) {
  for (Split& split : stream->splits) {
    if (split.since <= through) split.state = State::kActive;
  }
}

}  // namespace

std::vector<Task> TasksOfChange(const Layout& layout, Revision revision, const Definition& before, Definition* after) {
  using Kind = Task::Kind;
  std::vector<Task> tasks;
  const auto add = [&](Kind kind, const Index* index) {
    const bool purges = kind == Kind::kPurge;
    tasks.push_back({kind, before.name, before.schema.id, index != nullptr ? index->id : 0, revision,
                     layout.Bucket(before.schema, purges ? index : nullptr), /*fenced=*/purges});
  };
  for (const Index& index : before.schema.indexes) {
    if (after == nullptr || after->schema.IndexWithId(index.id) == nullptr) add(Kind::kPurge, &index);
  }
  Stream* const next = after != nullptr && after->schema.stream ? &*after->schema.stream : nullptr;
  if (const std::optional<Kind> kind = TaskOfStream(revision, before.schema.stream, next)) {
    const Stream& stream = next != nullptr ? *next : *before.schema.stream;
    tasks.push_back(
        {*kind, before.name, before.schema.id, stream.id, revision, {}, /*fenced=*/next == nullptr, {}, stream.label});
  }
  if (next != nullptr && before.schema.stream && next->splits.size() > before.schema.stream->splits.size()) {
    for (Split& split : std::span(next->splits).subspan(before.schema.stream->splits.size())) split.since = revision;
    tasks.push_back({Kind::kSplitStream, before.name, before.schema.id, next->id, revision});
  }
  // The table may stay, so these purges wait for the fences.
  if (const auto& replica = before.schema.replica;
      replica && (after == nullptr || !after->schema.replica || after->schema.replica->id != replica->id)) {
    for (const BucketKind kind : {BucketKind::kOutbox, BucketKind::kDeleteMarkers})
      tasks.push_back({Kind::kPurge, before.name, before.schema.id, 0, revision, layout.Bucket(kind, replica->id)});
  }
  if (after == nullptr) {
    add(Kind::kPurge, nullptr);
    return tasks;
  }
  if (after->state == State::kDeleting && before.state != State::kDeleting) add(Kind::kDropTable, nullptr);
  for (Index& index : after->schema.indexes) {
    const Index* const earlier = before.schema.IndexWithId(index.id);
    if (earlier == nullptr) {
      index.state = State::kCreating;
      index.since = revision;
      add(Kind::kBuildIndex, &index);
    } else if (index.state == State::kDeleting && earlier->state != State::kDeleting) {
      add(Kind::kDropIndex, &index);
    }
  }
  if (after->schema.ttl_attribute != before.schema.ttl_attribute) {
    after->ttl_changing_since = revision;
    add(Kind::kApplyTtl, nullptr);
  }
  return tasks;
}

bool IsWanted(const Task& task, const Definition& definition) {
  if (definition.schema.id != task.table_id) return false;
  if (definition.state == State::kDeleting) return task.kind == Task::Kind::kDropTable;
  if (task.kind == Task::Kind::kApplyTtl) return definition.ttl_changing_since == task.revision;
  if (const std::optional<Stream>& stream = definition.schema.stream; stream && stream->id == task.index_id) {
    if (task.kind == Task::Kind::kSplitStream) return stream->is_splitting();
    return stream->state == (task.kind == Task::Kind::kEnableStream ? State::kCreating : State::kDeleting);
  }
  const Index* const index = definition.schema.IndexWithId(task.index_id);
  return index != nullptr &&
         index->state == (task.kind == Task::Kind::kBuildIndex ? State::kCreating : State::kDeleting);
}

std::optional<Definition> AfterTask(const Task& task, Definition definition) {
  if (task.kind == Task::Kind::kDropTable) return std::nullopt;
  std::vector<Index>& indexes = definition.schema.indexes;
  const auto index = std::ranges::find(indexes, task.index_id, &Index::id);
  if (task.kind == Task::Kind::kDropIndex) indexes.erase(index);
  if (task.kind == Task::Kind::kBuildIndex) index->state = State::kActive;
  if (task.kind == Task::Kind::kApplyTtl) definition.ttl_changing_since = 0;
  if (task.kind == Task::Kind::kEnableStream) definition.schema.stream->state = State::kActive;
  if (task.kind == Task::Kind::kDisableStream) definition.schema.stream.reset();
  if (task.kind == Task::Kind::kSplitStream) EndSplits(task.revision, &*definition.schema.stream);
  return definition;
}

}  // namespace dynamo::table
