// Lets the watches (WATCH) of this node's clients survive a change of leader.
//
// The leader holds a watch, and forgets it with its term or with its link to this node. This node
// therefore also compares every entry that it applies with the watched keys. Before the next WATCH
// or EXEC of a forgotten watch goes to a leader, the watch is renewed:
//
//   1. A WATCH of all its keys is sent. The leader notices every write from then on.
//   2. A read barrier makes this node apply all earlier writes.
//   3. If one of those has changed a watched key, EXEC will reply null. If this node cannot tell,
//      for example because a snapshot has replaced entries, EXEC will fail with TRYAGAIN.
//
// A split works like a change of leader. The keeper of the child that owns the keys takes the watch
// over before it sees the child's first entry.
//
// Thread safety: none (see client_side.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/forwarding/forwarder.h"
#include "replication/forwarding/open_watch.h"
#include "replication/node_context.h"
#include "service/write/watches.h"

namespace beachdb::cluster {

class WatchKeeper {
 public:
  WatchKeeper(const NodeContext& context, StepOutput& output)
      : context_(context), output_(output) {}

  // Returns whether a pipeline of this node may go to the leader now. Otherwise it keeps the
  // pipeline, and returns it to StepOutput::waiting after the renewal.
  bool Admit(const service::PipelineRef& pipeline);
  // Notes that an admitted pipeline goes to a leader that will not report where its watches begin.
  void NoteUnreported(const service::Pipeline& pipeline);
  void NoteLeaderHasForgotten() { ++epoch_; }

  // `keys` may include those of other nodes.
  void OnWatched(TurnPosition turn, std::span<const WatchedKey> keys);
  void OnApplied(std::uint64_t term, const Entry& content);
  void OnSnapshot();
  // Forgets all watches, and returns those that the children can continue. The pipelines that await
  // a renewal go back to StepOutput::waiting.
  std::vector<OpenWatch> OnSeal();
  // Continues each of the parent's watches whose keys this shard owns.
  void Inherit(std::span<const OpenWatch> watches);

  // Takes the replies to renewals out of StepOutput::answered, and finishes the renewals.
  void Advance();
  bool empty() const { return kept_.empty(); }
  bool awaits_barrier() const { return !renewing_.empty(); }
  // Forgets the watches that have ended, and tells `leader` unless that is 0.
  void Sweep(NodeId leader);

 private:
  // The values are ordered, so that the verdict on a watch is the highest one of its keys.
  enum class KeyVerdict : std::uint8_t { kUnchanged, kUnknown, kChanged };

  struct Kept {
    explicit Kept(service::Budget& budget)
        : charge(budget, std::make_shared<service::ConnectionMemory>(),
                 service::Charge::Kind::kRetained) {}

    std::weak_ptr<service::Watch> watch;
    std::uint64_t epoch = 0;  // the value of epoch_ when the leader got the watch
    // This is the verdict so far. The keys are kept only while it is kUnchanged.
    KeyVerdict verdict = KeyVerdict::kUnchanged;
    std::map<std::string, KeyHistory, std::less<>> keys;
    std::uint64_t first_expiry_ms = service::kForever;
    service::Charge charge;

    // The remaining fields describe a renewal in progress.
    service::PipelineRef renewal;
    std::uint64_t barrier = 0;  // 0 until the renewal has its reply
    std::vector<service::PipelineRef> held;
  };

  // Gives the watch a new number, and starts to keep it.
  Kept& Keep(const std::shared_ptr<service::Watch>& watch);
  Kept& KeptFor(const std::shared_ptr<service::Watch>& watch);
  void AddKey(Kept& kept, std::string_view key);
  void Settle(Kept& kept, KeyVerdict verdict);
  // Prepares the watch for a leader that does not know it.
  void Rebind(Kept& kept, service::Watch& watch) const;
  void Renew(Kept& kept, const std::shared_ptr<service::Watch>& watch,
             const service::Pipeline& next);
  void FinishRenewal(Kept& kept);
  static void ApplyVerdict(const Kept& kept, service::Watch& watch);

  const NodeContext& context_;
  StepOutput& output_;
  std::uint64_t epoch_ = 0;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Kept> kept_;                     // by Watch::number
  std::set<std::pair<std::string_view, Kept*>> watchers_;  // The keys point into Kept::keys.
  std::set<std::uint64_t> renewing_;  // the numbers of the watches that are being renewed
};

}  // namespace beachdb::cluster
