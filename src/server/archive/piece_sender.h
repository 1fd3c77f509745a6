// Creates objects on a few threads, so that the latency of the store does not limit an upload.
//
// Thread safety: only one thread may call the methods.
//
// Errors: the first failure is kept, and all later calls return it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

class PieceSender {
 public:
  PieceSender(objects::ObjectStore& store, net::Network& network, std::size_t in_flight_max)
      : store_(store), network_(network), in_flight_max_(in_flight_max) {}
  // Waits for the pieces that are in flight.
  ~PieceSender();
  PieceSender(const PieceSender&) = delete;
  PieceSender& operator=(const PieceSender&) = delete;

  // Waits until fewer than `in_flight_max` pieces are in flight, and then starts to send this one.
  // REQUIRES: no other writer uses the name, so that an existing object is this piece.
  Status Send(std::string name, std::string bytes) EXCLUDES(mu_);
  // Waits until no piece is in flight.
  Status Finish() EXCLUDES(mu_);

  // Returns the size of the pieces that the store has confirmed.
  std::uint64_t confirmed_bytes() const EXCLUDES(mu_);

 private:
  struct Piece {
    std::string name;
    std::string bytes;
  };

  void Run() EXCLUDES(mu_);
  // Takes the first piece of the queue and sends it. It releases the lock meanwhile.
  void SendFirst() REQUIRES(mu_);

  objects::ObjectStore& store_;
  net::Network& network_;
  const std::size_t in_flight_max_;

  mutable Mutex mu_;
  CondVar changed_;
  std::deque<Piece> queue_ GUARDED_BY(mu_);
  std::size_t in_flight_ GUARDED_BY(mu_) = 0;  // includes the queue
  std::uint64_t confirmed_bytes_ GUARDED_BY(mu_) = 0;
  Status status_ GUARDED_BY(mu_);
  bool ends_ GUARDED_BY(mu_) = false;

  std::vector<std::unique_ptr<net::Thread>> threads_;  // last, so that they are joined first
};

}  // namespace beachdb::archive
