// Rebuilds the records that belong to no key at both ends of an interval: the definitions of
// indexes, their aliases, the libraries of functions, and the receipts of job queues.
//
// The class is not thread-safe, and the arguments must outlive it. It holds the receipts that a
// flush has deleted in memory.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "history/differences.h"
#include "history/key_replay.h"

namespace beachdb::history {

// Returns whether the operation changes an index, an alias or a library for which this shard is
// responsible. Only the shard of slot 0 is responsible for libraries, because the others copy them.
bool WritesOwnDefinition(const BatchOp& op, cluster::ShardNumber shard, const Ownership& owner);

// Returns whether the batch flushes the indexes or the receipts of a database.
bool FlushesCatalog(std::string_view batch);

// The encoded receipts of each stored key, oldest first.
using ReceiptsByQueue = std::map<std::string, std::vector<std::string>, std::less<>>;

class CatalogReplay {
 public:
  CatalogReplay(Reading& reading, const Family& family, const RemoteBase& base,
                std::unique_ptr<File> spool)
      : reading_(reading), family_(family), base_(base), spool_(std::move(spool)) {}

  Status SpoolBatch(const Commit& commit, std::string_view batch);

  // Returns the receipts that were open at the start of the interval, and that a flush has deleted
  // in it. It calls the optional `visit` if the interval may have changed a definition. It creates
  // a database in `directory`.
  Result<ReceiptsByQueue> Compare(const FinalShard& shard, const std::string& directory,
                                  const CatalogVisitor& visit);

 private:
  Status CopyFromBase(Db& target);
  Status Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, Db& target,
               const std::function<Status(const BatchOp&)>& before_flush);

  Reading& reading_;
  const Family& family_;
  const RemoteBase& base_;
  Spool spool_;
  std::map<cluster::ShardNumber, SpooledLog> spooled_;
  bool changes_definitions_ = false;  // in the interval
  bool flushes_receipts_ = false;
};

}  // namespace beachdb::history
