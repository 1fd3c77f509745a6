#include "replication/turns/applier.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "replication/shards/replica_pools.h"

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

// Continues `checksum` with some records, and posts the rest as another task. The replicas that
// share a pool thus take turns.
void HashRecords(const NodeContext& context, TaskThread& thread,
                 const std::shared_ptr<ChecksumScan>& scan, Checksum checksum) {
  constexpr std::uint64_t kRecordsPerTask = 1024;
  SharedState& shared = context.shared;
  Iterator& at = scan->iterator;
  std::uint64_t index = checksum.index;
  std::string record;
  for (const std::uint64_t first = checksum.keys; at.Valid(); at.Next(), ++checksum.keys) {
    if (shared.stopping || shared.comparison.index != index) return;
    if (checksum.keys - first == kRecordsPerTask)
      return thread.Post([=, &context, &thread] { HashRecords(context, thread, scan, checksum); });
    record.clear();
    for (const std::uint64_t part :
         {checksum.hash, Hash64(at.key()), Hash64(at.value()), at.expires_at_ms()})
      PutFixed64(record, part);
    // Replicas of different releases compare this hash, so its input must never change.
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

Applier::Applier(const NodeContext& context, AppliedState state)
    : context_(context), db_(context.shard.db.Current()), state_(std::move(state)) {
  PublishSeal();
  PublishState();
  ReleaseReaders();
}

void Applier::PublishState() {
  SharedState& shared = context_.shared;
  shared.sequencer.applied_term = state_.position.term;
  shared.sequencer.applied_time_ms = state_.time_ms;
  shared.sequencer.applied_index = state_.position.index;
}

void Applier::MarkSealed() const {
  context_.shard.sealed = true;
  context_.shard.serves_reads = false;
}

void Applier::PublishSeal() {
  if (!state_.seal) return;
  MarkSealed();
  context_.shared.sequencer.seal.Set(state_.seal);
  context_.shared.loop_inbox.Notify();
}

void Applier::ReleaseReaders() {
  SharedState& shared = context_.shared;
  const bool awaits_time = shared.wanted_time_ms > std::exchange(released_time_ms_, state_.time_ms);
  if (shared.barriers.NoteApplied(state_.position.index) || awaits_time)
    context_.callbacks.wake_readers();
}

void Applier::Add(std::vector<LogEntry>& entries) {
  std::move(entries.begin(), entries.end(), std::back_inserter(queue_));
}

void Applier::Restart(InstalledSnapshot snapshot) {
  queue_.clear();
  db_ = std::move(snapshot.db);
  state_ = std::move(snapshot.state);
  context_.service.metrics.changes.Add();
  PublishSeal();
  PublishState();
  ReleaseReaders();
}

bool Applier::ApplySome(const OnApplied& on_applied) {
  constexpr std::size_t kWriteBytesMax = 1u << 20;
  if (queue_.empty() || waits_for_retry_) return false;

  std::vector<LogEntry> entries;
  std::vector<Entry> contents;
  std::size_t bytes = 0;
  for (const LogEntry& entry : queue_) {
    bytes += entry.payload->size();
    if (!entries.empty() &&
        (bytes > kWriteBytesMax || contents.back().compare || contents.back().seal))
      break;
    Result<Entry> content = entry.kind == EntryKind::kData ? DecodeEntry(*entry.payload) : Entry();
    if (!content.ok()) {
      context_.Fail(content.error().WithContext(fmt::format("entry {}: ", entry.index)));
      return false;
    }
    entries.push_back(entry);
    contents.push_back(*std::move(content));
  }

  if (contents.back().seal) MarkSealed();
  const Status applied = ApplyEntries(*db_, entries, state_);
  if (std::exchange(has_failed_, !applied.ok()) || has_failed_)
    context_.shared.sequencer.apply_error.Set(applied);
  if (!applied.ok()) {
    const Code code = applied.error().code();
    if (code != Code::kNoSpace && code != Code::kBusy) context_.Fail(applied.error());
    waits_for_retry_ = true;
    return false;
  }
  queue_.erase(queue_.begin(), queue_.begin() + std::ssize(entries));
  if (const auto& range = contents.back().compare) {
    context_.shared.sequencer.applied_time_ms = state_.time_ms;
    checksums_.Begin(db_, state_.position.index, *range);
  }
  PublishState();
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (!contents[i].batch.empty()) {
      context_.shared.sequencer.written_index = entries[i].index;
      context_.service.metrics.changes.Add();
    }
    if (context_.callbacks.on_applied) context_.callbacks.on_applied(entries[i]);
    on_applied(entries[i], contents[i]);
  }
  PublishSeal();
  ReleaseReaders();
  return true;
}

ReplicaChecksums::ReplicaChecksums(const NodeContext& context)
    : context_(context),
      thread_(context.network, context.pools != nullptr ? &context.pools->passes : nullptr) {}

void ReplicaChecksums::Begin(const std::shared_ptr<Db>& db, std::uint64_t index,
                             Entry::Range range) {
  context_.shared.comparison.index = index;
  thread_.Post([this, index, scan = std::make_shared<ChecksumScan>(db, range)] {
    scan->iterator.SeekToFirst();
    HashRecords(context_, thread_, scan, {.index = index});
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
