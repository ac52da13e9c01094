#include "node/core/values/stub.h"

#include <gtest/gtest.h>

#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"

namespace dynamo {
namespace {

Bytes ObjectOfAnItem() {
  Object object;
  object.timestamp = 7;
  object.siblings.push_back({{{1}, 7}, /*tombstone=*/false, /*last_modified_us=*/1, {}});
  object.siblings.front().content.value = Bytes(500, 'x');
  return EncodeObject(object);
}

TEST(Stub, HasTheDigestAndTheSizeOfItsObjectAndIsNoObject) {
  const Bytes object = ObjectOfAnItem(), stub = StubOf(object);
  EXPECT_EQ(DigestOf(stub), DigestOf(object));
  EXPECT_EQ(DecodeStub(stub).value_or(Stub()).object_bytes, object.size());
  EXPECT_TRUE(IsIntact(stub));
  EXPECT_FALSE(DecodeValueHeader(stub));
  EXPECT_FALSE(CheckForeignValue(stub));
  EXPECT_FALSE(DecodeStub(object));
}

TEST(Stub, IsNotIntactWithAFlippedBitOrAnotherLength) {
  const Bytes stub = StubOf(ObjectOfAnItem());
  for (size_t bit = 0; bit < 8 * stub.size(); ++bit) {
    Bytes flipped = stub;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(IsIntact(flipped)) << bit;
  }
  for (size_t size = 0; size < stub.size(); ++size) EXPECT_FALSE(IsIntact(stub.substr(0, size))) << size;
  EXPECT_FALSE(IsIntact(stub + '\0'));
}

}  // namespace
}  // namespace dynamo
