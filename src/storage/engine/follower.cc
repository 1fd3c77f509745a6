// Implements the incremental refresh of a read-only engine. It reads in this order:
//   1. If the directory has changed, read the new manifest edits, and list the WAL files.
//   2. Read the new records of each WAL file, newest file first.
//   3. Read the new manifest edits, after checking that the manifest is still the live one.
//   4. Sync the new records (followed_sync.h), and open the new tables.
//   5. Apply the records of the WAL files that are not obsolete, and publish the result.
//
// The result contains every write that was acknowledged before the call. Such a write was in a
// table, or in a WAL file that step 1 knows. If that file was deleted or recycled before step 2 had
// read it, the writer had updated the manifest first, so step 3 finds the write in a table.
//
// The result is also a prefix of the commit order. If step 2 finds a record in a WAL file, all
// older files are complete by the time that it reads them. Step 5 verifies that no seqno is
// missing.
#include "engine/follower.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/try.h"
#include "engine/followed_sync.h"
#include "format/file_names.h"
#include "tree/sizes.h"

namespace beachdb {

Status Follower::Start() {
  MutexLock lock(mu_);
  return Load(tree_.manifest_state());
}

Status Follower::Advance() {
  MutexLock lock(mu_);
  if (!std::exchange(must_load_, true)) {
    const Result<bool> caught_up = CatchUp();
    must_load_ = caught_up.ok() && !*caught_up;
    RETURN_IF_ERROR(caught_up);
  }
  return must_load_ ? Reload() : OkStatus();
}

Result<bool> Follower::CatchUp() {
  ASSIGN_OR_RETURN(const bool changed, directory_.MayHaveChanged());
  if (changed) {
    ASSIGN_OR_RETURN(const bool followed, PollManifest(changed));
    if (!followed) return false;
    RETURN_IF_ERROR(ListLogTails());
    directory_.NoteListed();
  }
  for (auto log = logs_.rbegin(); log != logs_.rend(); ++log) RETURN_IF_ERROR(log->second.Poll());
  ASSIGN_OR_RETURN(const bool changed_since, directory_.MayHaveChanged());
  ASSIGN_OR_RETURN(const bool followed, PollManifest(changed_since));
  if (!followed) return false;
  return ApplyCollected();
}

Result<bool> Follower::PollManifest(bool directory_changed) {
  if (directory_changed) {
    ASSIGN_OR_RETURN(const bool live, manifest_->IsLive());
    if (!live) return false;
  }
  return manifest_->Poll();
}

Status Follower::ListLogTails() {
  const std::uint64_t lowest = std::max(position_.log, manifest_->state().log_number);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(context_.directory));
  std::set<std::uint64_t> listed;
  for (const std::string& name : names) {
    const auto parsed = ParseFileName(name);
    if (!parsed || parsed->type != FileType::kLog || parsed->number < lowest) continue;
    const std::uint64_t number = parsed->number;
    listed.insert(number);
    // A file without records is opened again. The writer may have removed it, and then have used
    // its number again after a restart that found no space for a new manifest.
    const auto known = logs_.find(number);
    if (known != logs_.end() && known->second.offset() > kLogDataStart) continue;
    logs_.erase(number);
    const std::string path = JoinPath(context_.directory, name);
    auto file = context_.fs.Open(path, OpenMode::kRead);
    if (file.ok()) {
      logs_.try_emplace(number, std::move(*file), FileIdentity{context_.database, number},
                        number == position_.log ? position_.offset : kLogDataStart);
      continue;
    }
    // The writer removes a WAL file only if it is obsolete or was never used.
    ASSIGN_OR_RETURN(const bool exists, files_.Exists(path));
    if (exists) return file.error();
  }
  std::erase_if(logs_, [&](const auto& log) { return !listed.contains(log.first); });
  return OkStatus();
}

Follower::Position Follower::PositionAfter(const ManifestState& state) const {
  Position position = state.log_number > position_.log ? Position{state.log_number} : position_;
  position.seqno = std::max(position.seqno, state.last_seqno);
  position.applied_index = std::max(position.applied_index, state.durable_index);
  return position;
}

Result<bool> Follower::ApplyCollected() {
  const ManifestState& state = manifest_->state();
  logs_.erase(logs_.begin(), logs_.lower_bound(state.log_number));
  const Position start = PositionAfter(state);
  Collected collected;
  Seqno next = start.seqno + 1;
  for (const auto& [number, log] : logs_) {
    if (log.has_hole()) return false;
    if (log.empty()) continue;
    RETURN_IF_ERROR(log.Parse(collected[number]));
    for (const LogRecord& record : collected[number]) {
      if (record.first_seqno != next) return false;
      next = record.next_seqno();
    }
  }
  if (!collected.empty()) SyncFollowedLogs(context_, state, collected.rbegin()->first, next - 1);
  const bool edited = state.version != tree_.version();
  if (edited) {
    RETURN_IF_ERROR(HoldTables(*state.version));
    const bool all_obsolete = state.log_number > position_.log;
    std::erase_if(memtables_, [&](const MemTableRun& run) {
      return all_obsolete || run.last_seqno <= state.last_seqno;
    });
  }

  position_ = start;
  const std::size_t memtables = memtables_.size();
  for (const auto& [number, records] : collected) {
    for (const LogRecord& record : records) Apply(number, record);
  }
  const bool needs_new_state = edited || memtables_.size() != memtables;
  if (!needs_new_state) UpdateEmptyRanges(collected);
  for (const auto& [number, records] : collected) {
    LogTail& log = logs_.at(number);
    log.Consume();
    position_.log = number;
    position_.offset = log.offset();
  }
  logs_.erase(logs_.begin(), logs_.lower_bound(position_.log));
  if (needs_new_state) {
    Install(state);
  } else if (!collected.empty()) {
    tree_.Current()->followed_seqno.store(position_.seqno, std::memory_order_release);
    PublishPosition();
  }
  return true;
}

void Follower::Apply(std::uint64_t log, const LogRecord& record) {
  position_.applied_index = std::max(position_.applied_index, record.applied_index);
  if (record.count == 0) return;
  if (memtables_.empty() || memtables_.back().log_number != log) {
    memtables_.push_back(
        {.table = NewMemTable(context_, MemTableBytes(context_.options)), .log_number = log});
  }
  MemTableRun& run = memtables_.back();
  const std::size_t memory = run.table->MemoryUsage();
  run.table->Apply(record.batch, record.first_seqno);
  const std::size_t grown = run.table->MemoryUsage() - memory;
  if (grown > 0) context_.blocks.Charge(static_cast<std::int64_t>(grown));
  run.last_seqno = position_.seqno = record.next_seqno() - 1;
}

void Follower::UpdateEmptyRanges(const Collected& applied) {
  const ReadState& state = *tree_.Current();
  EmptyRanges* const ranges = state.followed_ranges.get();
  if (ranges == nullptr || !ranges->any()) return;
  for (const auto& [number, records] : applied) {
    for (const LogRecord& record : records) ranges->Fill(record.batch);
  }
  // The newest memtable has every write since the state began, so no report is too old. The tables
  // of a state never change, so the range can be skipped even if nothing more is written.
  const MemTable& newest = state.waiting.empty() ? *state.active : *state.waiting.front();
  ranges->Adopt(newest, /*sealed=*/0, position_.seqno, position_.seqno, context_.snapshots);
}

void Follower::Install(const ManifestState& state) {
  ReleaseUninstalled(*state.version);
  tree_.Follow(state, memtables_, position_.seqno);
  PublishPosition();
}

void Follower::PublishPosition() {
  context_.snapshots.Publish(position_.seqno);
  applied_index_.store(position_.applied_index, std::memory_order_release);
}

void Follower::ReleaseUninstalled(const Version& version) {
  if (uninstalled_.empty()) return;
  std::set<std::uint64_t> unused(uninstalled_.begin(), uninstalled_.end());
  for (const FileRef& file : version.AllFiles()) unused.erase(file->number);
  for (const std::uint64_t number : unused) {
    files_.ReleaseTable(JoinPath(context_.directory, TableName(number)));
  }
  uninstalled_.clear();
}

}  // namespace beachdb
