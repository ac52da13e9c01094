#include "tests/sim/cluster/redis_history.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo::sim {
namespace {

// By the nodes' clocks as well. A command with an unknown outcome can run at any later time.
bool IsSurelyBefore(const RedisCall& first, const RedisCall& second) {
  return first.acknowledged() && first.ended + std::max(first.slack, second.slack) < second.begun;
}

}  // namespace

void RedisHistory::OnAdded(const std::string& item, const RedisCall& call, std::optional<Duration> lives) {
  items_.at(item).added = call;
  items_.at(item).lives = lives;
  if (lives) OnExpirySet(call, *lives);
}

void RedisHistory::OnTaken(const std::string& item, bool seen) {
  items_.at(item).taken = true;
  items_.at(item).seen_taken |= seen;
}

void RedisHistory::OnCleared(const RedisCall& call, bool certain, const std::string& except) {
  if (!call.failed()) clearings_.push_back({call, certain && call.acknowledged(), except});
}

void RedisHistory::OnExpirySet(const RedisCall& call, Duration lives) {
  if (!call.failed()) expiries_.push_back({call, lives});
}

std::vector<std::string> RedisHistory::Untaken() const {
  std::vector<std::string> names;
  for (const auto& [name, item] : items_) {
    if (item.added.acknowledged() && !item.taken) names.push_back(name);
  }
  return names;
}

bool RedisHistory::MayBeGone(const std::string& name, const Item& item, const RedisCall& read) const {
  const auto clears = [&](const Clearing& one) { return one.except != name && !IsSurelyBefore(one.call, item.added); };
  // Clocks count twice: a node that is behind writes on after the time, and that write's stamp can be ahead.
  const auto reaches = [&](const Expiry& one) {
    return !one.call.acknowledged() || one.call.ended + one.lives + 2 * read.slack >= item.added.begun;
  };
  return !item.added.acknowledged() || item.taken || std::ranges::any_of(clearings_, clears) ||
         std::ranges::any_of(expiries_, reaches);
}

const char* RedisHistory::WhyGone(const Item& item, const RedisCall& read) const {
  if (item.seen_taken) return "a removal has seen it";
  const auto clears = [&](const Clearing& one) { return one.certain && IsSurelyBefore(item.added, one.call); };
  if (std::ranges::any_of(clearings_, clears)) return "a DEL or SET is later";
  const bool due = item.lives && item.added.acknowledged() && item.added.ended + *item.lives + read.slack < read.begun;
  return due ? "it has expired" : nullptr;
}

std::vector<oracle::Violation> RedisHistory::Check(const std::string& key, const std::set<std::string>& found,
                                                   const RedisCall& read) const {
  std::map<std::string, oracle::Violation> first;  // Of each property.
  const auto report = [&](const char* property, const std::string& item, std::string_view what) {
    first.try_emplace(property, oracle::Violation{property, key, fmt::format("{} {}", item, what)});
  };
  for (const std::string& name : found) {
    if (!Knows(name)) report("P3", name, "was never written");
  }
  for (const auto& [name, item] : items_) {
    if (!found.contains(name)) {
      if (!MayBeGone(name, item, read)) report("P1", name, "is lost");
    } else if (item.added.failed()) {
      report("P14", name, "is there, though its command has failed for certain");
    } else if (const char* why = WhyGone(item, read)) {
      report("P5", name, fmt::format("is there, though {}", why));
    }
  }
  std::vector<oracle::Violation> wrong;
  wrong.reserve(first.size());
  for (const auto& [property, violation] : first) wrong.push_back(violation);
  return wrong;
}

}  // namespace dynamo::sim
