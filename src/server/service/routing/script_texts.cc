#include "service/routing/script_texts.h"

#include <array>
#include <utility>

#include <openssl/sha.h>

#include "base/check.h"
#include "base/strings.h"
#include "protocol/words.h"

namespace beachdb::service {
namespace {

std::size_t RememberedBytesOf(std::string_view text) { return text.size() + 384; }

std::string ScriptDigestOf(std::string_view text) {
  std::array<char, SHA_DIGEST_LENGTH> raw = {};
  CHECK(SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(raw.data())) != nullptr);
  return protocol::Lower(HexEncode({raw.data(), raw.size()}));
}

}  // namespace

ScriptTexts::Script* ScriptTexts::Use(const Index& index, std::string_view name) {
  const auto found = index.find(name);
  if (found == index.end()) return nullptr;
  scripts_.splice(scripts_.end(), scripts_, found->second);
  return &scripts_.back();
}

void ScriptTexts::EvictOldest() {
  const Script& oldest = scripts_.front();
  by_text_.erase(*oldest.text);
  by_digest_.erase(oldest.digest);
  charge_.Set(charge_.bytes() - RememberedBytesOf(*oldest.text));
  scripts_.pop_front();
}

void ScriptTexts::Remember(std::string_view text, std::size_t bytes_max) {
  const std::size_t bytes = RememberedBytesOf(text);
  if (bytes > bytes_max) return;
  MutexLock lock(mu_);
  if (Use(by_text_, text) != nullptr) return;
  while (scripts_.size() >= kScriptsMax || charge_.bytes() + bytes > bytes_max) EvictOldest();
  const auto added = scripts_.insert(
      scripts_.end(), {std::make_shared<const std::string>(text), ScriptDigestOf(text)});
  by_text_.emplace(*added->text, added);
  by_digest_.emplace(added->digest, added);
  charge_.Set(charge_.bytes() + bytes);
}

void ScriptTexts::NoteStored(std::string_view text, cluster::ShardNumber shard) {
  MutexLock lock(mu_);
  if (Script* const script = Use(by_text_, text)) script->stored_on.insert(shard);
}

std::shared_ptr<const std::string> ScriptTexts::MissingOn(cluster::ShardNumber shard,
                                                          std::string_view digest) {
  if (digest.size() != std::size_t{2} * SHA_DIGEST_LENGTH) return nullptr;
  const std::string lower = protocol::Lower(digest);
  MutexLock lock(mu_);
  const Script* const script = Use(by_digest_, lower);
  return script == nullptr || script->stored_on.contains(shard) ? nullptr : script->text;
}

void ScriptTexts::Clear() {
  MutexLock lock(mu_);
  while (!scripts_.empty()) EvictOldest();
}

}  // namespace beachdb::service
