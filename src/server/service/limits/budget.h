// Tracks the memory that the server uses on behalf of clients, and limits it to the option
// client-memory.
//
// Code charges memory to the budget before it allocates that memory. Three rules keep one client
// from starving the others:
//   - A connection may use at most half of the memory that the other connections have left free.
//   - Retained memory is memory that an idle connection can keep indefinitely. It is limited to a
//     quarter of client-memory per connection, and to half of client-memory in total.
//   - A charge of at most Budget::kSmall is never refused.
//
// Thread safety: Budget and ConnectionMemory are thread-safe. Only one thread at a time may use a
// Charge.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "beachdb/result.h"
#include "service/errors.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

class Budget {
 public:
  static constexpr std::size_t kSmall = 16u << 10;

  explicit Budget(const RelaxedAtomic& limit) : limit_(limit) {}

  std::uint64_t used() const { return used_; }
  std::uint64_t refusals() const { return refusals_; }
  std::size_t left() const {
    const std::uint64_t used = used_, limit = limit_;
    return used < limit ? limit - used : 0;
  }
  // Counts a refused request in the metrics, and returns the TRYAGAIN error for it.
  Error Refusal() {
    refusals_.Add();
    return RefusalError();
  }
  static Error RefusalError() {
    return TryAgain(
        "clients hold too much of client-memory for this request; retry, send less at once, or "
        "raise that option");
  }

 private:
  friend class Charge;
  const RelaxedAtomic& limit_;
  RelaxedAtomic used_;
  RelaxedAtomic retained_;
  RelaxedAtomic refusals_;
};

// The number of bytes of memory that are accounted to one connection, in total and as retained
// memory (memory that the connection keeps while it is idle).
struct ConnectionMemory {
  RelaxedAtomic used;
  RelaxedAtomic retained;
};

// Accounts for the memory of one buffer or data structure in the server's memory budget. The
// destructor returns the bytes to the budget.
class Charge {
 public:
  // Retained memory is memory that a connection can keep while it is idle: its watched keys,
  // subscriptions, open scans and queued transaction. All other memory is transient.
  enum class Kind : std::uint8_t { kTransient, kRetained };

  // REQUIRES: `owner` is not null if `kind` is kRetained.
  explicit Charge(Budget& budget, std::shared_ptr<ConnectionMemory> owner = nullptr,
                  Kind kind = Kind::kTransient)
      : budget_(budget), owner_(std::move(owner)), kind_(kind) {}
  Charge(const Charge&) = delete;
  Charge& operator=(const Charge&) = delete;
  ~Charge() { Set(0); }

  // Sets the charge to `bytes` without checking any limit. Use it for memory that is already
  // allocated.
  void Set(std::size_t bytes) {
    if (bytes == bytes_) return;
    const std::uint64_t change = bytes - std::exchange(bytes_, bytes);
    budget_.used_.Add(change);
    if (owner_ != nullptr) owner_->used.Add(change);
    if (kind_ != Kind::kRetained) return;
    budget_.retained_.Add(change);
    owner_->retained.Add(change);
  }
  // Sets the charge to `bytes` and returns true, or changes nothing and returns false if that would
  // exceed a memory limit. A failure is not counted in the metrics, so the caller can try again
  // with a smaller size.
  bool TrySet(std::size_t bytes) {
    const std::size_t before = bytes_;
    Set(bytes);
    if (IsAllowed()) return true;
    Set(before);
    return false;
  }
  // Adds `more` bytes to the charge. Call it before allocating them. If a memory limit would be
  // exceeded, it counts a refused request in the metrics and returns TRYAGAIN.
  Status Grow(std::size_t more) { return TrySet(bytes_ + more) ? OkStatus() : Refusal(); }
  // Counts a request that was refused for lack of memory, and returns the TRYAGAIN error for it.
  Error Refusal() { return budget_.Refusal(); }
  Kind kind() const { return kind_; }
  std::size_t bytes() const { return bytes_; }
  const std::shared_ptr<ConnectionMemory>& owner() const { return owner_; }

 private:
  bool IsAllowed() const {
    const bool retained = kind_ == Kind::kRetained;
    if ((retained ? std::size_t{owner_->retained} : bytes_) <= Budget::kSmall) return true;
    const std::uint64_t limit = budget_.limit_;
    if (retained && (owner_->retained > limit / 4 || budget_.retained_ > limit / 2)) return false;
    return budget_.used_ + (owner_ != nullptr ? std::uint64_t{owner_->used} : 0) <= limit;
  }

  Budget& budget_;
  const std::shared_ptr<ConnectionMemory> owner_;
  const Kind kind_;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::service
