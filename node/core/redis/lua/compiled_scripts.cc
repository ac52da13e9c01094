#include "node/core/redis/lua/compiled_scripts.h"

#include <utility>

namespace dynamo::redis {
namespace {

size_t BytesOfScript(std::string_view text, const CompiledScripts::Compiled& compiled) {
  constexpr size_t kBytesOfTheEntries = 256;
  return kBytesOfTheEntries + text.size() + compiled.code.size();
}

}  // namespace

const CompiledScripts::Compiled* CompiledScripts::Find(std::string_view text) {
  const auto found = by_text_.find(text);
  if (found == by_text_.end()) return nullptr;
  by_use_.erase(std::exchange(found->second.used, ++uses_));
  by_use_.emplace(uses_, found);
  return &found->second.compiled;
}

void CompiledScripts::Add(std::string_view text, Compiled compiled) {
  const size_t bytes = BytesOfScript(text, compiled);
  if (bytes > bytes_max_ / 4 || by_text_.contains(text)) return;
  for (bytes_ += bytes; bytes_ > bytes_max_; by_use_.erase(by_use_.begin())) {
    const Entries::iterator oldest = by_use_.begin()->second;
    bytes_ -= BytesOfScript(oldest->first, oldest->second.compiled);
    by_text_.erase(oldest);
  }
  const Entries::iterator added = by_text_.emplace(text, Entry{std::move(compiled), ++uses_}).first;
  by_use_.emplace(uses_, added);
}

}  // namespace dynamo::redis
