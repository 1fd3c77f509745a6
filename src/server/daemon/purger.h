// Removes the foreign keys that a shard has inherited from its parent (see
// service/sharded/ownership.h).
//
//  1. Once Shard::may_purge is set, the leader makes one pass over the engine's keys in ascending
//     order: the hashed databases, the owner records of the bodies, and the expiry index. It sends
//     one small step at a time to the sequencer, where clients' writes run in between. Each step
//     stores its position, so any leader can continue (see commands/keys/sweep.cc).
//  2. Each replica that sees the end of the pass compacts its tables, a few at a time.
//  3. The replica then sets Shard::is_purged.
//
// Thread safety: one thread calls Tick.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "daemon/server_command.h"
#include "net/network.h"
#include "replication/task_thread.h"
#include "service/shard.h"

namespace beachdb::server {

class Purger {
 public:
  // REQUIRES: the shard has a layout.
  Purger(service::Shard& shard, net::Network& network, net::TaskPool& pool,
         CommandSender::Submit submit)
      : shard_(shard), sender_(shard, std::move(submit)), thread_(network, &pool) {}

  // Begins a round if one is due, and returns the time of the next.
  std::uint64_t Tick(std::uint64_t now);

 private:
  enum class Stage : std::uint8_t { kUnknown, kDeleting, kCompacting, kDone };

  void RunRound();
  // Does the next piece of work, and returns the time to wait before the next one.
  Result<std::uint64_t> Advance();
  Status SendStep(const Db& db, const std::string& position);
  Status CompactSomeTables(Db& db);
  void Warn(const Error& error);

  service::Shard& shard_;
  std::atomic<std::uint64_t> pause_{0};  // in nanoseconds, between two rounds
  std::uint64_t last_round_at_ = 0;

  // The thread uses the following fields, and Tick does while the thread is idle.
  CommandSender sender_;
  std::string db_path_;  // identifies the database that the stage describes
  Stage stage_ = Stage::kUnknown;
  std::string next_compacted_key_;
  std::uint64_t next_warning_at_ = 0;

  cluster::TaskThread thread_;  // It comes last, so that it stops first.
};

}  // namespace beachdb::server
