// The errors that reach another process only as a text, because the protocol has no code for them.
//
// Writers build their messages from these constants, and readers ask these functions. Programs of two releases meet in
// an upgrade, so the wording of a phrase is a part of the protocol. Within a process, use Error::detail.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dynamo::phrase {

// A quorum is missing: "{r_val_unsatisfied,2,1}" and "R-value unsatisfied: 1/2" as in Riak, or in a consistent type.
inline constexpr char kUnsatisfiedTerm[] = "_val_unsatisfied,";
inline constexpr char kUnsatisfiedSentence[] = "-value unsatisfied: ";
inline constexpr char kNoMajority[] = "no majority of the owners";
inline bool LacksQuorum(std::string_view message) {
  return message.contains(kUnsatisfiedTerm) || message.contains(kUnsatisfiedSentence) || message.contains(kNoMajority);
}

// A user is above its limit, which stands between the two.
inline constexpr char kExceedsLimit[] = " exceeds its limit of ";
inline constexpr char kPerSecondTryLater[] = " per second; try again later";
inline bool IsAboveLimit(std::string_view message) {
  return message.contains(kExceedsLimit) && message.contains(kPerSecondTryLater);
}

// The name follows.
inline constexpr std::string_view kUnknownType = "Unknown bucket type: ";
inline std::optional<std::string_view> UnknownTypeIn(std::string_view message) {
  if (!message.starts_with(kUnknownType)) return std::nullopt;
  return message.substr(kUnknownType.size());
}

// Why a bucket type is not empty. The key follows.
inline constexpr char kHasKey[] = "it has the key ";
inline bool TypeHasKey(std::string_view message) { return message.contains(kHasKey); }

// Messages write a key as TYPE/BUCKET/KEY.
inline bool NamesKeyOfType(std::string_view message, std::string_view type) {
  return message.contains(std::string(type) + "/");
}

inline constexpr char kNoS3Credentials[] = "there are no credentials for S3";
inline bool LacksS3Credentials(std::string_view message) { return message.contains(kNoS3Credentials); }

inline constexpr char kNoFolder[] = "this node has no folder";
inline bool LacksFolder(std::string_view message) { return message.contains(kNoFolder); }

// The folder has the backups of another cluster.
inline constexpr std::string_view kShareOption = "(--share)";
inline bool EndsWithShareOption(std::string_view message) { return message.ends_with(kShareOption); }

// The folder has the log of another cluster.
inline constexpr char kTakeOverOption[] = "--take-over";
inline bool SuggestsTakeOver(std::string_view message) { return message.contains(kTakeOverOption); }

}  // namespace dynamo::phrase
