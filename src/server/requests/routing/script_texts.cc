#include "routing/script_texts.h"

#include <algorithm>
#include <array>
#include <utility>

#include <openssl/sha.h>

#include "base/check.h"
#include "base/strings.h"
#include "protocol/answer.h"
#include "protocol/words.h"

namespace beachdb::service {
namespace {

std::size_t RememberedBytesOf(std::string_view text) { return text.size() + 384; }

std::string ScriptDigestOf(std::string_view text) {
  std::array<char, SHA_DIGEST_LENGTH> raw = {};
  CHECK(SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(raw.data())) != nullptr);
  return HexEncode({raw.data(), raw.size()});
}

}  // namespace

ScriptTexts::Script* ScriptTexts::Use(const Index& index, std::string_view name) {
  const auto found = index.find(name);
  if (found == index.end()) return nullptr;
  scripts_.splice(scripts_.end(), scripts_, found->second);
  return &scripts_.back();
}

void ScriptTexts::Erase(Scripts::iterator script) {
  by_text_.erase(*script->text);
  by_digest_.erase(script->digest);
  charge_.Set(charge_.bytes() - RememberedBytesOf(*script->text));
  scripts_.erase(script);
}

void ScriptTexts::Remember(std::string_view text, std::size_t bytes_max) {
  const std::size_t bytes = RememberedBytesOf(text);
  if (bytes > bytes_max) return;
  MutexLock lock(mu_);
  if (Use(by_text_, text) != nullptr) return;
  while (scripts_.size() >= kScriptsMax || charge_.bytes() + bytes > bytes_max)
    Erase(scripts_.begin());
  const auto added = scripts_.insert(
      scripts_.end(), {std::make_shared<const std::string>(text), ScriptDigestOf(text)});
  by_text_.emplace(*added->text, added);
  by_digest_.emplace(added->digest, added);
  charge_.Set(charge_.bytes() + bytes);
}

void ScriptTexts::NoteStored(std::string_view text, cluster::ShardNumber shard) {
  MutexLock lock(mu_);
  Script* const script = Use(by_text_, text);
  if (script == nullptr) return;
  script->stored_on.insert(shard);
  script->source = shard;
}

std::optional<ScriptTexts::Missing> ScriptTexts::MissingOn(cluster::ShardNumber shard,
                                                           std::string_view digest) {
  if (digest.size() != std::size_t{2} * SHA_DIGEST_LENGTH) return std::nullopt;
  const std::string lower = protocol::Lower(digest);
  MutexLock lock(mu_);
  const Script* const script = Use(by_digest_, lower);
  if (script == nullptr || script->stored_on.contains(shard)) return std::nullopt;
  return Missing{script->text, script->source};
}

void ScriptTexts::Forget(std::string_view text) {
  MutexLock lock(mu_);
  if (const auto found = by_text_.find(text); found != by_text_.end()) Erase(found->second);
}

void ScriptTexts::Clear() {
  MutexLock lock(mu_);
  while (!scripts_.empty()) Erase(scripts_.begin());
}

bool ScriptCheck::IsConfirmed(const Text& text) const {
  return std::ranges::find(confirmed_, text) != confirmed_.end();
}

Part ScriptCheck::Begin(DispatchContext& context, const Pipeline& pipeline,
                        const ShardRoute& source, std::string_view digest, Text text) {
  open_ = std::move(text);
  const std::array<std::string_view, 3> args = {"script", "exists", digest};
  return QuestionToShard(context, pipeline, source, Route::kWrite, args);
}

void ScriptCheck::End(ScriptTexts& texts, Part& part) {
  Text text = std::exchange(open_, nullptr);
  if (part.to() == 0) return;
  const Result<Answer> answer = protocol::DecodeAnswer(part.replies());
  if (answer.ok() && answer->items.size() == 1 && answer->items[0].integer == 1) {
    confirmed_.push_back(std::move(text));
  } else {
    texts.Forget(*text);
  }
}

}  // namespace beachdb::service
