// Random objects for property tests. Few actors and small counters make random pairs overlap in all ways.
#pragma once

#include <rapidcheck.h>

#include <algorithm>
#include <string>
#include <vector>

#include "node/core/reap/prune.h"
#include "node/core/version/object.h"

namespace dynamo::model {

inline constexpr ActorId kActors[] = {{11}, {22}, {33}, {44}};
// Above all counters of siblings, as every real timestamp.
inline constexpr uint64_t kTimestamp = 1000;

inline uint64_t Pick(uint64_t low, uint64_t high) { return *rc::gen::resize(100, rc::gen::inRange(low, high + 1)); }

inline rc::Gen<VersionVector> AnyVector() {
  return rc::gen::exec([] {
    VersionVector vector;
    for (const ActorId actor : kActors) vector.Add({actor, Pick(0, 4)});
    return vector;
  });
}

inline Content Text(std::string value) {
  Content content;
  content.value = std::move(value);
  return content;
}

inline Write Put(ActorId actor, std::string value, uint64_t timestamp = 0) {
  Write write;
  write.actor = actor;
  write.content = Text(std::move(value));
  write.timestamp = timestamp;
  return write;
}

inline Write Delete(ActorId actor, uint64_t timestamp = 0) {
  Write write = Put(actor, "never kept", timestamp);
  write.tombstone = true;
  return write;
}

// Arbitrary bytes.
inline std::string AnyBytes() { return *rc::gen::arbitrary<std::string>(); }

inline rc::Gen<Content> AnyContent() {
  return rc::gen::exec([] {
    Content content;
    content.value = AnyBytes();
    content.content_type = AnyBytes();
    if (Pick(0, 1) == 0) return content;
    content.charset = AnyBytes();
    content.content_encoding = AnyBytes();
    for (uint64_t i = Pick(0, 2); i > 0; --i) content.user_metadata.emplace_back(AnyBytes(), AnyBytes());
    for (uint64_t i = Pick(0, 2); i > 0; --i) content.indexes.emplace_back(AnyBytes(), AnyBytes());
    for (uint64_t i = Pick(0, 2); i > 0; --i) content.links.push_back({AnyBytes(), AnyBytes(), AnyBytes()});
    return content;
  });
}

inline Sibling SiblingAt(const Dot& dot, Content content, bool tombstone) {
  Sibling sibling{dot, tombstone, dot.counter * 1000, {}};
  if (!tombstone) sibling.content = std::move(content);
  return sibling;
}

// Any object allowed by the invariants, reachable or not. Two of them may have different values for the same dot.
inline rc::Gen<Object> AnySiblingsObject() {
  return rc::gen::exec([] {
    Object object;
    object.vclock = *AnyVector();
    for (const Dot& top : object.vclock.entries()) {
      for (uint64_t counter = 1; counter <= top.counter; ++counter) {
        if (Pick(0, 2) > 0) continue;
        const Dot dot{top.actor, counter};
        object.siblings.push_back(SiblingAt(dot, Text(std::string(Pick(0, 1), 'x')), Pick(0, 3) == 0));
      }
    }
    return object;
  });
}

inline rc::Gen<Object> AnyLwwObject() {
  return rc::gen::exec([] {
    Object object;
    if (Pick(0, 4) == 0) return object;
    object.timestamp = kTimestamp + Pick(1, 4);
    const Dot dot{kActors[Pick(0, 3)], object.timestamp};
    object.siblings.push_back(SiblingAt(dot, Text(std::string(Pick(0, 1), 'x')), Pick(0, 3) == 0));
    return object;
  });
}

// With siblings and a register.
inline rc::Gen<Object> AnyPair() {
  return rc::gen::exec([] {
    const Object siblings = *AnySiblingsObject();
    Object lww = *AnyLwwObject();
    if (siblings.vclock.empty()) return lww;
    Object pair = siblings;
    pair.timestamp = lww.timestamp;
    if (Pick(0, 1) == 0) return pair;
    pair.siblings.insert(pair.siblings.end(), lww.siblings.begin(), lww.siblings.end());
    std::ranges::sort(pair.siblings, {}, &Sibling::dot);
    return pair;
  });
}

inline rc::Gen<Object> AnyObject() {
  return rc::gen::oneOf(AnySiblingsObject(), AnySiblingsObject(), AnyLwwObject(), AnyPair());
}

// With all fields of Content.
inline rc::Gen<Object> AnyRichObject() {
  return rc::gen::exec([] {
    Object object = *AnyObject();
    for (Sibling& sibling : object.siblings) {
      if (!sibling.tombstone) sibling.content = *AnyContent();
    }
    return object;
  });
}

// What a reap round leaves of the object.
inline Object PruneObject(const Object& object) {
  return object.deleted() ? Object() : PruneVector(object, object.vclock);
}

}  // namespace dynamo::model
