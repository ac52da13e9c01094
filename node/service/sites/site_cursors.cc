#include "node/service/sites/site_cursors.h"

namespace dynamo {

SiteCursors::SiteCursors(LocalShard* shard) : shard_(shard) {
  shard->journal.passed_by_sites = std::bind_front(&SiteCursors::PassedByAll, this);
}

void SiteCursors::SetEra(const std::string& site, uint64_t era) {
  if (eras_[site].number != era) eras_[site] = {era, shard_->Now()};
}

void SiteCursors::OnTypesChanged() {
  for (auto& [site, era] : eras_) era.known_since = shard_->Now();
  compared_.clear();
}

uint64_t SiteCursors::PremisesOf(const std::string& site, const std::string& type) const {
  const auto era = eras_.find(site);
  if (era == eras_.end() || !shard_->sites().Flows(type, site)) return 0;
  uint64_t hash = era->second.number;
  for (const std::string& listed : shard_->sites().types.at(type).listed) hash = HashOf(listed, hash).low;
  return hash | 1;
}

std::optional<SiteCursor> SiteCursors::Of(const std::string& site, const SharedRange& range) const {
  const auto& cursors = shard_->journal.StateOf(range.partition).site_cursors;
  const auto stored = cursors.find({site, range.type});
  if (stored == cursors.end() || stored->second.premises != PremisesOf(site, range.type)) return std::nullopt;
  return stored->second;
}

void SiteCursors::Store(const std::string& site, const SharedRange& range, const SiteCursor& cursor) {
  if (cursor.position.time == 0 || cursor.premises == 0 || Of(site, range) == cursor) return;
  auto& cursors = shard_->journal.Change(range.partition).site_cursors;
  cursors[{site, range.type}] = cursor;
  std::erase_if(cursors,
                [this](const auto& each) { return !shard_->sites().Flows(each.first.second, each.first.first); });
}

uint64_t SiteCursors::PassedByAll(PartitionId partition) const {
  uint64_t through = UINT64_MAX;
  for (const auto& [type, sharing] : shard_->sites().types) {
    const SharedRange range{partition, type};
    if (shard_->sites().SharingOf(type) == nullptr || !PreferenceListOf(*shard_, range).Owns(shard_->self)) continue;
    for (const std::string& site : sharing.listed)
      through = std::min(through, Of(site, range).value_or(SiteCursor()).position.time);
  }
  return through;
}

Async<SiteCursors::Start> SiteCursors::Begin(std::string site, SharedRange range, bool awaited) {
  Journal& journal = shard_->journal;
  Start start{{{}, PremisesOf(site, range.type), shard_->env.random->Secret(), journal.Now()},
              Of(site, range),
              {},
              shard_->Now()};
  const auto rescan = static_cast<uint64_t>(shard_->config->anti_entropy_rescan.count());
  if (start.from && !awaited && rescan > 0 && journal.Now() >= start.from->since + rescan) start.from.reset();
  for (const auto& [owner, cursor] : journal.StateOf(range.partition).cursors) {
    if (cursor.owed.empty() && !cursor.excluded.contains(range.type)) start.gathered[owner] = cursor.position;
  }
  if (co_await journal.Close(range.partition)) start.reached.position = journal.StoredHead(range.partition);
  co_return start;
}

void SiteCursors::OnCompared(const std::string& site, const SharedRange& range, Start start) {
  if (start.from)
    std::tie(start.reached.lineage, start.reached.since) = std::pair(start.from->lineage, start.from->since);
  Store(site, range, start.reached);
  Compared& compared = compared_[{site, range}];
  if (compared.lineage != start.reached.lineage) compared.lineage_began = start.from ? kSinceEver : start.began;
  compared.lineage = start.reached.lineage;
  compared.gathered = std::move(start.gathered);
}

void SiteCursors::Give(const std::string& site, const SharedRange& range, NodeId to, peer::GapCompared* answer) const {
  const auto compared = compared_.find({site, range});
  const std::optional<SiteCursor> own = Of(site, range);
  if (!own || compared == compared_.end() || compared->second.lineage != own->lineage ||
      !compared->second.gathered.contains(to))
    return;
  answer->set_cursor_time(compared->second.gathered.at(to).time);
  answer->set_cursor_checksum(compared->second.gathered.at(to).checksum);
  answer->set_lineage(own->lineage);
  answer->set_lineage_age(AgeOf(compared->second.lineage_began, shard_->Now()));
}

void SiteCursors::Take(const std::string& site, const SharedRange& range, const peer::GapCompared& answer,
                       TimePoint sent) {
  const std::optional<SiteCursor> own = Of(site, range);
  const bool continues = own && own->lineage == answer.lineage();
  // Rule 20.
  if (continues ? answer.cursor_time() <= own->position.time
                : !eras_.contains(site) || TimeOfAge(answer.lineage_age(), sent) <= eras_.at(site).known_since)
    return;
  Store(site, range,
        {{answer.cursor_time(), answer.cursor_checksum()},
         PremisesOf(site, range.type),
         answer.lineage(),
         continues ? own->since : shard_->journal.Now()});
}

}  // namespace dynamo
