// Rebuilds chosen bodies of collections at both ends of an interval. A rename can give any body to
// a matching key, so the writes of all bodies are spooled until the keys have been replayed.
//
// The class is not thread-safe, and the arguments must outlive it.
#pragma once

#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "history/key_replay.h"

namespace beachdb::history {

class BodyReplay {
 public:
  BodyReplay(Reading& reading, const RemoteBase& base, std::unique_ptr<File> spool)
      : reading_(reading), base_(base), spool_(std::move(spool)) {}

  Status SpoolBatch(const Commit& commit, std::string_view batch);

  // Brings the bodies whose types::BodyKey is in `wanted` to their state at the end of the
  // interval, and returns a snapshot of its start. Siblings assign the same IDs, so each shard
  // needs an empty `target` of its own.
  Result<Snapshot> Rebuild(const FinalShard& shard, const Db& wanted, Db& target);

 private:
  Status Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, const Db& wanted,
               Db& target);

  Reading& reading_;
  const RemoteBase& base_;
  Spool spool_;
  std::map<cluster::ShardNumber, SpooledLog> spooled_;
};

}  // namespace beachdb::history
