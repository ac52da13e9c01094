// The replies to commands of several keys, from those for each key.
#include <algorithm>
#include <iterator>

#include "node/core/redis/call.h"

namespace dynamo::redis::command {
namespace {

using Members = std::vector<std::string_view>;

Members MembersOf(const Reply& set) {
  Members members;
  for (ReplyView left = set.view(); left.number > 0;) members.push_back(left.TakeItem().text);
  return members;
}

Reply SetOf(const Members& members) {
  Reply reply = Reply::Set();
  for (const std::string_view member : members) reply.AddBulk(member);
  return reply;
}

// Of the sets from `first` on, sorted.
Members MembersOfAny(const std::vector<Reply>& sets, size_t first) {
  Members all;
  for (size_t i = first; i < sets.size(); ++i) std::ranges::copy(MembersOf(sets[i]), std::back_inserter(all));
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

}  // namespace

Reply TheFirst(std::vector<Reply> replies) { return std::move(replies.front()); }

Reply TheSum(std::vector<Reply> replies) {
  int64_t sum = 0;
  for (const Reply& reply : replies) sum += reply.number();
  return Reply::Integer(sum);
}

Reply AllInOrder(std::vector<Reply> replies) {
  Reply all = Reply::Array();
  for (Reply& reply : replies) all.Add(std::exchange(reply, {}));
  return all;
}

Reply Difference(std::vector<Reply> replies) {
  Members left;
  std::ranges::set_difference(MembersOf(replies.front()), MembersOfAny(replies, 1), std::back_inserter(left));
  return SetOf(left);
}

Reply Intersection(std::vector<Reply> replies) {
  Members common = MembersOf(replies.front());
  for (size_t i = 1; i < replies.size(); ++i) {
    const Members before = std::exchange(common, {});
    std::ranges::set_intersection(before, MembersOf(replies[i]), std::back_inserter(common));
  }
  return SetOf(common);
}

Reply Union(std::vector<Reply> replies) { return SetOf(MembersOfAny(replies, 0)); }

}  // namespace dynamo::redis::command
