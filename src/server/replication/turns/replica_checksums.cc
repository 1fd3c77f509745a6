#include "replication/turns/replica_checksums.h"

#include <algorithm>
#include <vector>

#include "base/coding.h"
#include "base/hash.h"

namespace beachdb::cluster {
namespace {

struct ChecksumScan {
  ChecksumScan(std::shared_ptr<Db> scanned_db, Entry::Range range)
      : db(std::move(scanned_db)),
        from(range.from),
        to(range.to),
        iterator(db->NewIterator(ScanOptions{.fill_cache = false, .lower = from, .upper = to})) {}

  const std::shared_ptr<Db> db;
  const std::string from;
  const std::string to;
  Iterator iterator;
};

void HashRecords(const NodeContext& context, std::uint64_t index, Iterator& at) {
  SharedState& shared = context.shared;
  Checksum checksum{.index = index};
  std::string record;
  for (at.SeekToFirst(); at.Valid(); at.Next(), ++checksum.keys) {
    if (shared.stopping || shared.comparison.index != index) return;
    record.clear();
    for (const std::uint64_t part :
         {checksum.hash, Hash64(at.key()), Hash64(at.value()), at.expires_at_ms()})
      PutFixed64(record, part);
    // Add nothing for other records, so that older releases compute the same hash for them.
    if (at.marked()) record.push_back('m');
    checksum.hash = Hash64(record);
  }
  if (const Status read = at.status(); !read.ok()) {
    context.logger.Log(LogLevel::kError, "cannot compare the data: " + read.ToString());
    if (read.error().code() != Code::kCorruption) {
      shared.comparison.index.compare_exchange_strong(index, 0);
      return;
    }
    context.shard.health.NoteRead(read);
    // A damaged replica differs from the others, so it gets a hash of its own.
    checksum.hash ^= context.id;
  }
  shared.comparison.checksum.Set(checksum);
}

}  // namespace

void ReplicaChecksums::Begin(const std::shared_ptr<Db>& db, std::uint64_t index,
                             Entry::Range range) {
  context_.shared.comparison.index = index;
  thread_.Post([this, index, scan = std::make_shared<ChecksumScan>(db, range)] {
    HashRecords(context_, index, scan->iterator);
  });
}

std::pair<std::string, std::string> RangeOfDay(const Db& db, std::uint64_t day) {
  constexpr std::size_t kParts = 7;
  std::vector<std::string> bounds;
  for (TableStats& table : db.GetStats().tables) bounds.push_back(std::move(table.smallest_key));
  std::sort(bounds.begin(), bounds.end());
  bounds.erase(std::unique(bounds.begin(), bounds.end()), bounds.end());
  if (bounds.size() < kParts) return {};
  const auto bound = [&](std::size_t part) {
    return part % kParts == 0 ? "" : bounds[part * bounds.size() / kParts];
  };
  return {bound(day % kParts), bound(day % kParts + 1)};
}

}  // namespace beachdb::cluster
