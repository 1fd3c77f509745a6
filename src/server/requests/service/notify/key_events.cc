#include "service/notify/key_events.h"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/search/index_updates.h"
#include "service/sharded/ownership.h"
#include "service/write/proposal.h"

namespace beachdb::service {
namespace {

// The order is the one in which Redis prints the letters.
constexpr std::pair<char, EventClass> kEventLetters[] = {
    {'g', kGenericEvent},     {'$', kStringEvent},     {'l', kListEvent},
    {'s', kSetEvent},         {'h', kHashEvent},       {'z', kSortedSetEvent},
    {'x', kExpiredEvent},     {'e', kEvictedEvent},    {'t', kStreamEvent},
    {'d', kModuleEvent},      {'n', kNewKeyEvent},     {'o', kOverwrittenEvent},
    {'c', kTypeChangedEvent}, {'K', kKeyspaceChannel}, {'E', kKeyeventChannel},
    {'m', kMissEvent}};
// The classes that the letter A stands for.
constexpr std::uint64_t kUsualEvents = kMissEvent - kGenericEvent;

// A read outside the sequencer has no commit, so its event goes to this server's subscribers at
// once.
Status PublishOn(Call& call, std::string_view channel, std::string_view text) {
  if (call.in_turn()) return call.Write({Change::What::kPublish, channel, text});
  std::shared_ptr<Broadcast> broadcast;
  AddDeliveries(call.service, channel, text, /*is_sharded=*/false, broadcast);
  if (broadcast != nullptr) call.service.host.Deliver(broadcast);
  return OkStatus();
}

std::string ByKey(std::string_view key) {
  return std::string(kExpiryByKeyPrefix)
      .append(key.substr(0, kMaxKeySize - kExpiryByKeyPrefix.size()));
}

std::string ByTime(std::uint64_t ms, std::string_view key) {
  std::string index_key = ExpiryIndexKey(ms);
  types::AppendBigEndian(index_key, Hash64(key));
  return index_key;
}

// Returns the expiry time that the index has for `key`, or 0.
Result<std::uint64_t> IndexedExpiry(Call& call, std::string_view key) {
  std::string time;
  ASSIGN_OR_RETURN(const bool found, call.records().Get(ByKey(key), time));
  return found && time.size() == sizeof(std::uint64_t) ? types::ReadBigEndian(time) : 0;
}

Status AnnounceExpiry(Call& call, std::string_view key, std::uint64_t expired_at_ms) {
  call.service.expired_keys.Note(key, expired_at_ms);
  return call.Notify(kExpiredEvent, "expired", key);
}

// Returns the expiry time of a key that has expired since the indexing pass began, and that neither
// the pass nor a write has reached. Returns 0 for any other key.
Result<std::uint64_t> UnindexedExpiry(Call& call, std::string_view key) {
  const std::uint64_t began_ms = call.shard().indexing_pass.began_ms();
  if (began_ms == 0 || call.writes().Find(key) != nullptr) return 0;
  KeyLookup stored{key};
  RETURN_IF_ERROR(
      call.Spend(kEntryWork + call.db()->LookupKeys({&stored, 1}, {}, UINT64_MAX, began_ms)));
  RETURN_IF_ERROR(stored.status);
  if (!stored.value || stored.expires_at_ms == 0 || !call.HasExpired(stored.expires_at_ms))
    return 0;
  ASSIGN_OR_RETURN(const std::uint64_t indexed, IndexedExpiry(call, key));
  return indexed == 0 ? stored.expires_at_ms : 0;
}

// Makes the index say that `key` expires at `expires_at_ms`, or never if that is 0.
Status Reindex(Call& call, std::string_view key, std::uint64_t expires_at_ms) {
  if (key.size() > kMaxKeySize - kExpiryByKeyPrefix.size()) return OkStatus();
  types::Records& records = call.records();
  if (call.shard().has_expiry_index == 0) {
    if (expires_at_ms == 0) return OkStatus();
    call.SetFlag(call.shard().has_expiry_index, 1);
    RETURN_IF_ERROR(records.Put({kExpiryIndexStateKey, ""}));
  }
  ASSIGN_OR_RETURN(const std::uint64_t indexed, IndexedExpiry(call, key));
  if (indexed == expires_at_ms) return OkStatus();
  if (indexed != 0) {
    RETURN_IF_ERROR(records.Delete(ByTime(indexed, key)));
    if (call.HasExpired(indexed)) RETURN_IF_ERROR(AnnounceExpiry(call, key, indexed));
  }
  if (expires_at_ms == 0) return records.Delete(ByKey(key));
  std::string time;
  types::AppendBigEndian(time, expires_at_ms);
  RETURN_IF_ERROR(records.Put({ByKey(key), time}));
  return call.Write({Change::What::kPut, ByTime(expires_at_ms, key), key});
}

}  // namespace

std::optional<std::uint64_t> ParseEventClasses(std::string_view letters) {
  std::uint64_t classes = 0;
  for (const char given : letters) {
    std::uint64_t named = given == 'A' ? kUsualEvents : 0;
    for (const auto& [letter, event_class] : kEventLetters) {
      if (letter == given) named = event_class;
    }
    if (named == 0) return std::nullopt;
    classes |= named;
  }
  return classes;
}

std::string FormatEventClasses(std::uint64_t classes) {
  std::string letters;
  if ((classes & kUsualEvents) == kUsualEvents) {
    letters = "A";
    classes -= kUsualEvents;
  }
  for (const auto& [letter, event_class] : kEventLetters) {
    if ((classes & event_class) != 0) letters += letter;
  }
  return letters;
}

std::optional<EventChannel> ParseEventChannel(std::string_view channel) {
  constexpr std::string_view kByKey = "__keyspace@", kByEvent = "__keyevent@", kSeparator = "__:";
  const bool is_by_key = channel.starts_with(kByKey);
  if (!is_by_key && !channel.starts_with(kByEvent)) return std::nullopt;
  channel.remove_prefix(kByKey.size());
  const std::size_t end = channel.find(kSeparator);
  const std::int64_t database = protocol::ParseInteger(channel.substr(0, end)).value_or(-1);
  if (end == std::string_view::npos || database < 0 || database >= kDatabases) return std::nullopt;
  channel.remove_prefix(end + kSeparator.size());
  return EventChannel{static_cast<int>(database),
                      is_by_key ? std::optional(channel) : std::nullopt};
}

Status PublishKeyEvent(Call& call, std::string_view event, std::string_view key) {
  if (!call.shard().Owns(key)) return OkStatus();
  const std::uint64_t classes = call.shard().keyspace_events;
  const int database = DatabaseOf(key);
  if ((classes & kKeyspaceChannel) != 0) {
    RETURN_IF_ERROR(
        PublishOn(call, fmt::format("__keyspace@{}__:{}", database, ClientKey(key)), event));
  }
  if ((classes & kKeyeventChannel) == 0) return OkStatus();
  return PublishOn(call, fmt::format("__keyevent@{}__:{}", database, event), ClientKey(key));
}

Status NoteKeyChange(Call& call, const Change& change) {
  if (change.what > Change::What::kDeleteRange || !IsClientKey(change.key)) return OkStatus();
  if (IsForeign(call.shard(), change)) return OkStatus();  // See PurgeExpiryIndex.
  const std::uint64_t classes = call.shard().keyspace_events;
  const bool has_index = call.shard().has_expiry_index != 0;
  if (change.what == Change::What::kDeleteRange) {
    return has_index ? call.records().DeleteRange(ByKey(change.key), ByKey(change.value))
                     : OkStatus();
  }
  // The lookup comes first, because it deletes a hash whose fields have all expired.
  bool is_new = false;
  if (change.what == Change::What::kPut && (classes & kNewKeyEvent) != 0) {
    ASSIGN_OR_RETURN(const Found before, call.InspectKey(change.key));
    is_new = !before;
  }
  ASSIGN_OR_RETURN(const std::uint64_t expired_at_ms, UnindexedExpiry(call, change.key));
  if (expired_at_ms != 0) RETURN_IF_ERROR(AnnounceExpiry(call, change.key, expired_at_ms));
  if (has_index || WantsExpiryEvents(classes))
    RETURN_IF_ERROR(Reindex(call, change.key, change.expires_at_ms));
  return is_new ? PublishKeyEvent(call, "new", change.key) : OkStatus();
}

std::string ExpiryIndexKey(std::uint64_t ms) {
  return types::KeyWithId(types::kExpiryByTimePrefix, ms);
}

Status AddToExpiryIndex(Call& call, std::string_view key) {
  if (!WantsExpiryEvents(call.shard().keyspace_events) || !call.shard().Owns(key))
    return OkStatus();
  ASSIGN_OR_RETURN(const Found value, call.InspectKey(key));
  ASSIGN_OR_RETURN(const std::uint64_t expires_at_ms,
                   value ? value->expires_at_ms : UnindexedExpiry(call, key));
  return expires_at_ms != 0 ? Reindex(call, key, expires_at_ms) : OkStatus();
}

Status ExpireIndexedKeys(Call& call, std::uint64_t from_ms, std::uint64_t count) {
  // A key in a search index may have many records. The next round continues.
  const std::uint64_t work_end = call.work() + 4 * kSliceWork;
  return call.records().Scan(
      ExpiryIndexKey(from_ms), ExpiryIndexKey(static_cast<std::uint64_t>(call.now_ms()) + 1),
      ScanOrder::kForward, [&](const types::Record& due) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::uint64_t indexed, IndexedExpiry(call, due.value));
        // A key can be alive if it was written while the server was not running.
        ASSIGN_OR_RETURN(const Found alive, call.InspectKey(due.value));
        if (alive || due.key != ByTime(indexed, due.value) || !IsClientKey(due.value) ||
            !call.shard().Owns(due.value)) {
          if (due.key == ByTime(indexed, due.value)) RETURN_IF_ERROR(call.Delete(ByKey(due.value)));
          RETURN_IF_ERROR(call.Delete(due.key));
        } else {
          // NoteKeyChange removes the key from the index, and publishes the event.
          RETURN_IF_ERROR(
              call.Write({.what = Change::What::kDelete, .key = due.value, .is_cleanup = true}));
          RETURN_IF_ERROR(UpdateIndexesOf(call, due.value));
        }
        return --count > 0 && call.work() < work_end;
      });
}

Status PurgeExpiryIndex(Call& call, KeyRange range) {
  range.NarrowTo(KeyRange::OfPrefix(kExpiryByKeyPrefix));
  return call.records().Scan(
      range.from, range.to, ScanOrder::kForward, [&](const types::Record& by_key) -> Result<bool> {
        const std::string_view key = by_key.key.substr(kExpiryByKeyPrefix.size());
        if (!call.shard().Owns(key)) RETURN_IF_ERROR(Reindex(call, key, 0));
        return true;
      });
}

Status FinishExpiryIndex(Call& call) {
  if (!WantsExpiryEvents(call.shard().keyspace_events)) return OkStatus();
  call.SetFlag(call.shard().has_expiry_index, 1);
  return call.records().Put({kExpiryIndexStateKey, "1"});
}

Status DropExpiryIndex(Call& call) {
  if (WantsExpiryEvents(call.shard().keyspace_events)) return OkStatus();
  call.SetFlag(call.shard().has_expiry_index, 0);
  RETURN_IF_ERROR(call.Delete(kExpiryIndexStateKey));
  return call.records().DeleteRange(types::kExpiryByTimePrefix, types::kExpiryIndexEnd);
}

Status LoadKeyEventState(Shard& shard) {
  const std::shared_ptr<Db> db = shard.db.Current();
  Iterator state = db->NewIterator(ScanOptions{.fill_cache = false, .prefix = kEventStatePrefix});
  bool has_index = false;
  for (state.SeekToFirst(); state.Valid(); state.Next())
    has_index = has_index || state.key() == kExpiryIndexStateKey;
  shard.has_expiry_index = has_index ? 1 : 0;
  return state.status();
}

}  // namespace beachdb::service
