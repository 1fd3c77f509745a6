// The types with which one node makes all others run CLIENT KILL, PAUSE or UNPAUSE.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

// The conditions of CLIENT LIST and CLIENT KILL that have the same meaning on every node. A
// connection must meet all that are set.
struct ClientConditions {
  enum class Type : std::uint8_t { kAny, kNormal, kPubsub, kReplication };

  Type type = Type::kAny;
  std::optional<std::string> address = {}, local_address = {}, user = {};
  std::uint64_t age_seconds_min = 0;

  static void Fields(auto& self, auto& visit) {
    visit(self.type, self.address, self.local_address, self.user, self.age_seconds_min);
  }
};

struct ClientAction {
  static constexpr std::uint32_t kVersion = 4;  // The cluster needs this version to send one.

  enum class What : std::uint8_t { kKill, kPauseWrites, kPauseAll, kUnpause };

  bool pauses() const { return what == What::kPauseWrites || what == What::kPauseAll; }

  What what = What::kUnpause;
  std::uint64_t pause_ms = 0;
  ClientConditions victims = {};  // for kKill

  static void Fields(auto& self, auto& visit) { visit(self.what, self.pause_ms, self.victims); }
};

// One action on its way to the other nodes, with their answers. The command that has begun the
// round polls it, and the root's loop fills it in. Thread safety: thread-safe.
class ClientRound {
 public:
  struct Progress {
    std::vector<NodeId> awaited;  // the nodes that have not answered
    std::uint64_t killed = 0;     // the connections that were closed so far, on all nodes
  };

  // The times are monotonic nanoseconds.
  ClientRound(ClientAction round_action, Progress start, std::uint64_t now, std::uint64_t timeout)
      : action(std::move(round_action)),
        began_at(now),
        deadline(now + timeout),
        progress_(std::move(start)) {}

  void NoteAnswer(NodeId node, std::uint64_t killed) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (std::erase(progress_.awaited, node) != 0) progress_.killed += killed;
  }
  Progress progress() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return progress_;
  }

  const ClientAction action;
  const std::uint64_t began_at;
  const std::uint64_t deadline;  // The action is not sent from this time on.

 private:
  mutable Mutex mu_;
  Progress progress_ GUARDED_BY(mu_);
};

}  // namespace beachdb::cluster
