#include "node/core/consistent/view.h"

namespace dynamo::consistent {

const Object& View::Get(size_t key) const {
  const KeyName& name = names_->at(key);
  const auto written = writes_.find(name);
  return written != writes_.end() ? written->second : objects_->at(name);
}

void View::Begin(PartitionId partition, Mode mode, Turn* turn) {
  partition_ = partition;
  mode_ = mode;
  turn_ = turn;
}

void View::Wait() {
  if (turn_ != nullptr) turn_->waits = turn_->may_wait;
}

void View::WakeOthers() {
  if (turn_ != nullptr) turn_->wakes_others = true;
}

const Object* View::Find(const KeyName& name) const {
  if (const auto written = writes_.find(name); written != writes_.end()) return &written->second;
  const auto read = objects_->find(name);
  return read == objects_->end() ? nullptr : &read->second;
}

std::string_view View::ValueAt(size_t key) const {
  const Object& object = Get(key);
  return object.siblings.empty() ? std::string_view() : object.siblings.front().content.value;
}

void View::Put(size_t key, Content content, std::optional<WallMicros> modified) {
  writes_[names_->at(key)] =
      ObjectOfChange(version_, {{}, /*tombstone=*/false, modified.value_or(now_), std::move(content)});
}

void View::PutTombstone(size_t key, std::optional<WallMicros> modified) {
  writes_[names_->at(key)] = ObjectOfChange(version_, {{}, /*tombstone=*/true, modified.value_or(now_), {}});
}

void View::Put(KeyName name, Bytes value, std::optional<WallMicros> modified) {
  Sibling sibling{{}, /*tombstone=*/false, modified.value_or(now_), {}};
  sibling.content.value = std::move(value);
  writes_[std::move(name)] = ObjectOfChange(version_, std::move(sibling));
}

void View::Put(KeyName name, Sibling value) { writes_[std::move(name)] = ObjectOfChange(version_, std::move(value)); }

void View::PutTombstone(KeyName name) {
  writes_[std::move(name)] = ObjectOfChange(version_, {{}, /*tombstone=*/true, now_, {}});
}

void View::Delete(size_t key) {
  const Object& before = Get(key);
  if (!before.never_written() && !before.deleted()) PutTombstone(key);
}

}  // namespace dynamo::consistent
