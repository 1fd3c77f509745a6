// Implements WATCH. The sequencer marks a watch as touched when it writes one of the watched keys.
// This needs no snapshot, so an idle client does not keep old versions on disk.
//
// When a watched key is written, it is removed from the table of watched keys. Later writes to that
// key therefore do not spend time on watches that are already marked.
//
// Thread safety: only the sequencer calls Add, Touch and Undo. Any thread may begin or end a watch.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "server_base/slots.h"
#include "service/limits/budget.h"
#include "service/status/relaxed_atomic.h"
#include "service/time_units.h"

namespace beachdb::service {

// The keys that one connection watches until its next EXEC.
struct Watch : std::enable_shared_from_this<Watch> {
  Watch(Budget& budget, const std::shared_ptr<ConnectionMemory>& owner)
      : charge(budget, owner, Charge::Kind::kRetained) {}

  // The number of watched keys that were written. EXEC aborts if it is above 0.
  std::size_t touches = 0;
  // The earliest time at which a watched key expires. EXEC aborts from that time on.
  std::uint64_t first_expiry_ms = kForever;
  // Set, by any thread, if a WATCH command failed. EXEC then aborts.
  std::atomic<bool> broken{false};
  // The next four fields are for a cluster, and only the keeper's thread uses them (see
  // replication/forwarding/watch_keeper.h). The first two identify the watch among those of all
  // nodes.
  std::uint64_t process = 0;
  std::uint64_t number = 0;
  bool is_known_to_leader = false;
  // Set if it is unknown whether a watched key has changed. EXEC then fails with TRYAGAIN.
  bool lost = false;
  // The next two fields are for a sharded cluster, and only the router uses them. The first WATCH
  // binds the watch to its slot.
  std::optional<cluster::Slot> slot;
  bool spans_slots = false;
  Charge charge;
  // The fields `keys` and `ended` are guarded by Watches::mu_.
  std::set<std::string, std::less<>> keys;
  bool ended = false;
};

// Returns the error for the EXEC of a watch that is lost.
Error LostWatchError();

class Watches {
 public:
  enum class KeyState : std::uint8_t { kAbsent, kPresent };
  // One change to the table of watched keys, with the information that Undo needs to reverse it.
  struct Step {
    std::shared_ptr<Watch> watch;
    std::string_view key;
    KeyState state;
    // True if the key was added to the watch, and false if a write to the key marked the watch.
    bool added;
  };
  using Log = std::vector<Step>;

  // Returns a new watch without keys. The watch ends, and its keys are removed from the table, when
  // the last copy of the pointer is destroyed.
  std::shared_ptr<Watch> Begin(Budget& budget, const std::shared_ptr<ConnectionMemory>& owner);
  // Adds `key` to the watch, and records the change in `log`. `state` tells whether the key
  // currently exists. Returns TRYAGAIN if the memory budget does not allow it.
  Status Add(Watch& watch, std::string_view key, KeyState state, Log& log) EXCLUDES(mu_);
  // Reports a write, and marks the affected watches so that their EXEC aborts. The first overload
  // handles a write to one key. The second handles a range delete of [from, to), which affects only
  // watched keys that exist. Both record their changes in `log`.
  void Touch(std::string_view key, Log& log) EXCLUDES(mu_) {
    if (open_ != 0) TouchWatchersOf(key, log);
  }
  void Touch(std::string_view from, std::string_view to, Log& log) EXCLUDES(mu_);
  void Undo(const Step& step) EXCLUDES(mu_);
  std::uint64_t open() const { return open_; }
  // Returns the number of keys that await a write. A key counts once for each watch.
  std::size_t keys() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return absent_.size() + present_.size();
  }

 private:
  using Table = std::set<std::pair<std::string_view, Watch*>>;

  Table& TableOf(KeyState state) REQUIRES(mu_) {
    return state == KeyState::kPresent ? present_ : absent_;
  }
  Table::iterator TouchEntry(KeyState state, Table::iterator entry, Log& log) REQUIRES(mu_);
  void TouchWatchersOf(std::string_view key, Log& log) EXCLUDES(mu_);
  void End(Watch& watch) EXCLUDES(mu_);

  // The number of open watches. While it is 0, a write to a single key does not take the lock.
  RelaxedAtomic open_;
  Mutex mu_;
  Table absent_ GUARDED_BY(mu_);
  Table present_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
