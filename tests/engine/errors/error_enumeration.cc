#include "tests/engine/errors/error_enumeration.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <numeric>
#include <set>
#include <utility>

#include "base/random.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "tests/support/scan.h"
#include "tests/support/sim_workload.h"

namespace beachdb {
namespace {

constexpr std::string_view kKindNames[kErrorKinds] = {
    "I/O error",       "no space",     "short write",           "short write, no space",
    "short read",      "sync dropped", "sync dropped and gone", "late error of a write",
    "thin volume full"};

bool IsSync(FileOp op) { return op == FileOp::kSync || op == FileOp::kSyncDirectory; }

bool NeedsSpace(FileOp op) {
  return op == FileOp::kWrite || op == FileOp::kAllocate || op == FileOp::kOpen ||
         op == FileOp::kCreateDirectory || op == FileOp::kRename || op == FileOp::kLink ||
         op == FileOp::kLock;
}

bool CanFail(const FileCall& call, ErrorKind kind) {
  switch (kind) {
    case ErrorKind::kIo:
      return true;
    case ErrorKind::kNoSpace:
      return NeedsSpace(call.op);
    case ErrorKind::kShortWrite:
    case ErrorKind::kShortFull:
      return call.op == FileOp::kWrite && call.size > 1;
    case ErrorKind::kShortRead:
      return call.op == FileOp::kRead && call.size > 1;
    case ErrorKind::kLateWrite:
      return call.op == FileOp::kWrite;
    case ErrorKind::kSyncDropped:
    case ErrorKind::kSyncGone:
    case ErrorKind::kThinSync:
      return call.op == FileOp::kSync;
  }
  return false;
}

// Returns true if the run ends right after the operation that follows this kind of fault.
bool EndsSoon(ErrorKind kind) {
  return kind == ErrorKind::kLateWrite || kind == ErrorKind::kThinSync;
}

// Describes one batch of the workload's single writer. Each batch puts a unique key, whose presence
// shows whether the batch was applied.
struct Batch {
  KeyValues puts;
  std::set<std::string> deletes;
  bool acknowledged = false;
  bool durable = false;  // synced, or made durable by a later successful call
};

std::string PresenceKey(std::size_t number) {
  char key[32];
  std::snprintf(key, sizeof key, "batch/%06zu", number);
  return key;
}

void Apply(const Batch& batch, KeyValues& state) {
  for (const auto& [key, value] : batch.puts) state[key] = value;
  for (const std::string& key : batch.deletes) state.erase(key);
}

// Runs the workload once, with or without a fault.
class FaultRun {
 public:
  FaultRun(const ErrorConfig& config, const std::optional<InjectedError>& point,
           const FileCall* call)
      : config_(config),
        point_(point),
        random_(config.seed),
        faults_(disk_),
        world_(faults_, config.seed, SimWorld::Threads::kInline) {
    if (point.has_value()) Arm(*call);
  }

  std::vector<FileCall> RecordCalls() {
    faults_.StartRecording();
    Run();
    return faults_.StopRecording();
  }

  void Run() {
    for (std::size_t step = 0; step < config_.steps && ok(); ++step) {
      if (!db_.has_value()) Open();
      if (!ok()) break;
      // Heal a lasting fault a few steps after it began.
      if (hit() && point_->span == ErrorSpan::kLasting && ++steps_failing_ == kStepsFailing) Heal();
      if (db_.has_value()) Step();
      if (hit() && EndsSoon(point_->kind)) return EndSoon();
      if (db_.has_value() && ok()) CompareLive();
    }
    if (!ok()) return;
    Heal();
    if (!db_.has_value()) Open();
    if (ok()) Resume();
    cut_at_ = disk_.Mark();
    before_close_ = batches_;
    if (db_.has_value()) Close();
  }

  // Checks the state that a power cut or a plain reopening would find at the end. Call it after
  // Run.
  void CompareReopened() {
    const DiskJournal journal = disk_.TakeJournal();
    DiskHistory at_cut(journal);
    at_cut.AdvanceTo(cut_at_);
    DiskHistory at_end(journal);
    at_end.AdvanceTo(journal.events.size());
    CompareAfter(at_cut.Cut({DataFate::kLost, NameFate::kLost}, config_.seed), before_close_,
                 Lost::kUnsynced);
    CompareAfter(at_cut.Cut({DataFate::kSectors, NameFate::kSubset}, config_.seed), before_close_,
                 Lost::kUnsynced);
    CompareAfter(at_end.Cut({DataFate::kKept, NameFate::kKept}, config_.seed), batches_,
                 Lost::kNothing);
  }

  bool ok() const { return failure_.empty(); }
  // Returns the failure, followed by the results of the operations that led to it.
  std::string failure() const {
    std::string text = failure_;
    for (const std::string& line : trail_) text += "\n    " + line;
    return text;
  }
  bool reported() const { return errors_ > 0; }
  bool was_read_only() const { return was_read_only_; }
  std::uint64_t reopened() const { return reopened_; }
  const ValueWork& values() const { return values_; }

 private:
  static constexpr std::size_t kStepsFailing = 6;
  // A lasting fault also ends after this many failed calls. The single-threaded simulation retries
  // a flush within one wait, so counting steps alone would never end the fault.
  static constexpr std::uint64_t kCallsFailing = 25;
  static constexpr int kTriesMax = 20;
  enum class Lost : std::uint8_t { kUnsynced, kNothing };

  void Arm(const FileCall& call) {
    Fault fault{.skip = point_->call, .times = 1};
    const ErrorKind kind = point_->kind;
    if (kind == ErrorKind::kNoSpace || kind == ErrorKind::kShortFull ||
        kind == ErrorKind::kThinSync) {
      fault.code = Code::kNoSpace;
    }
    if (kind == ErrorKind::kLateWrite) fault.partial_bytes = call.size;
    if (kind == ErrorKind::kShortWrite || kind == ErrorKind::kShortFull) {
      fault.partial_bytes = call.size / 2;
    }
    if (kind == ErrorKind::kShortRead) {
      fault.short_read = true;
      fault.partial_bytes = call.size / 2;
    }
    fault.then = [this, kind](const FileCall& failed) { OnFault(failed, kind); };
    faults_.Inject(std::move(fault));
  }

  // Runs when the selected call has failed. For a lasting fault, it makes later calls of the same
  // kind fail too.
  void OnFault(const FileCall& call, ErrorKind kind) {
    DropIfAsked(call, kind);
    if (hit_at_.has_value()) return;
    hit_at_ = call;
    trail_.emplace_back("(the fault)");
    if (point_->span == ErrorSpan::kOnce || EndsSoon(kind)) return;
    Fault fault{.times = kCallsFailing,
                .code = kind == ErrorKind::kNoSpace || kind == ErrorKind::kShortFull
                            ? Code::kNoSpace
                            : Code::kIoError};
    if (fault.code == Code::kNoSpace) {
      fault.ops = {FileOp::kWrite,           FileOp::kAllocate, FileOp::kOpen,
                   FileOp::kCreateDirectory, FileOp::kRename,   FileOp::kLink};
    } else if (IsSync(call.op)) {
      fault.ops = {FileOp::kSync, FileOp::kSyncDirectory};
    } else {
      fault.ops = {call.op};
    }
    if (kind == ErrorKind::kShortRead) fault.short_read = true;
    fault.then = [this, kind](const FileCall& failed) { DropIfAsked(failed, kind); };
    faults_.Inject(std::move(fault));
  }

  void DropIfAsked(const FileCall& call, ErrorKind kind) {
    if (call.op != FileOp::kSync) return;
    if (kind == ErrorKind::kSyncDropped || kind == ErrorKind::kThinSync) {
      disk_.DropDirty(call.path, SimDisk::Dropped::kStays);
    }
    if (kind == ErrorKind::kSyncGone) disk_.DropDirty(call.path, SimDisk::Dropped::kGone);
  }

  bool hit() const { return hit_at_.has_value(); }
  bool Failing() const { return hit() && !healed_ && point_->span == ErrorSpan::kLasting; }
  void Heal() {
    if (!healed_) trail_.emplace_back("(healed)");
    faults_.Heal();
    healed_ = true;
  }

  void Fail(const std::string& what) {
    if (failure_.empty()) failure_ = what;
  }
  // Records the result of a database operation. An error must be caused by the injected fault, and
  // must have a meaningful message.
  void Note(const Status& status, const std::string& what) {
    trail_.push_back(what + ": " + status.ToString());
    if (status.ok()) return;
    ++errors_;
    if (!hit()) Fail(what + " failed without a fault: " + status.ToString());
    if (status.error().message().size() < 10) Fail(what + ": says nothing");
    if (status.error().code() == Code::kShutDown) {
      read_only_ = was_read_only_ = true;
      // a load can fail earlier, while it builds its tables
    } else if (read_only_ && what != "load") {
      Fail(what + ": read-only, but the error is " + status.ToString());
    }
  }

  void EndSoon() {
    if (point_->kind == ErrorKind::kThinSync) {
      // Data that the reopened database can read is not necessarily durable, so save the
      // expectations first.
      before_close_ = batches_;
      OpenOnFullDisk();
    } else {
      if (!db_.has_value()) Open();
      if (ok()) point_->span == ErrorSpan::kOnce ? Write(true) : Load();
      if (ok()) CompareLive();
      before_close_ = batches_;
    }
    cut_at_ = disk_.Mark();
    Heal();
    if (db_.has_value()) Close();
  }

  // Reopens the database on a full disk, if the failed sync has made it read-only. If the sync
  // belonged to a table file, nothing depended on that file and the engine retries, so the database
  // stays open.
  void OpenOnFullDisk() {
    if (db_.has_value()) {
      const Status synced = db_->SyncWal();
      if (synced.ok() || synced.error().code() != Code::kShutDown) return;
      static_cast<void>(db_->Close());
      db_.reset();
    }
    faults_.LimitSpace(0);
    auto db = Db::Open(kSimDirectory, SimOptions(world_, config_.seed + openings_++, nullptr));
    Note(OkOr(db), "open");
    if (!db.ok()) return;
    read_only_ = false;
    db_.emplace(std::move(db).value());
  }

  // ---- steps ------------------------------------------------------------------------------------

  void Open() {
    const Options options = SimOptions(world_, config_.seed + openings_++, nullptr);
    for (int attempt = 0; attempt < kTriesMax && !db_.has_value(); ++attempt) {
      auto db = Db::Open(kSimDirectory, options);
      if (db.ok()) {
        db_.emplace(std::move(db).value());
        trail_.emplace_back("open: ok");
        errors_at_open_ = errors_;
        read_only_ = false;
        Decide();
        return;
      }
      read_only_ = false;
      Note(OkOr(db), "open");
      if (db.error().code() == Code::kCorruption && point_->kind != ErrorKind::kShortRead) {
        Fail("open calls it corruption: " + db.error().ToString());
      }
      if (!ok()) return;
      if (attempt > 2 && Failing()) Heal();
    }
    if (!db_.has_value()) Fail("the database cannot be opened after the fault has ended");
  }

  template <typename T>
  static Status OkOr(const Result<T>& result) {
    return result.ok() ? OkStatus() : Status(result.error());
  }

  void Step() {
    switch (random_.Uniform(11)) {
      case 10:
        return Load();
      case 0:
        return Durable(db_->Flush(), "flush");
      case 1:
        return Durable(db_->SyncWal(), "sync");
      case 2:
        return Durable(db_->CompactRange(), "compact");
      case 3:
        return Close();
      default:
        Write(random_.OneIn(2));
        if (random_.OneIn(2)) world_.RunTasks();
    }
  }

  std::string Padding() const { return std::string(config_.large_values ? 2048 : 0, 'p'); }

  void Write(bool sync) {
    const std::size_t number = batches_.size();
    Batch content;
    WriteBatch batch;
    const auto put = [&](const std::string& key, const std::string& value) {
      content.puts[key] = value;
      content.deletes.erase(key);
      if (!batch.Put(key, value).ok()) Fail("a batch is refused");
    };
    put(PresenceKey(number), "");
    for (std::uint64_t i = random_.Uniform(4); i > 0; --i) {
      const std::string key = "key/" + std::to_string(random_.Uniform(8));
      if (random_.OneIn(4)) {
        content.deletes.insert(key);
        content.puts.erase(key);
        if (!batch.Delete(key).ok()) Fail("a batch is refused");
      } else {
        put(key, std::to_string(number) + std::string(random_.Uniform(300), 'v') + Padding());
      }
    }
    const Status written =
        db_->Write(batch, {.durability = sync ? Durability::kSync : Durability::kBuffered});
    if (written.ok() && read_only_) Fail("a write is accepted after the database was read-only");
    content.acknowledged = written.ok();
    batches_.push_back(std::move(content));
    Note(written, std::string(sync ? "write " : "buffered write ") + std::to_string(number));
    if (written.ok() && sync) AllDurable();
  }

  // Writes a batch of puts with a bulk load.
  void Load() {
    const std::size_t number = batches_.size();
    Batch content;
    content.puts[PresenceKey(number)] = "";
    for (std::uint64_t i = random_.Uniform(6); i > 0; --i) {
      content.puts["key/" + std::to_string(random_.Uniform(8))] =
          std::to_string(number) + "loaded" + Padding();
    }
    const auto load = [&]() -> Status {
      auto tables = db_->NewBulkLoad();
      if (!tables.ok()) return tables.error();
      for (const auto& [key, value] : content.puts) {
        if (Status added = tables->Add(key, value); !added.ok()) return added;
      }
      return tables->Commit();
    };
    const Status loaded = load();
    content.acknowledged = loaded.ok();
    batches_.push_back(std::move(content));
    Durable(loaded, "load");
  }

  void Durable(const Status& status, const char* what) {
    Note(status, what);
    if (status.ok()) AllDurable();
  }
  void AllDurable() {
    for (Batch& batch : batches_) batch.durable = batch.acknowledged;
  }

  // Closes the database. If a fault prevents the final flush, the data remains in the WAL and is
  // only as durable as its writes requested.
  void Close() {
    values_.Add(ValueWork::Of(*db_));
    const Status closed = db_->Close();
    Note(closed, "close");
    if (closed.ok() && errors_ == errors_at_open_ && !Failing()) AllDurable();
    db_.reset();
  }

  // Checks that writes succeed again after the fault without a reopen, unless the database has
  // become read-only.
  void Resume() {
    for (int attempt = 0; attempt < kTriesMax && ok(); ++attempt) {
      world_.RunTasks();
      const std::size_t failed = errors_;
      Write(true);
      if (errors_ == failed) return CompareLive();
      if (read_only_) return;
    }
    Fail("writes do not resume although the fault has ended");
  }

  // ---- expected contents ------------------------------------------------------------------------

  KeyValues Expected() const {
    KeyValues state;
    for (const Batch& batch : batches_) {
      if (batch.acknowledged) Apply(batch, state);
    }
    return state;
  }

  // Checks that the open database holds exactly the acknowledged writes. A read may fail, but must
  // never return wrong data.
  void CompareLive() {
    Iterator it = db_->NewIterator();
    KeyValues all;
    for (it.SeekToFirst(); it.Valid(); it.Next()) all.emplace(it.key(), it.value());
    if (!it.status().ok()) {
      if (!hit()) return Fail("scan: " + it.status().ToString());
      ++errors_;
      if (Failing()) return;
      const std::string again = CompareAll(*db_, Expected());
      if (!again.empty()) Fail("after a read that failed: " + again);
      return;
    }
    if (all != Expected()) Fail("a scan shows something else than what was acknowledged");
  }

  // Determines, after an open, which of the failed or unsynced batches have survived.
  void Decide() {
    if (Failing()) Heal();
    const bool before = hit();
    const std::vector<Batch> undecided = batches_;
    std::string problem = DecideFrom(*db_, batches_, Lost::kNothing);
    if (!problem.empty() && hit() && !before) {  // the fault hit one of these reads, so retry
      if (Failing()) Heal();
      batches_ = undecided;
      problem = DecideFrom(*db_, batches_, Lost::kNothing);
    }
    if (!problem.empty()) Fail("after reopening: " + problem);
  }

  std::string DecideFrom(const Db& db, std::vector<Batch>& batches, Lost lost) const {
    bool gap = false;
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const auto there = db.Get(PresenceKey(i));
      if (!there.ok()) return "get: " + there.error().ToString();
      const std::string name = "batch " + std::to_string(i);
      Batch& batch = batches[i];
      if (batch.durable && !there->has_value()) return name + " was durable and is lost";
      if (batch.acknowledged && !there->has_value()) {
        // Data that reached the kernel must survive, unless a failed sync dropped its pages.
        if (lost == Lost::kNothing && !MayDrop()) return name + " was in the kernel and is lost";
        gap = true;
      }
      if (batch.acknowledged && there->has_value() && gap) return name + " is there behind a gap";
      batch.acknowledged = batch.durable = there->has_value();
    }
    KeyValues state;
    for (const Batch& batch : batches) {
      if (batch.acknowledged) Apply(batch, state);
    }
    return CompareAll(db, state);
  }
  bool MayDrop() const {
    return hit() &&
           (point_->kind == ErrorKind::kSyncGone || point_->kind == ErrorKind::kSyncDropped ||
            point_->kind == ErrorKind::kThinSync);
  }

  void CompareAfter(const DiskImage& image, std::vector<Batch> batches, Lost lost) {
    if (!ok()) return;
    SimDisk disk(image);
    SimWorld world(disk, config_.seed, SimWorld::Threads::kInline);
    for (int opening = 0; opening < 2 && ok(); ++opening) {
      auto db = Db::Open(kSimDirectory, SimOptions(world, config_.seed + 77, nullptr));
      ++reopened_;
      if (!db.ok()) return Fail("the last opening: " + db.error().ToString());
      const std::string problem = DecideFrom(*db, batches, opening == 0 ? lost : Lost::kNothing);
      if (!problem.empty()) return Fail("at the end: " + problem);
      if (const std::string found = FirstProblem(*db); !found.empty()) return Fail(found);
      if (const Status closed = db->Close(); !closed.ok()) Fail("close: " + closed.ToString());
    }
  }

  const ErrorConfig& config_;
  const std::optional<InjectedError> point_;
  Random random_;
  SimDisk disk_;
  FaultFileSystem faults_;
  SimWorld world_;
  std::optional<Db> db_;
  std::uint64_t openings_ = 0;
  std::vector<Batch> batches_;
  std::vector<Batch> before_close_;  // the batches as of the event cut_at_
  std::optional<FileCall> hit_at_;
  std::size_t steps_failing_ = 0;
  bool healed_ = false;
  bool read_only_ = false;
  bool was_read_only_ = false;
  std::size_t errors_ = 0;
  std::size_t errors_at_open_ = 0;
  std::uint64_t cut_at_ = 0;
  std::uint64_t reopened_ = 0;
  ValueWork values_;
  std::vector<std::string> trail_;
  std::string failure_;
};

// Returns the calls into which faults are injected. A sample consists of the first calls, which
// create the database, the last syncs, whose data is not yet in a table when the run ends, and
// random other calls.
std::vector<std::uint64_t> CallsToFail(const ErrorConfig& config,
                                       const std::vector<FileCall>& calls) {
  if (config.only.has_value()) return {config.only->call};
  std::vector<std::uint64_t> all(calls.size());
  std::iota(all.begin(), all.end(), std::uint64_t{0});
  if (calls.size() <= config.calls_max) return all;

  const std::uint64_t third = config.calls_max / 3;
  std::set<std::uint64_t> chosen(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(third));
  for (std::uint64_t call = calls.size(); call > 0 && chosen.size() < 2 * third; --call) {
    if (calls[call - 1].op == FileOp::kSync) chosen.insert(call - 1);
  }
  Random random(config.seed + 17);
  while (chosen.size() < config.calls_max) chosen.insert(random.Uniform(calls.size()));
  return {chosen.begin(), chosen.end()};
}

// Returns every fourth write to a WAL file. When calls are sampled, these also get a kLateWrite
// fault. A bug in handling it shows only in the next write, and only until a flush makes the WAL
// file obsolete, so a small sample could miss it.
std::vector<std::uint64_t> SomeLogWrites(const std::vector<FileCall>& calls) {
  constexpr std::size_t kOneIn = 4;
  std::vector<std::uint64_t> some;
  std::size_t writes = 0;
  for (std::uint64_t call = 0; call < calls.size(); ++call) {
    if (calls[call].op != FileOp::kWrite || !calls[call].path.ends_with(".wal")) continue;
    if (writes++ % kOneIn == 0) some.push_back(call);
  }
  return some;
}

}  // namespace

ErrorReport EnumerateErrors(const ErrorConfig& config) {
  ErrorReport report;
  FaultRun plain(config, std::nullopt, nullptr);
  const std::vector<FileCall> calls = plain.RecordCalls();
  report.calls = calls.size();
  report.values = plain.values();
  if (!plain.ok()) {
    report.failures.push_back("the workload itself failed: " + plain.failure());
    return report;
  }
  const auto try_one = [&](const InjectedError& point) {
    const FileCall& call = calls[point.call];
    FaultRun run(config, point, &call);
    run.Run();
    if (run.ok()) run.CompareReopened();
    ++report.faults;
    report.reported += run.reported() ? 1 : 0;
    report.read_only += run.was_read_only() ? 1 : 0;
    report.reopened += run.reopened();
    if (run.ok()) return;
    const auto kind = static_cast<std::size_t>(point.kind);
    const auto span = static_cast<std::size_t>(point.span);
    report.failures.push_back("call " + std::to_string(point.call) + " (" + call.ToString() +
                              "): " + std::string(kKindNames[kind]) +
                              (span == 0 ? ", once" : ", lasting") + ": " + run.failure() +
                              "\n  replay: BEACHDB_SEED=" + std::to_string(config.seed) +
                              " BEACHDB_FAULT=" + std::to_string(point.call) + ":" +
                              std::to_string(kind) + ":" + std::to_string(span));
  };
  for (const std::uint64_t call : CallsToFail(config, calls)) {
    for (std::size_t kind = 0; kind < kErrorKinds; ++kind) {
      for (const ErrorSpan span : {ErrorSpan::kOnce, ErrorSpan::kLasting}) {
        const InjectedError point{call, static_cast<ErrorKind>(kind), span};
        if (!CanFail(calls[call], point.kind)) continue;
        if (config.only.has_value() &&
            (config.only->kind != point.kind || config.only->span != span)) {
          continue;
        }
        try_one(point);
        if (report.failures.size() >= config.failures_max) return report;
      }
    }
  }
  if (calls.size() <= config.calls_max || config.only.has_value()) return report;
  for (const std::uint64_t call : SomeLogWrites(calls)) {
    try_one({call, ErrorKind::kLateWrite, ErrorSpan::kOnce});
    if (report.failures.size() >= config.failures_max) break;
  }
  return report;
}

void ErrorReport::Add(const ErrorReport& other) {
  calls += other.calls;
  faults += other.faults;
  reported += other.reported;
  read_only += other.read_only;
  reopened += other.reopened;
  values.Add(other.values);
  failures.insert(failures.end(), other.failures.begin(), other.failures.end());
}

std::string ErrorReport::Line() const {
  return "calls=" + std::to_string(calls) + " faults=" + std::to_string(faults) +
         " reported=" + std::to_string(reported) + " read_only=" + std::to_string(read_only) +
         " reopened=" + std::to_string(reopened) + " failures=" + std::to_string(failures.size());
}

void ReadReplay(ErrorConfig& config) {
  const char* text = std::getenv("BEACHDB_FAULT");
  if (text == nullptr) return;
  unsigned long long call = 0;
  unsigned kind = 0;
  unsigned span = 0;
  if (std::sscanf(text, "%llu:%u:%u", &call, &kind, &span) != 3) return;
  config.only = InjectedError{call, static_cast<ErrorKind>(kind), static_cast<ErrorSpan>(span)};
}

}  // namespace beachdb
