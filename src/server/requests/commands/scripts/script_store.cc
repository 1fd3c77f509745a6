#include "commands/scripts/script_store.h"

#include <array>
#include <cstdint>
#include <string>

#include "base/try.h"
#include "commands/scripts/script_runtime.h"
#include "protocol/words.h"

namespace beachdb::service {
namespace {

using scripts::Digest;

constexpr std::string_view kScriptsBegin = "\xff\xffs", kScriptsEnd = "\xff\xfft";
constexpr std::string_view kNextSlotKey = "\xff\xffsn", kSlotPrefix = "\xff\xffsq";
constexpr char kKindRecord = 'k', kTextRecord = 't';

// The key of one of a script's records. EVALSHA builds one for each call, so it does not allocate.
class ScriptKey {
 public:
  ScriptKey(char record, const Digest& digest) {
    bytes_[kScriptsBegin.copy(bytes_.data(), kScriptsBegin.size())] = record;
    digest.view().copy(&bytes_[kScriptsBegin.size() + 1], sizeof(Digest));
  }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, kScriptsBegin.size() + 1 + sizeof(Digest)> bytes_ = {};
};

Result<std::optional<StoredBy>> FindStoredBy(Call& call, const Digest& digest) {
  const ScriptKey key(kKindRecord, digest);
  ASSIGN_OR_RETURN(const Found kind, call.Find(key.view()));
  if (!kind) return std::optional<StoredBy>();
  return std::optional(kind->bytes == "E" ? StoredBy::kEval : StoredBy::kLoad);
}

RecentScripts& RecentScriptsOf(Call& call) { return ScriptRuntime::Of(call.shard()).recent(); }

// Evicts the script of a slot and returns true, unless that script was recently used.
Result<bool> FreeSlot(Call& call, std::string_view slot_key) {
  ASSIGN_OR_RETURN(const Found held, call.Find(slot_key));
  const std::optional<Digest> digest = held ? Digest::Parse(held->bytes) : std::nullopt;
  if (!digest) return true;
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, *digest));
  if (by != StoredBy::kEval) return true;
  if (RecentScriptsOf(call).Contains(*digest)) return false;
  RETURN_IF_ERROR(call.Delete(ScriptKey(kKindRecord, *digest).view()));
  RETURN_IF_ERROR(call.Delete(ScriptKey(kTextRecord, *digest).view()));
  call.service.metrics.info.Add(InfoCounters::Name::kEvictedScripts);
  return true;
}

// Gives the next slot of the ring that can be freed to `digest`.
Status TakeSlot(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const Found next, call.Find(kNextSlotKey));
  std::int64_t slot = next ? protocol::ParseInteger(next->bytes).value_or(0) % kEvalScriptsMax : 0;
  for (;;) {
    const std::string slot_key = std::string(kSlotPrefix) + std::to_string(slot);
    slot = (slot + 1) % kEvalScriptsMax;
    ASSIGN_OR_RETURN(const bool is_free, FreeSlot(call, slot_key));
    if (!is_free) continue;
    RETURN_IF_ERROR(call.Put(slot_key, {digest.view()}));
    return call.Put(kNextSlotKey, {std::to_string(slot)});
  }
}

}  // namespace

Result<bool> IsScriptStored(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, digest));
  return by.has_value();
}

Result<bool> UseScript(Call& call, const Digest& digest) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> by, FindStoredBy(call, digest));
  if (by == StoredBy::kEval) RecentScriptsOf(call).NoteUse(digest);
  return by.has_value();
}

Result<std::optional<std::string_view>> ReadScript(Call& call, const Digest& digest) {
  const ScriptKey key(kTextRecord, digest);
  ASSIGN_OR_RETURN(const Found text, call.Find(key.view()));
  return text ? std::optional(text->bytes) : std::nullopt;
}

Status StoreScript(Call& call, const Digest& digest, std::string_view text, StoredBy by) {
  ASSIGN_OR_RETURN(const std::optional<StoredBy> before, FindStoredBy(call, digest));
  if (before == StoredBy::kLoad) return OkStatus();
  if (by == StoredBy::kEval) {
    if (!before) RETURN_IF_ERROR(TakeSlot(call, digest));
    RecentScriptsOf(call).NoteUse(digest);
    if (before) return OkStatus();
  }
  // Write does not apply max-value-size, which is a limit for the values of clients.
  if (!before)
    RETURN_IF_ERROR(call.Write({Change::What::kPut, ScriptKey(kTextRecord, digest).view(), text}));
  const char kind = static_cast<char>(by);
  return call.Put(ScriptKey(kKindRecord, digest).view(), {{&kind, 1}});
}

Status DeleteAllScripts(Call& call) {
  return call.Write({Change::What::kDeleteRange, kScriptsBegin, kScriptsEnd});
}

}  // namespace beachdb::service
