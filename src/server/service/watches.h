// The keys that connections watch (WATCH). The sequencer marks a watch when it writes one of its
// keys, so an idle client holds no snapshot and keeps no old version on disk.
//
// A key leaves the table when it is written, so each write visits only watches that it affects for
// the first time.
//
// Thread safety: only the sequencer calls Add, Touch and Undo. A watch may end on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "service/budget.h"
#include "service/relaxed.h"
#include "service/time_units.h"

namespace beachdb::service {

// The keys that one connection watches until its next EXEC.
struct Watch : std::enable_shared_from_this<Watch> {
  Watch(Budget& budget, const std::shared_ptr<ConnectionMemory>& owner)
      : charge(budget, owner, Charge::Kind::kRetained) {}

  std::size_t touches = 0;                   // writes to its keys
  std::uint64_t first_expiry_ms = kForever;  // the earliest expiry of the values that its keys had
  std::atomic<bool> broken{false};           // Any thread sets this if a key could not be watched.
  Charge charge;
  // The mutex of Watches guards these.
  std::set<std::string, std::less<>> keys;
  bool ended = false;
};

class Watches {
 public:
  enum class KeyState : std::uint8_t { kAbsent, kPresent };
  // One change of the table, with what Undo needs.
  struct Step {
    std::shared_ptr<Watch> watch;
    std::string_view key;
    KeyState state;
    bool added;  // false: the key was touched
  };
  using Log = std::vector<Step>;

  // Returns an empty watch. It ends, and frees its keys, with the last copy of the pointer.
  std::shared_ptr<Watch> Begin(Budget& budget, const std::shared_ptr<ConnectionMemory>& owner);
  Status Add(Watch& watch, std::string_view key, KeyState state, Log& log) EXCLUDES(mu_);
  // Mark the watches of the key, or of the keys in [from, to) that have a value.
  void Touch(std::string_view key, Log& log) EXCLUDES(mu_);
  void Touch(std::string_view from, std::string_view to, Log& log) EXCLUDES(mu_);
  void Undo(const Step& step) EXCLUDES(mu_);

 private:
  using Table = std::set<std::pair<std::string_view, Watch*>>;

  Table& TableOf(KeyState state) REQUIRES(mu_) {
    return state == KeyState::kPresent ? present_ : absent_;
  }
  Table::iterator TouchEntry(KeyState state, Table::iterator entry, Log& log) REQUIRES(mu_);
  void End(Watch& watch) EXCLUDES(mu_);

  Relaxed open_;  // Without an open watch, a write takes no lock.
  Mutex mu_;
  Table absent_ GUARDED_BY(mu_);
  Table present_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
