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

// `operation`: one of the standard's for sorted ranges.
template <class Operation>
Reply CombineSets(const std::vector<Reply>& sets, Operation operation) {
  Members members = MembersOf(sets.front());
  for (size_t i = 1; i < sets.size(); ++i) {
    Members result;
    operation(members, MembersOf(sets[i]), std::back_inserter(result));
    members = std::move(result);
  }
  Reply reply = Reply::Set();
  for (const std::string_view member : members) reply.AddBulk(member);
  return reply;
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

Reply Difference(std::vector<Reply> replies) { return CombineSets(replies, std::ranges::set_difference); }
Reply Intersection(std::vector<Reply> replies) { return CombineSets(replies, std::ranges::set_intersection); }
Reply Union(std::vector<Reply> replies) { return CombineSets(replies, std::ranges::set_union); }

}  // namespace dynamo::redis::command
