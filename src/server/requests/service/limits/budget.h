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
// A refusal is TRYAGAIN, unless the request alone needs over three quarters of its limit. The
// margin is necessary because no server is entirely idle, so a growing request never reaches the
// limit.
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
  // Returns whether a refused request that needs this much free memory should be retried.
  bool MayFitLater(std::uint64_t bytes) const { return bytes <= limit_ / 4 * 3; }
  // Counts a refused request in the metrics, and returns the TRYAGAIN error for it.
  Error Refusal() {
    refusals_.Add();
    return RefusalError(/*can_fit=*/true);
  }
  // Returns the error for a refused request. `can_fit` says whether an idle server would accept it.
  static Error RefusalError(bool can_fit) {
    if (can_fit) {
      return TryAgain(
          "clients hold too much of client-memory for this request; retry, send or request less at "
          "once, or raise that option");
    }
    return LimitExceeded(
        "the request is too large for client-memory: send or request less at once, or raise that "
        "option");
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

// The number of bytes that the running command holds in buffers of its own, in total and in charges
// that have an owner.
struct CommandMemory {
  std::size_t used = 0;
  std::size_t owned = 0;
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

  // Also counts this charge in `command`, which must outlive it. Call it before the charge grows.
  void CountIn(CommandMemory& command) { command_ = &command; }

  // Sets the charge to `bytes` without checking any limit. Use it for memory that is already
  // allocated.
  void Set(std::size_t bytes) {
    if (bytes == bytes_) return;
    const std::uint64_t change = bytes - std::exchange(bytes_, bytes);
    budget_.used_.Add(change);
    if (owner_ != nullptr) owner_->used.Add(change);
    if (command_ != nullptr) {
      command_->used += change;
      if (owner_ != nullptr) command_->owned += change;
    }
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
  // exceeded, it returns Refusal. A charge that also covers other requests passes `of_request`.
  Status Grow(std::size_t more) { return Grow(more, bytes_ + more); }
  Status Grow(std::size_t more, std::size_t of_request) {
    return TrySet(bytes_ + more) ? OkStatus() : Refusal(of_request);
  }
  // Counts a request that was refused for lack of memory, and returns its error. `of_request` is
  // the memory that it would need even on an idle server.
  Error Refusal(std::size_t of_request) {
    budget_.refusals_.Add();
    const std::uint64_t shares = kind_ == Kind::kRetained ? 4 : owner_ != nullptr ? 2 : 1;
    return Budget::RefusalError(of_request <= Budget::kSmall ||
                                budget_.MayFitLater(shares * of_request));
  }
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
  CommandMemory* command_ = nullptr;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::service
