// The replies to commands of several keys, from those for each key.
#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "node/core/redis/call.h"

namespace dynamo::redis::command {
namespace {

// Calls `visit` for each member of any of the sets, in the order that each of them has, with the number of sets that
// have the member, and whether the first set is among them. It holds no member, since there may be millions.
template <class Visit>
void MergeSets(const std::vector<Reply>& sets, const Visit& visit) {
  struct Cursor {
    std::string_view member;
    ReplyView left;
    bool of_first;
  };
  std::vector<Cursor> heap;
  for (const Reply& set : sets) {
    ReplyView left = set.view();
    if (left.number == 0) continue;
    const std::string_view member = left.TakeItem().text;
    heap.push_back({member, left, &set == sets.data()});
  }
  std::ranges::make_heap(heap, std::greater(), &Cursor::member);
  while (!heap.empty()) {
    const std::string_view member = heap.front().member;
    size_t count = 0;
    bool in_first = false;
    for (; !heap.empty() && heap.front().member == member; ++count) {
      std::ranges::pop_heap(heap, std::greater(), &Cursor::member);
      Cursor& cursor = heap.back();
      in_first = in_first || cursor.of_first;
      if (cursor.left.number == 0) {
        heap.pop_back();
        continue;
      }
      cursor.member = cursor.left.TakeItem().text;
      std::ranges::push_heap(heap, std::greater(), &Cursor::member);
    }
    visit(member, count, in_first);
  }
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
  Reply left = Reply::Set();
  MergeSets(replies, [&](std::string_view member, size_t sets, bool in_first) {
    if (in_first && sets == 1) left.AddBulk(member);
  });
  return left;
}

Reply Intersection(std::vector<Reply> replies) {
  Reply common = Reply::Set();
  MergeSets(replies, [&](std::string_view member, size_t sets, bool /*in_first*/) {
    if (sets == replies.size()) common.AddBulk(member);
  });
  return common;
}

Reply Union(std::vector<Reply> replies) {
  Reply all = Reply::Set();
  MergeSets(replies, [&](std::string_view member, size_t /*sets*/, bool /*in_first*/) { all.AddBulk(member); });
  return all;
}

}  // namespace dynamo::redis::command
