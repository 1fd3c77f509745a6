// Replays the writes of a family's matching keys in a scratch database, and tells what each batch
// of the interval has done to each key.
//
//   1. Download the logs once, and spool the operations that concern matching keys.
//   2. Copy from the base only the keys that the interval writes, or deletes as part of a range.
//   3. Apply the batches before the interval, take a snapshot, and apply those in the interval.
//
// The shards of a family share the database, because each of them changes only its own keys.
// The class is not thread-safe, and the arguments must outlive it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "history/effect.h"
#include "history/family_logs.h"
#include "history/scratch.h"

namespace beachdb::history {

// The batches of one log in a spool.
struct SpooledLog {
  Spool::Extent& ExtentOf(const Commit& commit) { return commit.is_in_interval ? during : before; }

  Spool::Extent before;
  Spool::Extent during;
};

inline constexpr const char* kWritesAtStart =
    "selected keys were written exactly at the time --from, and those writes count as earlier: if "
    "they belong to the accident, use the position before them, or an earlier time";

class KeyReplay {
 public:
  using EffectVisitor = std::function<Status(const Commit&, std::string_view stored_key, Effect)>;

  // With kSkip, all plain strings are empty. `directory` must exist.
  KeyReplay(Reading& reading, const Family& family, const RemoteBase& base,
            const KeyMatcher& matcher, std::string directory, types::ScanValues values)
      : reading_(reading),
        family_(family),
        base_(base),
        matcher_(matcher),
        directory_(std::move(directory)),
        values_(values) {}

  // Visits the effects in the order of each log. The optional `also` sees each downloaded batch.
  Result<EndsByShard> Run(const EffectVisitor& visit, const BatchVisitor& also = {});

  // The database has the visited keys at the end of the interval, and the snapshot has them at its
  // start. REQUIRES: Run has visited an effect, and has succeeded.
  const Db& db() const { return *state_; }
  const Snapshot& start() const { return *start_; }
  // Returns whether the interval starts at a time, and matching keys were written in that
  // millisecond. Those writes precede the interval.
  bool has_writes_at_start() const { return has_writes_at_start_; }

 private:
  using RecordVisitor = std::function<Status(const types::Record&)>;

  Status SpoolBatch(const Commit& commit, std::string_view batch);
  Status VisitSpool(Spool::Extent SpooledLog::*part, const BatchVisitor& visit);
  Status ReachStart();
  Status NoteWrittenKeys(Db& keys, Db& ranges);
  Status CopyFromBase(const Db& keys, const Db& ranges);
  Status ApplyEarlierBatches(const Db& keys);
  Status ApplyAndJudge(const Commit& commit, std::string_view batch, const EffectVisitor& visit);
  // Deletes the shard's own keys in the range of `op`, each after a call of the optional `visit`.
  Status DeleteOwnKeys(const Commit& commit, const BatchOp& op, const RecordVisitor& visit);

  Reading& reading_;
  const Family& family_;
  const RemoteBase& base_;
  const KeyMatcher& matcher_;
  const std::string directory_;
  const types::ScanValues values_;

  std::optional<Spool> spool_;
  std::map<cluster::ShardNumber, SpooledLog> spooled_;
  bool has_writes_at_start_ = false;
  bool interval_has_writes_ = false;
  bool interval_deletes_ranges_ = false;
  std::optional<Db> state_;
  std::optional<Snapshot> start_;
};

}  // namespace beachdb::history
