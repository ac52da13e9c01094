// Encodes and decodes frames and objects of the Protocol Buffers API.
//
// Frame: uint32 big-endian length of (code + body) | uint8 code | body.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/api/riak/pb/riak.pb.h"
#include "node/core/version/object.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

enum class PbCode : uint8_t {
  kErrorResp = 0,
  kPingReq = 1,
  kPingResp = 2,
  kGetClientIdReq = 3,
  kGetClientIdResp = 4,
  kSetClientIdReq = 5,
  kSetClientIdResp = 6,
  kGetServerInfoReq = 7,
  kGetServerInfoResp = 8,
  kGetReq = 9,
  kGetResp = 10,
  kPutReq = 11,
  kPutResp = 12,
  kDelReq = 13,
  kDelResp = 14,
  kListBucketsReq = 15,
  kListBucketsResp = 16,
  kListKeysReq = 17,
  kListKeysResp = 18,
  kGetBucketReq = 19,
  kGetBucketResp = 20,
  kSetBucketReq = 21,
  kSetBucketResp = 22,
  kResetBucketReq = 29,
  kResetBucketResp = 30,
  kGetBucketTypeReq = 31,
  kSetBucketTypeReq = 32,
  kGetPreferenceListReq = 33,
  kGetPreferenceListResp = 34,
  kCounterUpdateReq = 50,
  kCounterUpdateResp = 51,
  kCounterGetReq = 52,
  kCounterGetResp = 53,
  kDtFetchReq = 80,
  kDtFetchResp = 81,
  kDtUpdateReq = 82,
  kDtUpdateResp = 83,
  kAuthReq = 253,
  kAuthResp = 254,
  kStartTls = 255,  // Both request and response.
};

inline constexpr size_t kPbLengthBytes = 4;

// Parses the length in the first four bytes of a frame, which includes the code. kTooLarge: above `bytes_max`;
// kInvalidArgument: 0.
Result<size_t> ParsePbLength(std::string_view length_bytes, size_t bytes_max);

// A complete frame.
Bytes EncodePbFrame(PbCode code, std::string_view body);
Bytes EncodePbFrame(PbCode code, const google::protobuf::MessageLite& message);
Bytes EncodePbError(std::string_view message);

// kInvalidArgument: malformed message.
Status ParsePb(std::string_view body, google::protobuf::MessageLite* message);

Content ContentFromPb(riak::Content content);
// `head`: omit the value.
void ContentToPb(const Sibling& sibling, bool head, riak::Content* out);

void PropertiesToPb(const BucketProperties& properties, const ObjectKey& key, riak::BucketProps* out);
// kInvalidArgument: see ChangeOf in bucket_properties.h.
Result<BucketPropertiesChange> PropertiesFromPb(const riak::BucketProps& wanted, const BucketProperties& today,
                                                const ObjectKey& key);

}  // namespace dynamo
