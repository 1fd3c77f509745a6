#include "tests/engine/metamorphic/runner.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/db.h"
#include "tests/engine/metamorphic/comparison.h"
#include "tests/engine/metamorphic/follower.h"
#include "tests/engine/metamorphic/outside_tables.h"
#include "tests/engine/metamorphic/place.h"
#include "tests/engine/metamorphic/reads.h"
#include "tests/engine/model/model.h"

namespace beachdb::metamorphic {
namespace {

constexpr std::uint64_t kEndOfTime = 1'000'000'000;  // in seconds; later than every expiry time

class Runner {
 public:
  Runner(const History& history, const Config& config, Place& place, Sabotage* sabotage)
      : history_(history), config_(config), place_(place), sabotage_(sabotage) {}
  ~Runner() { DropHandles(); }
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  RunOutcome Run() {
    if (sabotage_ != nullptr) sabotage_->Begins();
    Open();
    for (step_ = 0; step_ < history_.size() && !is_.failed(); ++step_) {
      is_.BeginStep(step_);
      reads_.BeginStep(step_);
      if (sabotage_ != nullptr) sabotage_->Sees(history_[step_]);
      place_.Pause();
      Do(history_[step_]);
    }
    is_.BeginStep(step_);
    reads_.BeginStep(step_);
    if (!is_.failed()) Finish();
    if (db_.has_value()) CountValueWork();
    RunOutcome outcome = is_.outcome();
    outcome.values = values_;
    return outcome;
  }

 private:
  // Holds one entry of the log that the runner keeps for LogOwner::kCaller.
  struct Applied {
    std::uint64_t index;
    WriteBatch batch;
    bool written;  // false if the batch was rejected; a replay must reject it too
  };

  // ---- the database -----------------------------------------------------------------------------

  Options NextOptions() {
    const Setup& setup = config_.setups[openings_++ % config_.setups.size()];
    Options options;
    options.memory_budget = setup.memory_budget;
    options.write_buffer = setup.write_buffer;
    options.compaction_threads = setup.compaction_threads;
    options.block_size = setup.block_size;
    options.table_size = setup.table_size;
    options.filter_bits_per_key = setup.filter_bits_per_key;
    options.compression = setup.compression;
    options.bottom_compression = setup.bottom_compression;
    options.direct_writes = setup.direct_writes;
    options.direct_reads = setup.direct_reads;
    options.memtable = setup.memtable;
    options.log_owner = config_.log_owner;
    options.environment = &place_.environment();
    options.log = [](LogLevel, std::string_view) {};
    return options;
  }

  std::optional<Db> OpenAt(const std::string& path, const Options& options) {
    auto opened = Db::Open(path, options);
    if (!opened.ok()) {
      is_.Fail("open failed: " + opened.error().ToString());
      return std::nullopt;
    }
    is_.Ok(opened->SetClock([this] { return now_.load(); }), "setting the clock");
    return std::move(opened).value();
  }

  void Open() {
    db_ = OpenAt(place_.PathOf("db"), NextOptions());
    if (config_.log_owner == LogOwner::kCaller && !is_.failed()) ApplyAgain();
    if (is_.failed()) return;
    is_.Equal(db_->GetStats().last_seqno, model_.seqno(), "the last seqno after opening");
    CheckIndex();
  }

  // Replays the runner's log from DurableIndex on, as a caller that owns the log must do after a
  // crash.
  void ApplyAgain() {
    const std::uint64_t durable = db_->DurableIndex();
    is_.Equal(db_->AppliedIndex(), durable, "AppliedIndex, beside DurableIndex after opening,");
    while (!log_.empty() && log_.front().index <= durable) log_.pop_front();
    // A compaction before the replay must not change the outcome of any entry.
    if (openings_ % 2 == 0 && !is_.Ok(db_->CompactRange(), "compact")) return;
    for (const Applied& applied : log_) {
      const Status again = db_->Write(applied.batch, {.applied_index = applied.index});
      if (again.ok() == applied.written) continue;
      return is_.Fail(
          "entry " + std::to_string(applied.index) +
          " of the log has another outcome when it is applied again: " + again.ToString());
    }
  }

  void CheckIndex() {
    if (!config_.indexed) return;
    is_.Equal(db_->AppliedIndex(), last_index_, "AppliedIndex");
    if (db_->DurableIndex() > last_index_) is_.Fail("DurableIndex is beyond the last write");
  }

  void CountValueWork() { values_.Add(ValueWork::Of(*db_)); }
  void DropHandles() { reads_.Drop(); }

  void EndFollower() {
    if (follower_ == nullptr) return;
    follower_->End(model_);
    follower_.reset();
  }

  void Reopen() {
    DropHandles();
    if (config_.reopen == Reopen::kNever) return;
    EndFollower();
    CountValueWork();
    if (config_.reopen == Reopen::kClean) {
      if (!is_.Ok(db_->Close(), "close")) return;
      db_.reset();
    } else {
      place_.Crash(config_.reopen, [this] {
        // Close may fail, because the crash discards or blocks its writes.
        static_cast<void>(db_->Close());
        db_.reset();
      });
    }
    Open();
  }

  // ---- steps ------------------------------------------------------------------------------------

  void Do(const Operation& op) {
    switch (op.kind) {
      case OpKind::kWrite:
      case OpKind::kBatch:
        return DoWrite(op);
      case OpKind::kGuarded:
        return DoGuarded(op);
      case OpKind::kLoad:
      case OpKind::kIngest:
        return DoLoad(op);
      case OpKind::kDisturbed:
        return DoDisturbed(op);
      case OpKind::kTick:
        now_ += op.seconds;
        model_.SetNow(now_);
        return;
      case OpKind::kGet:
      case OpKind::kMultiGet:
      case OpKind::kPin:
      case OpKind::kUnpin:
      case OpKind::kSnapshot:
      case OpKind::kRelease:
      case OpKind::kIterator:
      case OpKind::kMove:
      case OpKind::kClose:
      case OpKind::kScan:
      case OpKind::kExplain:
        return reads_.Do(op);
      case OpKind::kFlush:
        is_.Ok(db_->Flush(), "flush");
        return;
      case OpKind::kCompact:
        is_.Ok(db_->CompactRange(op.lower, op.upper), "compact");
        if (step_ % 8 == 0 && !db_->GetValueStats().tables.empty()) Verify();
        return;
      case OpKind::kReopen:
        return Reopen();
      case OpKind::kSync:
        is_.Ok(db_->SyncWal(), "sync");
        return;
      case OpKind::kReplica:
        return DoReplica();
      case OpKind::kVerify:
        return Verify();
    }
  }

  // ---- writes -----------------------------------------------------------------------------------

  WriteOptions OptionsOf(const Operation& op) const {
    const bool sync =
        config_.durability == Asked::kAsAsked ? op.sync : config_.durability == Asked::kAlwaysSync;
    return {.durability = sync ? Durability::kSync : Durability::kBuffered,
            .applied_index = config_.indexed ? step_ + 1 : 0};
  }

  void DoWrite(const Operation& op) {
    WriteBatch batch;
    AddWrites(op, batch);
    const WriteOptions options = OptionsOf(op);
    const bool alone =
        op.kind == OpKind::kWrite && batch.count() == 1 && !IsMarked(op.writes.front());
    const Status written =
        alone ? WriteAlone(op.writes.front(), options) : db_->Write(batch, options);
    if (!is_.Ok(written, "write")) return;
    NoteWrites(op);
    Logged(std::move(batch), options, written);
  }

  void AddWrites(const Operation& op, WriteBatch& batch) {
    for (const Write& write : op.writes) {
      if (!write.IsReal() || (sabotage_ != nullptr && sabotage_->Loses(write))) continue;
      is_.Ok(AddWrite(write, batch), "adding to a batch");
    }
  }
  // One in four puts is a marked put. Bulk loads and ingested tables have no marks.
  static bool IsMarked(const Write& write) { return write.value && write.value->tag % 4 == 3; }
  static std::string BytesOf(const Write& write) {
    return write.value->Bytes().append(IsMarked(write) ? kMarkSuffix : "");
  }
  static Status AddWrite(const Write& write, WriteBatch& batch) {
    if (!write.range_end.empty()) return batch.DeleteRange(write.key, write.range_end);
    if (!write.value) return batch.Delete(write.key);
    const std::string value = BytesOf(write);
    if (IsMarked(write)) {
      return batch.PutMarked(write.key, value, std::uint64_t{write.ends_at.value_or(0)} * 1000);
    }
    // The clock advances in whole seconds, so any expiry time within the preceding second is
    // equivalent.
    if (write.ends_at > 0u && write.ends_at < UINT32_MAX && value.size() % 2 == 1) {
      return batch.PutExpiringMs(write.key, value, *write.ends_at * 1000 - value.size() % 1000);
    }
    return write.ends_at ? batch.PutExpiring(write.key, value, *write.ends_at)
                         : batch.Put(write.key, value);
  }

  // Applies the writes of `op` to the model.
  void NoteWrites(const Operation& op) {
    for (const Write& write : op.writes) {
      if (!write.IsReal()) continue;
      if (!write.range_end.empty()) {
        model_.DeleteRange(write.key, write.range_end);
      } else {
        model_.Set(write.key, write.value ? Model::Value(BytesOf(write)) : std::nullopt,
                   write.ends_at.value_or(0) != 0 && write.value ? *write.ends_at : Model::kNever);
      }
    }
  }

  // Passes a batch to the replica and to the runner's log. Both also receive rejected batches.
  void Logged(WriteBatch batch, const WriteOptions& options, const Status& outcome) {
    if (outcome.ok() && config_.indexed) last_index_ = options.applied_index;
    if (follower_ != nullptr) follower_->Write(batch, options, outcome);
    if (config_.log_owner == LogOwner::kCaller) {
      log_.push_back({options.applied_index, std::move(batch), outcome.ok()});
    }
    CheckIndex();
  }

  Status WriteAlone(const Write& write, const WriteOptions& options) {
    if (!write.range_end.empty()) return db_->DeleteRange(write.key, write.range_end, options);
    if (!write.value) return db_->Delete(write.key, options);
    const std::string value = write.value->Bytes();
    if (write.ends_at) return db_->PutExpiring(write.key, value, *write.ends_at, options);
    return db_->Put(write.key, value, options);
  }

  // Adds the precondition of `op` to `batch`, and returns whether it holds in the model. Returns
  // nullopt if the step must be skipped.
  std::optional<bool> Require(const Operation& op, WriteBatch& batch) {
    const std::string& key = op.keys[0];
    const std::optional<std::string> now = model_.Get(key, model_.seqno());
    // Skip keys with a TTL. The batch may be replayed at a later time, when the result would
    // differ.
    if (model_.LastMayEnd(key)) return std::nullopt;
    switch (op.condition) {
      case Condition::kAbsent:
        is_.Ok(batch.RequireAbsent(key), "requiring");
        return !now.has_value();
      case Condition::kEqual:
        is_.Ok(batch.RequireEqual(key, now.value_or("never written")), "requiring");
        return now.has_value();
      case Condition::kOther:
        is_.Ok(batch.RequireEqual(key, "never written"), "requiring");
        return false;
      case Condition::kUnchanged:
        break;
    }
    const Reads::HeldSnapshot* held = reads_.StateOf(op);
    if (held == nullptr) return std::nullopt;
    is_.Ok(batch.RequireUnchanged(key, held->snapshot), "requiring");
    // A key that is absent both in the snapshot and now counts as unchanged, even if it was written
    // and deleted in between.
    if (!now && !model_.Get(key, held->seqno)) return true;
    return model_.LastChange(key) <= held->seqno;
  }

  void DoGuarded(const Operation& op) {
    WriteBatch batch;
    const std::optional<bool> holds = Require(op, batch);
    if (!holds) return;
    AddWrites(op, batch);
    const WriteOptions options = OptionsOf(op);
    const Status written = db_->Write(batch, options);
    is_.Answer(written.ok() ? "written" : "refused");
    if (!written.ok() && (*holds || written.error().code() != Code::kConflict)) {
      return static_cast<void>(is_.Ok(written, "guarded batch"));
    }
    if (written.ok() && !*holds) {
      return is_.Fail("a batch was written whose precondition does not hold");
    }
    if (*holds) {
      model_.Skip(1);  // the precondition uses a sequence number too
      NoteWrites(op);
    }
    Logged(std::move(batch), options, written);
  }

  // ---- bulk loads and ingestion -----------------------------------------------------------------

  void DoLoad(const Operation& op) {
    std::map<std::string, std::string> entries = LoadedBy(op);
    if (entries.empty()) return;
    const std::map<std::string, std::string> all = entries;
    if (sabotage_ != nullptr) {
      std::erase_if(entries, [&](const auto& entry) {
        return sabotage_->Loses({.key = entry.first, .value = ValueSpec{}});
      });
    }
    const Status loaded =
        op.kind == OpKind::kIngest ? Ingest(entries, op.tables) : BulkLoad(entries);
    if (!is_.Ok(loaded, "load")) return;
    // The database decides how many tables a load creates. Each uses one sequence number.
    const std::uint64_t tables = db_->GetStats().last_seqno - model_.seqno();
    if (tables > entries.size()) return is_.Fail("a load takes more seqnos than it has entries");
    model_.Load(all, tables);
    if (follower_ != nullptr) follower_->Load(entries, tables);
  }

  Status Ingest(const std::map<std::string, std::string>& entries, std::size_t tables) {
    if (entries.empty()) return OkStatus();
    const auto paths = MakeTables(entries, tables, place_.PathOf(std::to_string(step_) + ".table"),
                                  {.block_size = 512, .environment = &place_.environment()});
    if (!paths.ok()) return paths.error();
    return db_->Ingest(*paths, step_ % 2 == 0 ? IngestMode::kCopy : IngestMode::kMove);
  }

  Status BulkLoad(const std::map<std::string, std::string>& entries) {
    auto load = db_->NewBulkLoad();
    if (!load.ok()) return load.error();
    for (const auto& [key, value] : entries) {
      if (Status added = load->Add(key, value); !added.ok()) return added;
    }
    return load->Commit();
  }

  // Makes a WAL write store all its data but report an error, and then writes the same keys again.
  // The second write must take precedence over the failed one, also after recovery.
  void DoDisturbed(const Operation& op) {
    if (config_.log_owner == LogOwner::kDatabase && follower_ == nullptr) {
      WriteBatch batch;
      for (const auto& [key, value] : LoadedBy(op)) is_.Ok(batch.Put(key, "failed"), "adding");
      const FaultFileSystem::FaultId fault =
          place_.faults().Inject({.ops = {FileOp::kWrite},
                                  .name = ".wal",
                                  .times = 1,
                                  .partial_bytes = std::size_t{1} << 30});
      const Status written = db_->Write(batch);
      place_.faults().Remove(fault);
      if (written.ok()) model_.Skip(batch.count());  // the batch did not hit the fault
    }
    Operation again = op;
    again.kind = op.tables == 1 ? OpKind::kBatch : op.tables == 2 ? OpKind::kLoad : OpKind::kIngest;
    std::erase_if(again.writes, [](const Write& write) { return !write.value; });
    for (Write& write : again.writes) write.ends_at.reset();
    again.kind == OpKind::kBatch ? DoWrite(again) : DoLoad(again);
  }

  void DoReplica() {
    EndFollower();
    const std::string path = place_.PathOf("replica" + std::to_string(step_));
    if (is_.failed() || !is_.Ok(db_->Checkpoint(path), "checkpoint")) return;
    const Options options = NextOptions();
    std::optional<Db> db = OpenAt(path, options);
    if (!db) return;
    follower_ = std::make_unique<Follower>(std::move(*db), path, options, config_.seed, is_);
  }

  void Verify() {
    // Only a deep check recounts the references to value tables.
    const bool deep = step_ % 2 == 0 || !db_->GetValueStats().tables.empty();
    const VerifyDepth depth = deep ? VerifyDepth::kTree : VerifyDepth::kFiles;
    const auto report = db_->Verify({.depth = depth, .progress = {}});
    if (!report.ok()) return is_.Fail("verify failed: " + report.error().ToString());
    if (!report->problems.empty()) is_.Fail("verify found: " + report->problems.front());
  }

  // ---- final checks -----------------------------------------------------------------------------

  // Checks every state that is still visible in both scan directions, then reopens the database and
  // checks it again.
  void Finish() {
    reads_.CompareHeld();
    reads_.CompareState(Operation::kNewest);
    EndFollower();
    if (!is_.failed()) MergeTableByTable();
    if (is_.failed()) return;
    Verify();
    DropHandles();
    CountValueWork();
    if (!is_.Ok(db_->Close(), "close")) return;
    db_.reset();
    Open();
    if (is_.failed()) return;
    reads_.CompareState(Operation::kNewest);
    if (!is_.failed()) Verify();
    if (!is_.failed()) CompareSpace();
  }

  // Compacts everything while all snapshots exist. It then releases all but the oldest snapshot and
  // compacts one table at a time. Each compaction drops the versions that only the released
  // snapshots could see, while the neighbouring tables keep theirs.
  void MergeTableByTable() {
    constexpr std::size_t kTablesMax = 12;
    const std::optional<int> oldest = reads_.OldestSnapshot();
    if (!oldest || !is_.Ok(db_->Flush(), "flush")) return;
    if (!is_.Ok(db_->CompactRange(), "compact")) return;
    reads_.ReleaseAllBut(*oldest);
    std::size_t merged = 0;
    for (const TableStats& table : db_->GetStats().tables) {
      // Delete an unused key just after the table's first key, to force a rewrite of this table.
      const std::string key = table.smallest_key + '\0';
      if (table.smallest_key.size() >= kMaxKeySize || model_.LastChange(key) != 0) continue;
      if (++merged > kTablesMax || is_.failed()) break;
      model_.Set(key, std::nullopt);
      is_.Ok(db_->Delete(key, {.durability = Durability::kBuffered}), "delete");
      is_.Ok(db_->Flush(), "flush");
      is_.Ok(db_->CompactRange(key, key), "merging one table");
    }
    if (!is_.failed()) reads_.Scan(*oldest);
  }

  // Checks that a full compaction leaves only live entries, once no snapshot exists and all TTLs
  // have expired.
  void CompareSpace() {
    now_ = kEndOfTime;
    model_.SetNow(kEndOfTime);
    if (!is_.Ok(db_->CompactRange(), "the last compaction")) return;
    std::uint64_t entries = 0;
    for (const LevelStats& level : db_->GetStats().levels) {
      entries += level.entries + level.range_tombstones;
    }
    is_.Equal(entries, model_.Scan(model_.seqno(), {}, {}, {}).size(),
              "the number of entries in tables after the last compaction");
    is_.Equal(db_->GetValueStats().dead_bytes, 0, "the size of dead values after it");
  }

  const History& history_;
  const Config& config_;
  Place& place_;
  Sabotage* const sabotage_;

  Comparison is_;
  Model model_;
  std::atomic<std::uint64_t> now_{0};  // atomic because compaction threads also read it
  std::optional<Db> db_;
  Reads reads_{db_, model_, is_, config_.world};
  std::unique_ptr<Follower> follower_;
  std::size_t openings_ = 0;
  std::uint64_t last_index_ = 0;
  std::deque<Applied> log_;  // the entries that may need to be replayed after a crash
  std::size_t step_ = 0;
  ValueWork values_;
};

}  // namespace

RunOutcome RunOnBeachDb(const History& history, const Config& config, const std::string& directory,
                        Sabotage* sabotage) {
  Place place(config, directory);
  RunOutcome outcome;
  place.Run([&] { outcome = Runner(history, config, place, sabotage).Run(); });
  return outcome;
}

}  // namespace beachdb::metamorphic
