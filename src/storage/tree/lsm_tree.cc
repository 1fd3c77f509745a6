#include "tree/lsm_tree.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/epoch.h"
#include "base/try.h"

namespace beachdb {
namespace {

std::vector<LogId> LogsOf(const MemTableRun& run) {
  if (run.log == nullptr) return run.replayed_logs;
  return {{run.log->number(), run.log->created_micros()}};
}

}  // namespace

LsmTree::LsmTree(std::unique_ptr<Manifest> manifest, TableCache& tables)
    : tables_(tables), manifest_(std::move(manifest)) {
  MutexLock lock(mu_);
  durable_ = manifest_->state();
  durable_index_.store(durable_.durable_index, std::memory_order_release);
}

LsmTree::~LsmTree() {
  if (ReadState* state = state_.exchange(nullptr)) state->ReleaseTreeRef();
}

void LsmTree::Start(std::vector<MemTableRun> recovered, MemTableRef active,
                    std::uint64_t log_number) {
  MutexLock lock(mu_);
  CHECK(active_.table == nullptr);
  sealed_.store(recovered.size(), std::memory_order_release);
  for (MemTableRun& run : recovered) waiting_.push_back(std::move(run));
  active_.table = std::move(active);
  active_.log_number = log_number;
  CHECK(PublishLocked() == nullptr);
}

ReadStateRef LsmTree::TakeCurrent() const {
  const EpochGuard guard;
  return Current()->Take();
}

Status LsmTree::GiveLog(const std::shared_ptr<LogWriter>& log) {
  const std::shared_ptr<const RequiredLogs> recorded = manifest_state().required_logs;
  if (recorded == nullptr || log->number() > recorded->newest) {
    RETURN_IF_ERROR(WriteLogRecord(log.get(), 0, 0));
  }
  MutexLock lock(mu_);
  CHECK(active_.log == nullptr && active_.table->empty() && log->number() >= active_.log_number);
  active_.log_number = log->number();
  active_.logs = {log->number()};
  active_.log = log;
  return OkStatus();
}

Status LsmTree::RecordLogs(std::uint64_t prepared, Seqno durable_seqno) {
  return WriteLogRecord(nullptr, prepared, durable_seqno);
}

bool LsmTree::HasUnrecordedLogs(Seqno durable_seqno) const {
  return LogsToRecord(nullptr, 0, durable_seqno).has_value();
}

std::optional<RequiredLogs> LsmTree::LogsToRecord(const LogWriter* next, std::uint64_t prepared,
                                                  Seqno durable_seqno) const {
  MutexLock lock(mu_);
  RequiredLogs recorded;
  if (durable_.required_logs != nullptr) recorded = *durable_.required_logs;
  std::erase_if(recorded.used,
                [oldest = durable_.log_number](const UsedLog& log) { return log.number < oldest; });
  RequiredLogs wanted = recorded;
  bool has_writer = false;
  const auto require = [&](const LogWriter* log) {
    if (log == nullptr) return;
    has_writer = true;
    wanted.newest = std::max(wanted.newest, log->number());
    if (wanted.used.empty() || wanted.used.back().number < log->number()) {
      wanted.used.push_back({log->number(), log->durable_size()});
    }
  };
  for (const MemTableRun& run : waiting_) require(run.log.get());
  require(active_.log.get());
  require(next);
  wanted.newest = std::max(wanted.newest, prepared);
  // Recovered writes may exist only in the page cache. They are flushed before any memtable gets a
  // WAL file, so the seqno can be trusted only from then on.
  if (has_writer && durable_seqno > durable_.last_seqno) {
    wanted.durable_seqno = std::max(wanted.durable_seqno, durable_seqno);
  }
  const bool has_other_clock =
      has_writer && clock_ != nullptr && clock_->record().kind != durable_.clock.kind;
  if (wanted == recorded && !has_other_clock) return std::nullopt;
  return wanted;
}

Status LsmTree::WriteLogRecord(const LogWriter* next, std::uint64_t prepared, Seqno durable_seqno) {
  MutexLock manifest_lock(manifest_mu_);
  VersionEdit edit;
  edit.required_logs = LogsToRecord(next, prepared, durable_seqno);
  if (!edit.required_logs.has_value()) return OkStatus();
  RETURN_IF_ERROR(ApplyLocked(std::move(edit)));
  MutexLock lock(mu_);
  durable_ = manifest_->state();  // The version is the same, so readers need no new state.
  return OkStatus();
}

Status LsmTree::ApplyLocked(VersionEdit edit) {
  if (clock_ != nullptr) {
    const ClockRecord clock = clock_->record();
    if (clock != manifest_->state().clock) edit.clock = clock;
  }
  return manifest_->Apply(std::move(edit));
}

void LsmTree::Switch(Seqno last_seqno, std::uint64_t applied_index, MemTableRef fresh,
                     std::uint64_t now, const char* reason) {
  ReadState* before = nullptr;
  {
    MutexLock lock(mu_);
    active_.reason = reason;
    active_.last_seqno = last_seqno;
    active_.applied_index = applied_index;
    waiting_.push_back(std::exchange(active_, {}));
    const MemTableRun& before_it = waiting_.back();
    active_.table = std::move(fresh);
    active_.began_at = now;
    active_.log_number = before_it.log_number + (before_it.log != nullptr ? 1 : 0);
    sealed_.fetch_add(1, std::memory_order_release);
    before = PublishLocked();
  }
  RetireState(before);
}

MemTableRun LsmTree::OldestWaiting() const {
  MutexLock lock(mu_);
  return waiting_.empty() ? MemTableRun{} : waiting_.front();
}

void LsmTree::NoteReplayableCheck(std::uint64_t after, std::uint64_t second) {
  MutexLock lock(mu_);
  if (checks_.empty() || (after > checks_.back().after && second > checks_.back().second))
    checks_.push_back({after, second});
  checks_.back().after = std::max(checks_.back().after, after);
}

std::uint64_t LsmTree::OldestReplayTime(Seqno visible, std::uint64_t now) const {
  MutexLock lock(mu_);
  if (!checks_.empty()) now = std::min(now, checks_.front().second);
  if (durable_.last_seqno >= visible) return now;
  return std::min(now, waiting_.empty() ? active_.began_at : waiting_.front().began_at);
}

std::uint64_t LsmTree::MemTableBytes() const {
  MutexLock lock(mu_);
  std::uint64_t bytes = active_.table->MemoryUsage();
  for (const MemTableRun& run : waiting_) bytes += run.table->MemoryUsage();
  return bytes;
}

std::vector<std::uint64_t> LsmTree::LogNumbers() const {
  MutexLock lock(mu_);
  std::set<std::uint64_t> numbers(active_.logs.begin(), active_.logs.end());
  for (const MemTableRun& run : waiting_) numbers.insert(run.logs.begin(), run.logs.end());
  return {numbers.begin(), numbers.end()};
}

Status LsmTree::InstallFlush(std::vector<FileMetadata> tables, std::vector<ValueTable> values) {
  MutexLock manifest_lock(manifest_mu_);
  VersionEdit edit;
  for (FileMetadata& table : tables) edit.added.push_back({0, std::move(table)});
  edit.added_values = std::move(values);
  {
    MutexLock lock(mu_);
    edit.flushed_logs = FlushedLogs{durable_.log_number, LogsOf(waiting_.front())};
    const MemTableRun& flushed = waiting_.front();
    const MemTableRun& next = waiting_.size() > 1 ? waiting_[1] : active_;
    edit.log_number = next.log_number;
    edit.last_seqno = std::max(durable_.last_seqno, flushed.last_seqno);
    edit.durable_index = std::max(durable_.durable_index, flushed.applied_index);
  }
  RETURN_IF_ERROR(ApplyLocked(std::move(edit)));
  MemTableRun flushed;  // Declared here so that it is destroyed after mu_ is released.
  ReadState* before_flush = nullptr;
  {
    MutexLock lock(mu_);
    durable_ = manifest_->state();
    flushed = std::move(waiting_.front());
    waiting_.pop_front();
    std::erase_if(checks_, [index = durable_.durable_index](const ReplayableCheck& check) {
      return check.after < index;
    });
    before_flush = PublishLocked();
    flushed_.fetch_add(1, std::memory_order_release);
    durable_index_.store(durable_.durable_index, std::memory_order_release);
  }
  RetireState(before_flush);
  return OkStatus();
}

Status LsmTree::InstallEdit(VersionEdit edit) {
  MutexLock manifest_lock(manifest_mu_);
  return InstallEditLocked(std::move(edit));
}

Status LsmTree::InstallValueGc(const std::vector<FileRef>& inputs, std::vector<ValueTable> output) {
  MutexLock manifest_lock(manifest_mu_);
  VersionEdit edit;
  ValueCount live;
  for (const ValueTable& table : manifest_->state().version->ValueTablesOf(inputs)) {
    edit.removed_values.push_back(table.file->number);
    live += table.live();
  }
  for (ValueTable& table : output) {
    CHECK(table.total.Covers(live));  // a dead value never becomes live again
    table.dead = table.total;
    table.dead -= live;
  }
  edit.added_values = std::move(output);
  return InstallEditLocked(std::move(edit));
}

Status LsmTree::InstallEditLocked(VersionEdit edit) {
  const VersionRef before = manifest_->state().version;
  RETURN_IF_ERROR(ApplyLocked(std::move(edit)));
  const VersionRef after = manifest_->state().version;
  // Mark the removed tables as obsolete before publishing the new ReadState. Until then, the old
  // ReadState keeps their table cache entries (TableSlot) alive. The file of an obsolete table is
  // deleted when the last reader releases its cache entry.
  MarkObsolete(*before, *after);
  ReadState* replaced = nullptr;
  {
    MutexLock lock(mu_);
    durable_ = manifest_->state();
    durable_index_.store(durable_.durable_index, std::memory_order_release);
    if (active_.table != nullptr) replaced = PublishLocked();
  }
  RetireState(replaced);
  return OkStatus();
}

void LsmTree::Follow(const ManifestState& state, const std::vector<MemTableRun>& memtables,
                     Seqno visible) {
  std::deque<MemTableRun> waiting(memtables.begin(), memtables.end());
  const VersionRef before = version();
  if (before != state.version) MarkObsolete(*before, *state.version);
  ReadState* replaced = nullptr;
  {
    MutexLock lock(mu_);
    durable_ = state;
    waiting_.swap(waiting);
    followed_seqno_ = visible;
    replaced = PublishLocked();
    durable_index_.store(durable_.durable_index, std::memory_order_release);
  }
  RetireState(replaced);
}

void LsmTree::MarkObsolete(const Version& before, const Version& after) {
  std::set<std::uint64_t> live;
  for (const FileRef& file : after.AllFiles()) live.insert(file->number);
  for (const FileRef& file : before.AllFiles()) {
    if (!live.contains(file->number)) tables_.SlotOf(file)->MarkObsolete();
  }
}

ReadState* LsmTree::PublishLocked() {
  std::vector<MemTableRef> waiting;
  for (auto it = waiting_.rbegin(); it != waiting_.rend(); ++it) waiting.push_back(it->table);
  waiting_count_.store(waiting_.size(), std::memory_order_release);
  auto ranges = followed_seqno_ != 0 ? std::make_unique<EmptyRanges>() : nullptr;
  auto* fresh = new ReadState(active_.table, std::move(waiting), durable_.version, tables_);
  fresh->followed_ranges = std::move(ranges);
  fresh->followed_seqno.store(followed_seqno_, std::memory_order_relaxed);
  return state_.exchange(fresh, std::memory_order_acq_rel);
}

void LsmTree::RetireState(ReadState* state) {
  if (state == nullptr) return;
  Retire(state, [](void* dead) { static_cast<ReadState*>(dead)->ReleaseTreeRef(); });
}

Status LsmTree::SettleManifest(const Logger& logger) {
  MutexLock lock(manifest_mu_);
  Status settled = manifest_->GoOn(logger);
  durable_index_.store(manifest_->durable_index(), std::memory_order_release);
  return settled;
}

Status LsmTree::ShrinkManifest() {
  MutexLock lock(manifest_mu_);
  return manifest_->Shrink();
}

Status LsmTree::AddFeature(std::uint32_t feature) {
  MutexLock manifest_lock(manifest_mu_);
  RETURN_IF_ERROR(manifest_->AddFeature(feature));
  MutexLock lock(mu_);
  durable_.features = manifest_->state().features;
  return OkStatus();
}

VersionRef LsmTree::version() const {
  MutexLock lock(mu_);
  return durable_.version;
}

ManifestState LsmTree::manifest_state() const {
  MutexLock lock(mu_);
  return durable_;
}

}  // namespace beachdb
