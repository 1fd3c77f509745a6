// Writes a log of an archive from a real database, as an archiver would, and remembers the state
// at every time. The tests of restores compare their results with those states.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "archive/base_record.h"
#include "archive/clock_steps.h"
#include "archive/log_description.h"
#include "archive/segment.h"
#include "base/random.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "objects/object_store.h"
#include "raft_store/applied_state.h"

namespace beachdb::archive {

using ModelState = std::map<std::string, std::string>;

inline Options ModelDbOptions(Environment& environment) {
  return {.memory_budget = 4u << 20,
          .write_buffer = 64u << 10,
          .log = [](LogLevel, std::string_view) {},
          .environment = &environment};
}

// Returns all keys of a database, including those that have expired, or its error under "error".
inline ModelState StateOfDatabase(Environment& environment, const std::string& directory) {
  Result<Db> db = Db::OpenReadOnly(directory, ModelDbOptions(environment));
  if (!db.ok()) return {{"error", db.error().message()}};
  EXPECT_TRUE(db->SetClockMs([] { return std::uint64_t{0}; }).ok());
  ModelState state;
  Iterator it = db->NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) state.emplace(it.key(), it.value());
  if (!it.status().ok()) state.emplace("error", it.status().ToString());
  return state;
}

class ModelLog {
 public:
  static constexpr std::uint64_t kStartMs = 1'600'000'000'000;

  // Creates the database in `directory`, and the log up to its first base.
  ModelLog(Environment& environment, objects::ObjectStore& store, const std::string& directory,
           LogId id, SourceKind source, std::uint64_t start_ms = kStartMs)
      : fs_(environment.file_system()),
        store_(store),
        directory_(directory),
        id_(id),
        source_(source),
        random_(environment.Seed()),
        db_(Db::Open(directory, ModelDbOptions(environment)).value()),
        now_ms_(start_ms) {
    EXPECT_TRUE(db_.SetClockMs([] { return std::uint64_t{0}; }).ok());
    if (source == SourceKind::kCluster) {
      const cluster::Membership members{{cluster::Member{1, true, {"a:1", "a:2"}}},
                                        cluster::kFirstVersion};
      EXPECT_TRUE(cluster::WriteAppliedState(db_, {id.timeline, {1, 1}, start_ms, members}).ok());
    }
    Store(DescriptionName(id),
          EncodeLogDescription({id, source, "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", start_ms}));
    Gap();
    Base();
  }

  LogId id() const { return id_; }
  std::uint64_t now_ms() const { return now_ms_; }
  std::uint64_t position() const { return position_; }
  const ModelState& state() const { return state_; }
  const std::vector<SegmentHeader>& segments() const { return segments_; }
  const std::vector<BaseRecord>& bases() const { return bases_; }

  ModelState StateAt(std::uint64_t time_ms) const {
    return std::prev(states_.upper_bound(time_ms))->second;
  }
  bool CanRestore(std::uint64_t time_ms) const {
    return std::any_of(spans_.begin(), spans_.end(), [&](const auto& span) {
      return span.first <= time_ms && time_ms <= span.second;
    });
  }
  // Returns the time of the latest state that can be restored.
  std::uint64_t latest_ms() const { return std::min(spans_.back().second, now_ms_); }

  void Wait(std::uint64_t ms) { now_ms_ += ms; }

  // Sets the clock, and commits a batch. StateAt and CanRestore do not account for that.
  void StepClock(std::uint64_t to_ms) {
    Upload();
    Store(ClockStepName(id_, {position_, now_ms_, to_ms}), "");
    head_.last_time_ms = now_ms_ = to_ms;
    Commit(1);
  }

  // Commits random batches. Some share their time, and some hold keys that have long expired.
  void Commit(std::uint64_t batches) {
    for (; batches > 0; --batches) {
      now_ms_ += random_.Uniform(3);
      WriteBatch batch;
      for (std::uint64_t count = 1 + random_.Uniform(4); count > 0; --count) AddOperation(batch);
      Append(batch);
    }
  }

  // Commits a key without a TTL, because random batches may leave only expired keys, or none.
  void CommitLastingKey() {
    WriteBatch batch;
    EXPECT_TRUE(batch.Put("k0", "lasting").ok());
    state_["k0"] = "lasting";
    Append(batch);
  }

  // Deletes all keys, in a millisecond of its own.
  void FlushAll() {
    Wait(1);
    WriteBatch batch;
    EXPECT_TRUE(batch.DeleteRange("k", "l").ok());
    state_.clear();
    Append(batch);
    Store(EventName(id_, {now_ms_, position_, LogEventKind::kFlushAll, 0}), "");
    Wait(1);
  }

  // Uploads the batches since the head, if there are any.
  void Upload() {
    if (pending_.empty()) return;
    SegmentBuilder builder(id_, head_.last, head_.last_time_ms);
    for (const TimedBatch& batch : pending_)
      builder.Add(batch.position, batch.time_ms, batch.bytes);
    StoreSegment(std::move(builder).Finish(PointAt(position_)));
  }

  void CommitAndUpload(std::uint64_t batches) {
    Commit(batches);
    Upload();
  }

  // Commits batches that never reach the archive.
  void Gap() {
    Upload();
    Wait(1);
    Commit(3);
    if (!spans_.empty() && spans_.back().second == UINT64_MAX)
      spans_.back() = {std::min(spans_.back().first, head_.last_time_ms), head_.last_time_ms};
    if (head_.last.position > 0)
      Store(EventName(id_, {head_.last_time_ms, head_.last.position, LogEventKind::kGap, 0}), "");
    StoreSegment(EncodeGap(id_, head_.last, PointAt(position_), head_.last_time_ms, now_ms_));
  }

  // Makes a base. `meanwhile` batches are committed before its segment is uploaded.
  void Base(std::uint64_t meanwhile = 0) {
    const std::uint64_t number = bases_.size() + 1;
    const std::string folder = directory_ + "-base-" + std::to_string(number);
    ASSERT_TRUE(db_.Checkpoint(folder).ok());
    BaseRecord record{id_, number, position_, 0, 0, {}};
    CommitAndUpload(meanwhile);
    record.time_ms = now_ms_;
    for (const SegmentHeader& segment : segments_) {
      if (segment.after.position < record.position) record.segment = segment.after.position;
    }
    const std::vector<std::string> names = fs_.List(folder).value();
    for (const std::string& name : names) record.files.push_back(StoreFile(folder, name, number));
    Store(BaseName(id_, number), EncodeBaseRecord(record));
    bases_.push_back(std::move(record));
    if (spans_.empty() || spans_.back().second != UINT64_MAX)
      spans_.emplace_back(now_ms_, UINT64_MAX);
  }

  // Takes random steps, and ends with everything uploaded that no gap has lost.
  void Wander(int steps) {
    for (; steps > 0; --steps) {
      Commit(random_.Uniform(4));
      if (random_.OneIn(2)) Upload();
      if (random_.OneIn(8)) Gap();
      if (random_.OneIn(4)) Base(random_.Uniform(3));
    }
    Upload();
  }

  static Point PointAt(std::uint64_t position) { return {position, (1ull << 32) + position + 1}; }

 private:
  void AddOperation(WriteBatch& batch) {
    const std::string key = "k" + std::to_string(random_.Uniform(10));
    const std::uint64_t choice = random_.Uniform(10);
    if (choice == 0) {
      EXPECT_TRUE(batch.DeleteRange(key, "l").ok());
      state_.erase(state_.lower_bound(key), state_.end());
    } else if (choice == 1) {
      EXPECT_TRUE(batch.Delete(key).ok());
      state_.erase(key);
    } else {
      state_[key] = std::to_string(random_.Next()) + std::string(choice == 2 ? 20'000 : 0, 'v');
      EXPECT_TRUE(batch.PutExpiringMs(key, state_[key], choice == 3 ? 1000 : 0).ok());
    }
  }

  void Append(const WriteBatch& batch) {
    EXPECT_TRUE(db_.Write(batch, {.durability = Durability::kBuffered}).ok());
    position_ += batch.count();
    pending_.push_back({position_, now_ms_, std::string(batch.bytes())});
    states_[now_ms_] = state_;
  }

  void Store(const std::string& name, const std::string& bytes) {
    EXPECT_TRUE(store_.Create(name, bytes).ok()) << name;
  }

  void StoreSegment(const EncodedSegment& segment) {
    pending_.clear();
    head_ = segment.header;
    if (source_ == SourceKind::kBackups) return;
    segments_.push_back(head_);
    Store(SegmentName(id_, head_.after.position), segment.bytes);
  }

  BaseFile StoreFile(const std::string& folder, const std::string& name, std::uint64_t number) {
    const BaseFile* const known = bases_.empty() ? nullptr : bases_.back().Find(name);
    if (known != nullptr && name.ends_with(".sst")) return *known;
    const std::string bytes = fs_.ReadFile(JoinPath(folder, name), kPieceBytes).value();
    FileHasher hasher;
    hasher.Add(bytes);
    Store(PieceName(id_, {number, 1}, name, 0), bytes);
    return {name, bytes.size(), hasher.head_hash(), hasher.hash(), {number, 1}};
  }

  FileSystem& fs_;
  objects::ObjectStore& store_;
  const std::string directory_;
  const LogId id_;
  const SourceKind source_;
  Random random_;
  Db db_;
  std::uint64_t now_ms_;
  std::uint64_t position_ = 0;
  ModelState state_;
  std::map<std::uint64_t, ModelState> states_;  // by time
  std::vector<TimedBatch> pending_;
  SegmentHeader head_;
  std::vector<SegmentHeader> segments_;
  std::vector<BaseRecord> bases_;
  // The times that can be restored. An open span ends at UINT64_MAX.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> spans_;
};

}  // namespace beachdb::archive
