// Writes Redis's snapshot file for the requests in service/saving/saves.h, for the save points, and
// for a graceful stop. It exports on a thread of its own, so no client waits for it except in SAVE.
// A failure is reported, and changes nothing else.
//
// After each save, the points rest for 19 times its duration. They therefore take at most a
// twentieth of the time, however large the data is.
//
// Thread safety: none. The thread that starts and stops the server calls all methods.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "daemon/saving/space_guard.h"
#include "net/network.h"
#include "predecessor/redis_directory.h"
#include "service/saving/saves.h"
#include "service/service.h"

namespace beachdb::server {

class SaveTarget;

class Saver {
 public:
  // `low_space_mark` returns the free disk space below which this node refuses new data.
  Saver(service::Service& service, net::Network& network, predecessor::RedisDirectory& files,
        std::function<std::uint64_t()> low_space_mark)
      : service_(service),
        network_(network),
        files_(files),
        low_space_mark_(std::move(low_space_mark)) {}
  Saver(const Saver&) = delete;
  Saver& operator=(const Saver&) = delete;
  ~Saver() { Stop(); }

  // REQUIRES: `files` is open.
  Status Start();
  // Gives up the running save, and makes all requests fail.
  void Stop();
  // Runs the save of a graceful stop on the calling thread, unless the file is current and no
  // client has asked for it. REQUIRES: Stop has been called. In a cluster, the node still takes
  // part, and its reactors run.
  Status SaveAtStop();

 private:
  using Cause = service::Saves::Cause;
  struct Exported {
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
    std::uint64_t seqno = 0;
  };

  // Runs the next save if one is due. Returns the time to wait before the next call.
  std::uint64_t Step();
  bool IsPointDue() const;
  // Runs a save, and reports its outcome.
  Status Save(Cause cause);
  // Returns the time of the new file, in seconds since 1970.
  Result<std::uint64_t> WriteFile();
  Result<Exported> Export(File& file, SaveTarget& target) const;
  Result<SpaceGuard::Reserve> ChooseReserve() const;
  Status AwaitAcknowledgedWrites() const;

  service::Service& service_;
  service::Saves& saves_ = *service_.saves;
  net::Network& network_;
  predecessor::RedisDirectory& files_;
  const std::function<std::uint64_t()> low_space_mark_;

  // The thread uses the next four fields while it exists. The times are monotonic.
  std::uint64_t saved_at_ = service_.clock.MonotonicNanos();
  std::uint64_t rests_until_ = 0;
  bool lacks_file_ = false;
  std::set<std::string_view> logged_warnings_;

  std::unique_ptr<net::Poller> timer_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::server
