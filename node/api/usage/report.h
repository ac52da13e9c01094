// What a member tells of its usage, and the sum of all members.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "common/admin/usage.h"
#include "common/users/users.h"
#include "node/api/usage/tally.h"

namespace dynamo::usage {

// Members send it to each other as JSON. It has keys, so it must not reach a client.
struct Report {
  struct Row {
    std::string name;
    Tally tally;

    void Visit(auto& v) { v("name", name), tally.Visit(v); }
  };

  double seconds = 1;  // That the rows cover.
  ByKind<std::vector<Row>> rows;
  std::vector<admin::Usage::HotKey> hot_keys;
  std::vector<admin::Usage::SlowRequest> slow_requests;
  std::vector<admin::Usage::Interval> history;

  void Visit(auto& v) {
    v("seconds", seconds), v("tables", rows[kTable]), v("types", rows[kType]), v("users", rows[kUser]);
    v("hotKeys", hot_keys), v("slowRequests", slow_requests), v("history", history);
  }
};

// Of hot keys, and of slow requests, in a report and in a sum.
inline constexpr size_t kListedMax = 100;

admin::Usage SumOf(std::span<const Report> reports);

// Removes the keys, buckets and indexes that `user` may not read. nullptr: the reader is no user.
void HideKeys(const User* user, admin::Usage* usage);

}  // namespace dynamo::usage
