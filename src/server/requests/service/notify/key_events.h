// Keyspace notifications. Commands report their events with Call::Notify, and the events are
// published like any other message when the turn commits.
//
// The engine does not announce that a key expires. So while expiry events are on, the sequencer
// keeps an index of expiry times, and the sweeper (daemon/sweeper.h) deletes the keys that are due:
//
//   Key, after \xff\xff       Value
//   x time hash-of-key        the stored key
//   y key                     the time; an x record without a matching y record is outdated
//   ni                        "1" once the index has all keys, and empty before that
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/command_spec.h"
#include "types/expiry_index.h"

namespace beachdb::service {

struct Change;
struct KeyRange;
struct Shard;

// The comments give the letters that select the classes in the option.
enum EventClass : std::uint16_t {
  kKeyspaceChannel = 1,       // K
  kKeyeventChannel = 2,       // E
  kGenericEvent = 4,          // g
  kStringEvent = 8,           // $
  kListEvent = 16,            // l
  kSetEvent = 32,             // s
  kHashEvent = 64,            // h
  kSortedSetEvent = 128,      // z
  kExpiredEvent = 256,        // x
  kEvictedEvent = 512,        // e
  kStreamEvent = 1024,        // t
  kModuleEvent = 2048,        // d; JSON documents have this class.
  kMissEvent = 4096,          // m
  kNewKeyEvent = 8192,        // n
  kOverwrittenEvent = 16384,  // o
  kTypeChangedEvent = 32768,  // c
};

inline constexpr std::uint64_t kOverwriteEvents = kOverwrittenEvent | kTypeChangedEvent;

inline constexpr std::string_view kEventsOption = "notify-keyspace-events";
// Convert between a combination of classes and its letters.
std::optional<std::uint64_t> ParseEventClasses(std::string_view letters);
std::string FormatEventClasses(std::uint64_t classes);
inline bool WantsExpiryEvents(std::uint64_t classes) {
  return (classes & kExpiredEvent) != 0 && (classes & (kKeyspaceChannel | kKeyeventChannel)) != 0;
}

struct EventChannel {
  int database = 0;
  std::optional<std::string_view> key;  // is empty if the messages name the keys
};
// Returns nullopt unless `channel` carries keyspace notifications.
std::optional<EventChannel> ParseEventChannel(std::string_view channel);

// Publishes an event of the stored key `key`, unless it is foreign. Use Call::Notify, which first
// checks the class.
Status PublishKeyEvent(Call& call, std::string_view event, std::string_view key);
// Call::Write calls this before it adds `change`, if any events are on. It updates the index, and
// publishes the events "new" and "expired" where the change reveals them.
Status NoteKeyChange(Call& call, const Change& change);

inline constexpr std::string_view kEventStatePrefix = "\xff\xffn";
using types::kExpiryByKeyPrefix;
using types::kExpiryIndexStateKey;
// Returns the first key of the index whose time is at least `ms`.
std::string ExpiryIndexKey(std::uint64_t ms);

// Adds the stored key to the index if it has a TTL, or has expired since the indexing pass began.
Status AddToExpiryIndex(Call& call, std::string_view key);
// Deletes up to `count` keys that have expired at `from_ms` or later, and publishes their events.
Status ExpireIndexedKeys(Call& call, std::uint64_t from_ms, std::uint64_t count);
// Removes the foreign keys from the index whose y records lie in `range`.
Status PurgeExpiryIndex(Call& call, KeyRange range);
// Marks the index as complete if expiry events are on, and deletes it if they are off.
Status FinishExpiryIndex(Call& call);
Status DropExpiryIndex(Call& call);

// Reads the state of the index from the database into `shard`.
Status LoadKeyEventState(Shard& shard);

}  // namespace beachdb::service
