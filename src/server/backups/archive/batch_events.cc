#include "archive/batch_events.h"

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/try.h"
#include "kv/batch_format.h"
#include "server_base/cleanup_note.h"

namespace beachdb::archive {
namespace {

constexpr std::size_t kLogicalDatabases = 16;
constexpr std::string_view kServerKeysPrefix = "\xff\xff";
constexpr std::string_view kLogicalDatabasePrefix =
    "\xff\xff"
    "d";

// Returns the byte that follows the prefix of the logical databases, if the key has one.
std::optional<std::size_t> DatabaseByteOf(std::string_view key) {
  if (!key.starts_with(kLogicalDatabasePrefix) || key.size() == kLogicalDatabasePrefix.size())
    return std::nullopt;
  return static_cast<unsigned char>(key[kLogicalDatabasePrefix.size()]);
}

// Returns the logical database whose keys a range deletes, or nullopt for the server's own records.
// The empty key of database 0 has a range of its own, which only accompanies another range.
std::optional<std::size_t> DatabaseOfRange(std::string_view begin) {
  if (!begin.starts_with(kServerKeysPrefix)) return 0;
  const std::optional<std::size_t> database = DatabaseByteOf(begin);
  if (!database || *database == 0 || *database >= kLogicalDatabases) return std::nullopt;
  return database;
}

bool IsWholeDatabase(std::size_t database, std::string_view begin, std::string_view end) {
  if (database == 0) return begin == std::string_view("\0", 1) && end >= kServerKeysPrefix;
  return begin.size() == kLogicalDatabasePrefix.size() + 1 && DatabaseByteOf(end) != database;
}

bool IsOwnClientKey(std::string_view key, const std::optional<ChildShard>& child) {
  std::size_t database = 0;
  if (key.starts_with(kServerKeysPrefix)) {
    database = DatabaseByteOf(key).value_or(kLogicalDatabases);
    if (database >= kLogicalDatabases) return false;
    key.remove_prefix(kLogicalDatabasePrefix.size() + 1);
  }
  return !child || cluster::SlotsOf(child->number)
                       .Contains(child->layout.SlotOf(static_cast<int>(database), key));
}

}  // namespace

Result<std::vector<LogEvent>> EventsOfBatch(std::string_view batch,
                                            const std::optional<ChildShard>& child) {
  RETURN_IF_ERROR(ValidateBatch(batch));
  std::bitset<kLogicalDatabases> flushed;
  std::bitset<kLogicalDatabases> owned;
  for (std::size_t database = 0; database < kLogicalDatabases; ++database) {
    const auto number = static_cast<int>(database);
    owned[database] = !child || child->layout.IsHashed(number) ||
                      cluster::SlotsOf(child->number).Contains(cluster::HomeSlot(number));
  }
  bool deletes_range = false;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind != Kind::kDeleteRange) continue;
    const std::optional<std::size_t> database = DatabaseOfRange(op.key);
    if (!database) continue;
    if (IsWholeDatabase(*database, op.key, op.value)) {
      flushed.set(*database);
    } else if (owned[*database]) {
      deletes_range = true;
    }
  }
  std::vector<LogEvent> events;
  if (flushed.all() && owned.any()) {
    events.push_back({.kind = LogEventKind::kFlushAll});
  } else if (flushed.any()) {
    for (std::uint32_t database = 0; database < kLogicalDatabases; ++database) {
      if (flushed[database] && owned[database])
        events.push_back({.kind = LogEventKind::kFlushDb, .database = database});
    }
  }
  if (deletes_range) events.push_back({.kind = LogEventKind::kRangeDelete});
  return events;
}

std::uint64_t DeletedKeysOfBatch(std::string_view batch, const std::optional<ChildShard>& child) {
  std::uint64_t deleted = 0;
  std::uint64_t cleaned = 0;
  // An expired hash is deleted twice in a row.
  std::string_view previous;
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (op.kind != Kind::kDelete) continue;
    cleaned += CountOfCleanupNote(op.key);
    if (op.key == previous || !IsOwnClientKey(op.key, child)) continue;
    previous = op.key;
    ++deleted;
  }
  return deleted - std::min(deleted, cleaned);
}

}  // namespace beachdb::archive
