#include "tests/engine/concurrency/recorder.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "beachdb/backup.h"

namespace beachdb::concurrency {
namespace {

constexpr std::uint64_t kLarge = 9000;  // in bytes; seven values of this size fill a memtable

std::string KeyName(std::uint64_t key) { return "key" + std::to_string(key); }
std::string MarkName(std::uint32_t thread) { return "mark" + std::to_string(thread); }
std::string OwnName(std::uint32_t thread) { return "own" + std::to_string(thread); }

// Returns a value such as "2/17 ...", which names the commit that wrote it. The padding fills
// blocks and triggers flushes.
std::string ValueOf(const CommitId& id, std::uint64_t padding) {
  return std::to_string(id.thread) + "/" + std::to_string(id.number) + " " +
         std::string(padding, static_cast<char>('a' + id.number % 26));
}
CommitId WriterOf(std::string_view value) {
  const std::string text(value.substr(0, value.find(' ')));
  const std::size_t slash = text.find('/');
  return {static_cast<std::uint32_t>(std::stoul(text)),
          static_cast<std::uint32_t>(std::stoul(text.substr(slash + 1)))};
}
std::uint64_t AsNumber(const CommitId& id) { return std::uint64_t{id.thread} << 32 | id.number; }
std::uint64_t AsNumber(const std::optional<std::string>& value) {
  return value ? AsNumber(WriterOf(*value)) : 0;
}

void Note(Scan& scan, std::string_view key, std::string_view value, std::string& wrong) {
  if (!key.starts_with("mark")) {
    scan.seen[std::string(key)] = WriterOf(value);
    return;
  }
  const std::size_t thread = std::stoul(std::string(key.substr(4)));
  if (thread >= scan.marks.size()) return void(wrong = "a mark of nobody");
  scan.marks[thread] = static_cast<std::uint32_t>(std::stoul(std::string(value)));
}

Scan ReadAll(const Db& db, const Snapshot* snapshot, std::uint32_t threads, std::string& wrong) {
  Scan scan;
  scan.marks.resize(threads);
  std::vector<std::string> names;
  for (std::uint32_t key = 0; key < Recorder::kKeys; ++key) names.push_back(KeyName(key));
  for (std::uint32_t thread = 0; thread < threads; ++thread) {
    names.push_back(MarkName(thread));
    names.push_back(OwnName(thread));
  }
  const std::vector<std::string_view> keys(names.begin(), names.end());
  // MultiGet reads one consistent state even without a snapshot.
  const auto got = db.MultiGet(keys, {.snapshot = snapshot});
  if (!got.ok()) {
    wrong = got.error().ToString();
    return scan;
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if ((*got)[i]) Note(scan, keys[i], *(*got)[i], wrong);
  }
  return scan;
}

}  // namespace

// Performs the operations of one thread during one life of the database.
class Recorder::Worker {
 public:
  Worker(Recorder& recorder, std::uint32_t thread, const Life& life)
      : recorder_(recorder),
        thread_(thread),
        threads_(static_cast<std::uint32_t>(recorder.logs_.size())),
        life_(life),
        db_(life.db),
        log_(recorder.logs_[thread]),
        random_(life.seed * 1000 + thread),
        // This depends only on the seed of the life, so it is equal in all threads.
        large_in_(Random(life.seed).OneIn(4) ? 2 : 12) {}

  void Run(int steps) {
    const auto own = db_.Get(OwnName(thread_));
    if (!own.ok()) return Blame(own.error().ToString());
    own_ = *own;
    for (int step = 0; step < steps && log_.wrong.empty(); ++step) {
      if (!Step()) return;
    }
    CheckHeld();
  }

 private:
  // Performs one random operation. Returns false if it failed, as happens during a crash.
  bool Step() {
    const std::uint64_t dice = random_.Uniform(200);
    if (dice < 60) return Write();
    if (dice < 92) return WriteIf();
    if (dice < 94) return Load();
    if (dice < 134) return Get();
    if (dice < 174) return ReadState();
    if (dice < 182) return Hold();
    if (dice < 188) return Must(db_.Flush());
    if (dice < 192) return Must(db_.CompactRange());
    if (dice < 196) return Must(db_.SyncWal());
    if (dice < 198) return Copy();
    return Verify();
  }

  void Blame(const std::string& what) {
    if (log_.wrong.empty()) log_.wrong = "thread " + std::to_string(thread_) + ": " + what;
  }
  bool Must(const Status& status) {
    if (!status.ok() && recorder_.failures_ == Failures::kNone) Blame(status.ToString());
    return status.ok();
  }

  // ---- writes -----------------------------------------------------------------------------------

  Commit Begin() {
    return {.id = {thread_, ++log_.last_number}, .called = 0, .returned = kNever, .keys = {}};
  }
  std::string NewValue(const CommitId& id) {
    return ValueOf(id, random_.Uniform(random_.OneIn(large_in_) ? kLarge : 100));
  }
  std::string AnyKey() { return KeyName(random_.Uniform(kKeys)); }

  // Adds one operation to the batch: a write of `key`, or a range delete that starts at it. Within
  // a batch, the last operation on a key wins.
  void AddOperation(WriteBatch& batch, Commit& commit, const std::string& key) {
    const std::uint64_t dice = random_.Uniform(16);
    Status added;
    if (dice < 11) {
      added = batch.Put(key, NewValue(commit.id));
    } else if (dice == 11) {
      added = batch.PutExpiring(key, NewValue(commit.id), kNow + 1);
    } else if (dice == 12) {
      added = batch.PutExpiring(key, NewValue(commit.id), kNow);  // already expired
    } else if (dice < 15 || !key.starts_with("key")) {
      added = batch.Delete(key);
    } else {
      const std::string end = KeyName(kKeys - 1);
      if (key >= end) return AddOperation(batch, commit, key);
      added = batch.DeleteRange(key, end);
      for (std::uint32_t k = 0; k < kKeys; ++k) {
        if (KeyName(k) >= key && KeyName(k) < end) commit.keys[KeyName(k)] = false;
      }
    }
    if (dice < 15 || !key.starts_with("key")) commit.keys[key] = dice < 12;
    Must(added);
  }

  bool Write() {
    Commit commit = Begin();
    WriteBatch batch;
    for (std::uint64_t i = 1 + random_.Uniform(4); i > 0; --i) {
      AddOperation(batch, commit, AnyKey());
    }
    return Write(std::move(batch), std::move(commit)).ok();
  }

  // Adds the commit's mark to the batch (see snapshots.h), writes the batch and records the commit.
  Status Write(WriteBatch batch, Commit commit) {
    Must(batch.Put(MarkName(thread_), std::to_string(commit.id.number)));
    const bool sync = recorder_.writes_ == Writes::kAllSynced || random_.OneIn(3);
    commit.called = recorder_.Tick();
    log_.commits.push_back(std::move(commit));
    Status written =
        db_.Write(batch, {.durability = sync ? Durability::kSync : Durability::kBuffered});
    if (written.ok()) {
      log_.commits.back().returned = recorder_.Tick();
    } else if (written.error().code() != Code::kConflict) {
      Must(written);
    }
    return written;
  }

  bool WriteIf() { return random_.OneIn(3) ? WriteOwn() : WriteShared(); }

  // Conditionally writes the thread's private key. No other thread writes that key, so the
  // precondition must hold.
  bool WriteOwn() {
    const std::string key = OwnName(thread_);
    Commit commit = Begin();
    WriteBatch batch;
    const Snapshot now = db_.GetSnapshot();
    if (random_.OneIn(3)) {
      Must(batch.RequireUnchanged(key, now));
    } else {
      Must(own_ ? batch.RequireEqual(key, *own_) : batch.RequireAbsent(key));
    }
    const Required required{key, AsNumber(own_)};
    const std::string value = NewValue(commit.id);
    const std::uint64_t dice = random_.Uniform(4);
    Must(dice == 0   ? batch.Delete(key)
         : dice == 1 ? batch.PutExpiring(key, value, kNow)
                     : batch.Put(key, value));
    commit.keys[key] = dice > 1;
    if (random_.OneIn(2)) AddOperation(batch, commit, AnyKey());
    log_.required[commit.id.number] = required;
    const Status written = Write(std::move(batch), std::move(commit));
    if (!written.ok() && written.error().code() == Code::kConflict) {
      Blame("a precondition on a key of its own does not hold: " + written.ToString());
    }
    own_ = dice > 1 ? std::optional(value) : std::nullopt;
    return written.ok();
  }

  // Conditionally writes a shared key. The batch is rejected if another thread has changed the key
  // in the meantime.
  bool WriteShared() {
    const std::string key = AnyKey();
    Commit commit = Begin();
    WriteBatch batch;
    std::optional<std::string> found;
    const std::uint64_t dice = random_.Uniform(3);
    const std::optional<Snapshot> snapshot =
        dice == 0 ? std::optional(db_.GetSnapshot()) : std::nullopt;
    if (dice < 2) {
      auto got = db_.Get(key, {.snapshot = snapshot ? &*snapshot : nullptr});
      if (!got.ok()) return Must(got.error());
      found = std::move(*got);
    }
    if (snapshot) {
      Must(batch.RequireUnchanged(key, *snapshot));
    } else {
      Must(found ? batch.RequireEqual(key, *found) : batch.RequireAbsent(key));
    }
    const std::uint64_t number = commit.id.number;
    const std::uint64_t called = recorder_.Tick();
    if (!random_.OneIn(4)) AddOperation(batch, commit, key);
    if (random_.OneIn(2)) AddOperation(batch, commit, AnyKey());
    log_.required[commit.id.number] = {key, AsNumber(found)};
    const Status written = Write(std::move(batch), std::move(commit));
    if (written.ok() || written.error().code() != Code::kConflict) return written.ok();
    log_.commits.pop_back();
    log_.required.erase(static_cast<std::uint32_t>(number));
    ++log_.refused;
    // The conflict says nothing about the key's value in two cases. RequireUnchanged reports only
    // that the key was written, and during a crash the conflicting write may itself have failed.
    if (snapshot || recorder_.failures_ == Failures::kWhileDying) return true;
    log_.seen.push_back({key,
                         {.kind = KeyOp::Kind::kRefused,
                          .value = 0,
                          .called = called,
                          .returned = recorder_.Tick(),
                          .found = AsNumber(found)}});
    return true;
  }

  // Writes some sorted puts as table files, by bulk load or by ingestion.
  bool Load() {
    Commit commit = Begin();
    std::map<std::string, std::string> entries{
        {MarkName(thread_), std::to_string(commit.id.number)}};
    for (std::uint64_t i = 1 + random_.Uniform(4); i > 0; --i) {
      const std::string key = AnyKey();
      entries[key] = NewValue(commit.id);
      commit.keys[key] = true;
    }
    commit.called = recorder_.Tick();
    const std::uint32_t number = commit.id.number;
    log_.commits.push_back(std::move(commit));
    const Status loaded = random_.OneIn(2) ? BulkLoad(entries) : Ingest(entries, number);
    if (loaded.ok()) log_.commits.back().returned = recorder_.Tick();
    return Must(loaded);
  }

  Status BulkLoad(const std::map<std::string, std::string>& entries) {
    auto load = db_.NewBulkLoad();
    if (!load.ok()) return load.error();
    for (const auto& [key, value] : entries) {
      if (Status added = load->Add(key, value); !added.ok()) return added;
    }
    return load->Commit();
  }

  Status Ingest(const std::map<std::string, std::string>& entries, std::uint32_t number) {
    const std::string path = Beside("table", number);
    auto table = TableFileBuilder::Create(path, {.environment = life_.options.environment});
    if (!table.ok()) return table.error();
    for (const auto& [key, value] : entries) {
      if (Status added = table->Add(key, value); !added.ok()) return added;
    }
    if (Status finished = table->Finish(); !finished.ok()) return finished;
    return db_.Ingest(std::vector<std::string>{path}, IngestMode::kMove);
  }

  std::string Beside(const std::string& what, std::uint64_t number) const {
    return life_.beside + what + std::to_string(thread_) + "." + std::to_string(life_.seed) + "." +
           std::to_string(number);
  }

  // ---- reads ------------------------------------------------------------------------------------

  bool Get() {
    const std::string key = AnyKey();
    KeyOp op{.kind = KeyOp::Kind::kRead, .value = 0, .called = recorder_.Tick()};
    std::optional<std::string> value;
    if (random_.OneIn(2)) {
      auto got = db_.Get(key);
      if (!got.ok()) return Must(got.error());
      value = std::move(*got);
    } else {
      auto pinned = db_.GetPinned(key);
      if (!pinned.ok()) return Must(pinned.error());
      if (pinned->has_value()) value = std::string((*pinned)->view());
    }
    op.returned = recorder_.Tick();
    op.value = AsNumber(value);
    log_.seen.push_back({key, op});
    return true;
  }

  bool ReadState() {
    const std::uint64_t called = recorder_.Tick();
    switch (random_.Uniform(3)) {
      case 0: {
        Iterator it = db_.NewIterator();
        // An iterator reads the state at its creation, so the read ends here.
        const std::uint64_t returned = recorder_.Tick();
        return Add(Walk(it), called, returned);
      }
      case 1: {
        const Snapshot snapshot = db_.GetSnapshot();
        const std::uint64_t returned = recorder_.Tick();
        return Add(Read(db_, &snapshot), called, returned);
      }
      default: {
        Scan scan = Read(db_, nullptr);
        return Add(std::move(scan), called, recorder_.Tick());
      }
    }
  }
  bool Add(Scan scan, std::uint64_t called, std::uint64_t returned) {
    scan.called = called;
    scan.returned = returned;
    log_.scans.push_back(std::move(scan));
    return true;
  }

  Scan Read(const Db& db, const Snapshot* snapshot) {
    return ReadAll(db, snapshot, threads_, log_.wrong);
  }
  Scan Walk(Iterator& it) {
    const bool reverse = random_.OneIn(2);
    Scan scan;
    scan.marks.resize(threads_);
    for (reverse ? it.SeekToLast() : it.SeekToFirst(); it.Valid();
         reverse ? it.Prev() : it.Next()) {
      Note(scan, it.key(), it.value(), log_.wrong);
    }
    if (!it.status().ok()) Blame(it.status().ToString());
    return scan;
  }

  // Takes a snapshot and holds it for a long time, while its data is flushed and compacted.
  bool Hold() {
    CheckHeld();
    held_.emplace(db_.GetSnapshot());
    held_iterator_.emplace(db_.NewIterator({{.snapshot = &*held_}, {}, {}, {}}));
    held_sees_ = Read(db_, &*held_);
    return true;
  }
  void CheckHeld() {
    if (!held_) return;
    const Scan again = Read(db_, &*held_);
    const Scan walked = Walk(*held_iterator_);
    if (again.seen != held_sees_.seen || walked.seen != held_sees_.seen) {
      Blame("a snapshot or an iterator that was held has changed");
    }
  }

  // Makes a checkpoint or a backup and reads it. The copy must show the state at some instant
  // during the call that made it.
  bool Copy() {
    const std::string path = Beside("copy", ++copies_);
    const std::uint64_t called = recorder_.Tick();
    const Status made = random_.OneIn(2) ? db_.Checkpoint(path) : BackUp(path);
    const std::uint64_t returned = recorder_.Tick();
    if (!made.ok()) return Must(made);
    auto copy = Db::Open(path, life_.options);
    if (!copy.ok()) return Must(copy.error());
    Must(copy->SetClock([] { return kNow; }));
    return Add(Read(*copy, nullptr), called, returned) && Must(copy->Close());
  }
  Status BackUp(const std::string& target) {
    const std::string repository = life_.beside + "backups" + std::to_string(thread_);
    const BackupOptions options{.progress = {}, .environment = life_.options.environment};
    const auto made = CreateBackup(db_, repository, options);
    return made.ok() ? RestoreBackup(repository, made->id, target, options) : made.error();
  }

  bool Verify() {
    const auto report = db_.Verify({.depth = VerifyDepth::kTree, .progress = {}});
    if (!report.ok()) return Must(report.error());
    if (!report->problems.empty()) Blame("verify: " + report->problems.front());
    return true;
  }

  Recorder& recorder_;
  const std::uint32_t thread_;
  const std::uint32_t threads_;
  const Life& life_;
  Db& db_;
  Log& log_;
  Random random_;
  const std::uint64_t large_in_;    // one in this many values is large
  std::optional<std::string> own_;  // the current value of the thread's private key
  std::uint64_t copies_ = 0;
  std::optional<Snapshot> held_;
  std::optional<Iterator> held_iterator_;
  Scan held_sees_;
};

void Recorder::Work(std::uint32_t thread, const Life& life, int steps) {
  Worker(*this, thread, life).Run(steps);
}

void Recorder::CrashedAt(std::uint64_t moment) {
  for (Log& log : logs_) {
    std::erase_if(log.commits, [&](const Commit& c) { return c.called > moment; });
    for (Commit& commit : log.commits) {
      if (commit.returned > moment) commit.returned = kNever;
    }
    std::erase_if(log.seen, [&](const Seen& seen) { return seen.op.returned > moment; });
    std::erase_if(log.scans, [&](const Scan& scan) { return scan.returned > moment; });
  }
}

void Recorder::Recovered(Db& db) {
  Scan scan = ReadAll(db, nullptr, static_cast<std::uint32_t>(logs_.size()), logs_[0].wrong);
  const std::uint64_t settled = Tick();
  for (std::uint32_t thread = 0; thread < logs_.size(); ++thread) {
    Log& log = logs_[thread];
    std::erase_if(log.commits, [&](const Commit& commit) {
      // Keep every acknowledged commit. If one was lost, the scan recorded below contradicts it and
      // the check fails.
      const bool lost = commit.returned == kNever && commit.id.number > scan.marks[thread];
      log.unknown += commit.returned == kNever ? 1 : 0;
      return lost;
    });
    for (Commit& commit : log.commits) commit.returned = std::min(commit.returned, settled);
  }
  scan.called = settled + 1;
  Tick();
  scan.returned = Tick();
  logs_[0].scans.push_back(std::move(scan));
}

std::string Recorder::Verdict() const {
  std::vector<Commit> commits;
  std::vector<Scan> scans;
  std::map<std::string, std::vector<KeyOp>> keys;
  for (const Log& log : logs_) {
    if (!log.wrong.empty()) return log.wrong;
    commits.insert(commits.end(), log.commits.begin(), log.commits.end());
    scans.insert(scans.end(), log.scans.begin(), log.scans.end());
    for (const Commit& commit : log.commits) {
      const auto required = log.required.find(commit.id.number);
      const bool conditional = required != log.required.end();
      for (const auto& [key, put] : commit.keys) {
        KeyOp op{KeyOp::Kind::kWrite, put ? AsNumber(commit.id) : 0, commit.called,
                 commit.returned};
        if (conditional && required->second.key == key) {
          op.kind = KeyOp::Kind::kReplace;
          op.found = required->second.found;
        }
        keys[key].push_back(op);
      }
      if (conditional && !commit.keys.contains(required->second.key)) {
        keys[required->second.key].push_back(
            {KeyOp::Kind::kRead, required->second.found, commit.called, commit.returned});
      }
    }
    for (const Seen& seen : log.seen) keys[seen.key].push_back(seen.op);
  }
  for (const auto& [key, ops] : keys) {
    if (!IsLinearizable(ops)) return "the operations on " + key + " have no order";
  }
  return FindContradiction(commits, std::move(scans));
}

Recorder::Counts Recorder::counts() const {
  Counts counts;
  for (const Log& log : logs_) {
    counts.commits += log.commits.size();
    counts.refused += log.refused;
    counts.reads += log.seen.size();
    counts.scans += log.scans.size();
    counts.unknown += log.unknown;
  }
  return counts;
}

}  // namespace beachdb::concurrency
