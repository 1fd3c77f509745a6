// Keeps a shard's leader from running commands for a moment, so that a backup can copy all shards
// at one instant (see sharding/backup_job.h). The leader still logs the time, and serves reads.
//
//   from                to       when                                            function
//   any                 wanted   a backup asks for the hold                      Begin
//   wanted              held     the leader's turns with commands have finished  Advance
//   wanted, held        off      the time is up, or the replica stops leading    Advance
//   any                 off      the backup needs the hold no longer             End
//
// Thread safety: one thread at a time calls Begin, state and End. The sequencer calls Advance.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutex.h"

namespace beachdb::cluster {

class WriteHold {
 public:
  enum class State : std::uint8_t { kOff, kWanted, kHeld };

  // The hold ends by itself at the monotonic time `deadline`. Until End, the sequencer calls
  // `on_change` after each change of the state. That function must not block or use this object.
  void Begin(std::uint64_t deadline, std::function<void()> on_change) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    deadline_ = deadline;
    term_ = 0;
    on_change_ = std::move(on_change);
    state_ = State::kWanted;
  }
  State state() const { return state_; }
  // Returns the term of the hold if no command has run since it became kHeld, and otherwise 0.
  std::uint64_t End() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    on_change_ = nullptr;
    return state_.exchange(State::kOff) == State::kHeld ? term_ : 0;
  }

  // Returns whether commands must wait. `term` is 0 unless the replica could run commands in it.
  bool Advance(std::uint64_t now, std::uint64_t term, bool has_pending_commands) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (state_ == State::kOff) return false;
    const bool has_ended = term == 0 || (term_ != 0 && term_ != term) || now >= deadline_;
    term_ = term;
    const State next = has_ended              ? State::kOff
                       : has_pending_commands ? State::kWanted
                                              : State::kHeld;
    if (state_.exchange(next) != next) on_change_();
    return !has_ended;
  }

 private:
  Mutex mu_;
  std::atomic<State> state_{State::kOff};  // changes only under mu_
  std::uint64_t deadline_ GUARDED_BY(mu_) = 0;
  std::uint64_t term_ GUARDED_BY(mu_) = 0;
  std::function<void()> on_change_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster
