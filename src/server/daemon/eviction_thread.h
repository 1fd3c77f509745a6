// Runs a shard's evictor (eviction/evictor.h) when the sequencer asks for it, and with each round
// of the sweeper, which covers expired keys, a few writes, and a new share of the limit.
//
// Thread safety: thread-safe after Start.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "daemon/server_command.h"
#include "net/network.h"
#include "replication/task_thread.h"
#include "service/shard.h"

namespace beachdb::eviction {
class Evictor;
}

namespace beachdb::server {

class EvictionThread {
 public:
  // The steps run in `pool` unless it is null.
  EvictionThread(service::Shard& shard, net::Network& network, net::TaskPool* pool,
                 CommandSender::Submit submit);
  EvictionThread(const EvictionThread&) = delete;
  EvictionThread& operator=(const EvictionThread&) = delete;
  ~EvictionThread();

  Status Start();
  void Tick();

 private:
  void Wake();
  void Step();
  void SendTicket(std::string ticket);
  void WarnOfSparedData(std::uint64_t now);

  service::Shard& shard_;
  const CommandSender::Submit submit_;
  std::atomic<bool> is_woken_{false};

  // Only the thread uses the following fields.
  const std::unique_ptr<eviction::Evictor> evictor_;
  std::uint64_t retry_at_ = 0;
  std::uint64_t next_error_at_ = 0;
  std::uint64_t next_report_at_ = 0;
  std::optional<bool> logged_problem_;  // whether the latest logged report was a problem

  cluster::TaskThread thread_;  // It comes last, so that it stops first.
};

}  // namespace beachdb::server
