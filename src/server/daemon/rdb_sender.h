// Produces the RDB file with which a connection answers SYNC:
//
//   "$EOF:" mark "\r\n" file mark          (the mark is 40 random characters)
//
// Each transfer has a thread that runs an export (see saving/node_export.h). The
// thread hands one piece at a time to the connection and waits until that piece is taken, so a slow
// client delays only its own transfer.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "rdb/writer.h"
#include "service/auth/login.h"
#include "service/service.h"

namespace beachdb::server {

// The state that a connection and its thread share. Thread safety: thread-safe.
class RdbTransfer {
 public:
  static constexpr std::size_t kPieceBytesMax = 256u << 10;
  struct Piece {
    std::string bytes;                            // empty if the thread has none ready
    std::optional<Status> result = std::nullopt;  // set if no further piece follows
  };

  RdbTransfer(service::Service& service, net::Network& network, std::uint64_t connection,
              service::Login login, rdb::Product product)
      : service_(service),
        network_(network),
        connection_(connection),
        login_(std::move(login)),
        product_(product) {}

  // Returns the next piece without blocking. The thread wakes the connection when it has another.
  Piece Take() EXCLUDES(mu_);
  // Makes the thread stop soon and release its snapshot.
  void Cancel() EXCLUDES(mu_);

 private:
  friend class RdbSender;

  Status WriteFile() EXCLUDES(mu_);
  Status Offer(std::string_view bytes) EXCLUDES(mu_);
  void Finish(Status result) EXCLUDES(mu_);

  service::Service& service_;
  net::Network& network_;
  const std::uint64_t connection_;
  const service::Login login_;
  const rdb::Product product_;
  Mutex mu_;
  CondVar taken_;
  Piece piece_ GUARDED_BY(mu_);
  bool is_cancelled_ GUARDED_BY(mu_) = false;
};

// Owns the threads of all transfers. Thread safety: Start is thread-safe. Lifetime: the destructor
// waits for the threads, so all transfers must have finished or been cancelled before.
class RdbSender {
 public:
  static constexpr std::size_t kTransfersMax = 4;

  RdbSender(service::Service& service, net::Network& network)
      : service_(service), network_(network) {}

  // Starts a transfer for the connection. Returns TRYAGAIN if kTransfersMax are running.
  Result<std::shared_ptr<RdbTransfer>> Start(std::uint64_t connection, const service::Login& login,
                                             rdb::Product product);

 private:
  struct Slot {
    // The slot is in use until both Start and the thread have released it.
    std::atomic<int> users{0};
    std::unique_ptr<net::Thread> thread;
  };

  service::Service& service_;
  net::Network& network_;
  std::array<Slot, kTransfersMax> slots_;
};

}  // namespace beachdb::server
