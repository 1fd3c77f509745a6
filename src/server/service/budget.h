// The memory that clients hold in the server, measured against the option client-memory.
//
// Memory is charged before it is allocated. Three rules leave memory for other clients:
//   - A connection may hold half of the memory that the other connections leave.
//   - Retained memory, which an idle connection can keep for ever, is limited to a quarter of
//     client-memory for each connection and to a half for all of them.
//   - A charge of at most Budget::kSmall is never refused.
//
// Thread safety: a Budget and a ConnectionMemory are thread-safe. A Charge belongs to one thread at
// a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "beachdb/result.h"
#include "service/errors.h"
#include "service/relaxed.h"

namespace beachdb::service {

class Budget {
 public:
  static constexpr std::size_t kSmall = 16u << 10;

  explicit Budget(const Relaxed& limit) : limit_(limit) {}

  std::uint64_t used() const { return used_; }
  std::uint64_t refusals() const { return refusals_; }
  std::size_t left() const {
    const std::uint64_t used = used_, limit = limit_;
    return used < limit ? limit - used : 0;
  }
  // Counts a refusal, and returns its error.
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
  const Relaxed& limit_;
  Relaxed used_;
  Relaxed retained_;
  Relaxed refusals_;
};

// The part of the budget that one connection holds.
struct ConnectionMemory {
  Relaxed used;
  Relaxed retained;
};

// The memory of one buffer or table.
class Charge {
 public:
  // Watches, subscriptions, open scans and queued transactions are retained.
  enum class Kind : std::uint8_t { kTransient, kRetained };

  // REQUIRES: a retained charge has an owner.
  explicit Charge(Budget& budget, std::shared_ptr<ConnectionMemory> owner = nullptr,
                  Kind kind = Kind::kTransient)
      : budget_(budget), owner_(std::move(owner)), kind_(kind) {}
  Charge(const Charge&) = delete;
  Charge& operator=(const Charge&) = delete;
  ~Charge() { Set(0); }

  // Records what is allocated, without a check.
  void Set(std::size_t bytes) {
    if (bytes == bytes_) return;
    const std::uint64_t change = bytes - std::exchange(bytes_, bytes);
    budget_.used_.Add(change);
    if (owner_ != nullptr) owner_->used.Add(change);
    if (kind_ != Kind::kRetained) return;
    budget_.retained_.Add(change);
    owner_->retained.Add(change);
  }
  // Sets the charge to `bytes` if the limits allow that, and returns whether they did. A failure is
  // not counted as a refusal, so the caller can try again with a smaller size.
  bool TrySet(std::size_t bytes) {
    const std::size_t before = bytes_;
    Set(bytes);
    if (IsAllowed()) return true;
    Set(before);
    return false;
  }
  // Charges `more` bytes before they are allocated, or counts a refusal and returns TRYAGAIN.
  Status Grow(std::size_t more) { return TrySet(bytes_ + more) ? OkStatus() : Refusal(); }
  // Counts a refusal and returns its TRYAGAIN error.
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
