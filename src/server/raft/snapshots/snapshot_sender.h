// Serves snapshots to other nodes, on its own threads. A snapshot is a checkpoint of the database,
// which is made of hard links when a node asks for it and is dropped afterwards.
//
// Thread safety: thread-safe. No method other than the destructor blocks.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/logger.h"
#include "base/mutex.h"
#include "net/network.h"
#include "peers/channel.h"
#include "server_base/ids.h"
#include "server_base/served_db.h"

namespace beachdb::cluster {

class SnapshotSender {
 public:
  // `directory` is the data directory. `bytes_per_second` returns the current limit for all
  // transfers together, or 0 for no limit.
  SnapshotSender(net::Network& network, ServedDb& db, std::string directory,
                 std::function<std::uint64_t()> bytes_per_second, const Logger& logger);
  ~SnapshotSender();  // Cancels the transfers, and removes their checkpoints.

  // Answers the requests of a SnapshotFetcher on `channel`. It replaces any earlier channel of the
  // same node, and keeps that node's checkpoint so that an interrupted transfer can resume.
  void Serve(std::unique_ptr<Channel> channel);

  // Returns an index that is at most that of every checkpoint that exists or is being made, or
  // nullopt if there is none. The log must keep the entries after it. The index of a completed
  // transfer still counts for five seconds, in which the other node installs the snapshot. A
  // checkpoint does not count while its fetch keeps failing at the same point.
  std::optional<std::uint64_t> OldestIndex() const;

  // Returns the corruption that this node has found in its own database after another node had
  // rejected a snapshot, or OK.
  Status damage() const EXCLUDES(state_mu_);

  // Returns the number of snapshots that were transferred completely.
  std::uint64_t completed() const;

 private:
  class Transfer;

  // Returns the time at which a message of `bytes` bytes may be sent under the rate limit.
  std::uint64_t ScheduleSend(std::uint64_t bytes) EXCLUDES(state_mu_);

  net::Network& network_;
  ServedDb& db_;
  const std::string directory_;
  const std::function<std::uint64_t()> bytes_per_second_;
  const Logger logger_;
  std::atomic<std::uint64_t> checkpoints_;  // the number of the latest checkpoint
  std::atomic<std::uint64_t> completed_{0};

  mutable Mutex state_mu_;
  Status damage_ GUARDED_BY(state_mu_);
  std::uint64_t next_send_nanos_ GUARDED_BY(state_mu_) = 0;

  mutable Mutex mu_;  // is locked before the mutex of a Transfer
  std::map<NodeId, std::unique_ptr<Transfer>> transfers_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster
