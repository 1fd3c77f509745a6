// The turns that a leader's sequencer runs (see service/write/proposal.h), from their commands to
// their replies.
//
// Invariants:
//   1. A leader runs no turn until it has applied an entry of its own term, and knows the time.
//   2. Several turns may be pending. Each reads the writes of those before it.
//   3. A turn has succeeded when its entry is applied. It has failed when an entry of a later term
//      is applied first. A truncation of the log decides nothing, because the entry can return.
//   4. A turn that has written nothing, and has seen no key expire, needs no entry. It waits for
//      the earlier turns, and for a barrier or a later entry that shows that this node still led.
//   5. The commands of a failed turn run again, under whichever leader follows.
//   6. No turn follows a seal. The leader that has proposed it begins none, and a later leader has
//      applied it by invariant 1, unless it was replaced.
//   7. During a hold (see write_hold.h), no turn runs commands, and no seal is proposed.
//   8. In the root, no turn follows the settings of sharding, for which the data was checked.
//   9. No turn runs until the applied cluster version is at least kOldestVersion. The Raft loop
//      raises it (see membership_changes.h), so commands may write every record of that version.
//
// Only the sequencer's thread uses this class.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <list>
#include <optional>

#include "replication/forwarding/forward_receiver.h"
#include "replication/forwarding/forwarder.h"
#include "replication/forwarding/watch_keeper.h"
#include "replication/node_context.h"
#include "replication/turns/applier.h"
#include "server_base/clock_records.h"
#include "service/write/proposal.h"

namespace beachdb::cluster {

// Decides whether the cluster has room for a leader's writes. New values are refused while the
// leader and a majority of the voters still have their reserve, so that deletions and reads keep
// working.
//
// Only the sequencer's thread uses this class.
class SpaceGuard {
 public:
  explicit SpaceGuard(const NodeContext& context) : context_(context) {}

  // Limits what the commands of a new turn may write.
  void Restrict(service::Proposal& proposal);
  // Returns why the turn's entry must not be proposed, if it is too large. Once it is in the log,
  // it would block all later entries. Deletions are always allowed, because they free space.
  Status Admit(const service::Proposal& proposal);

 private:
  // Returns an error unless the leader and a majority of the voters have `bytes` free.
  Status CheckFree(std::uint64_t bytes) const;

  const NodeContext& context_;
  // The bytes that the measurements of the free space may not reflect yet: those of the entries in
  // the current period and in the previous one.
  std::array<std::uint64_t, 2> recent_bytes_{};
  std::uint64_t period_ = 0;
};

class LeaderTurns {
 public:
  enum class Failure : std::uint8_t { kNotApplied, kUnknown };

  LeaderTurns(const NodeContext& context, StepOutput& output, const Applier& applier,
              ForwardReceiver& receiver, WatchKeeper& watches)
      : context_(context),
        service_(context.service),
        shard_(context.shard),
        output_(output),
        applier_(applier),
        receiver_(receiver),
        watches_(watches) {}

  // `term` is the term in which this node now leads, or 0 if it does not lead.
  void SetTerm(std::uint64_t term);
  // Notes the entries that the Raft loop has asked for.
  void NoteRequests(const SequencerInput& input);

  // Starts a turn with commands from `runnable`. Returns false if none is needed or allowed.
  bool Begin(service::FairQueue& runnable);
  // Finishes the turns that an applied entry decides. Returns whether it is the entry of a turn.
  bool OnApplied(const LogEntry& entry, const Entry& content);
  // Commits the oldest turns that have no entry, as far as their barriers have passed.
  void CommitConfirmed();
  void Fail(Failure failure);

  bool empty() const { return turns_.empty(); }
  std::uint64_t last_number() const { return last_number_; }
  // Returns the number up to which all turns have finished.
  std::uint64_t finished_number() const {
    return empty() ? last_number_ : turns_.front().number - 1;
  }

 private:
  struct Turn {
    explicit Turn(service::Shard& shard) : proposal(shard) {}

    service::Proposal proposal;
    std::uint64_t number = 0;
    std::uint64_t term = 0;
    std::uint64_t barrier = 0;  // 0 if the turn has a log entry
    std::uint64_t proposed_at = 0;
    bool steps = false;  // The turn steps the time forward.
  };

  // Says whether any key has ever had a TTL.
  enum class Ttls : std::uint8_t { kNever, kUnknown, kUsed };

  bool leads() const;
  // Tells a hold the state of the turns, and returns whether commands must wait for it.
  bool AdvanceHold();
  Ttls ReadTtls();
  // Reads the date of the next entry, whose time is `time_ms`, at the monotonic time `now`. Returns
  // whether the records of the clocks are due.
  bool ObserveClocks(std::uint64_t now, std::uint64_t time_ms);
  std::uint64_t date_ms() const { return clocks_ ? clocks_->date_ms() : 0; }
  // Runs the turn's commands, and builds its batch. Returns whether they have seen a key expire.
  bool RunCommands(service::Proposal& proposal, service::FairQueue& runnable, std::uint64_t now_ms);
  void Propose(Turn& turn, std::uint64_t now_ms);
  // Proposes the seal, or the emptying of the sealed root, if that is due. Returns whether it was.
  bool ProposeEnd(std::uint64_t now_ms);
  void CommitOldest();
  // Returns the time of the latest entry that was proposed or applied.
  std::uint64_t logged_ms() const { return std::max(proposed_time_ms_, applier_.state().time_ms); }

  const NodeContext& context_;
  service::Service& service_;
  service::Shard& shard_;
  StepOutput& output_;
  const Applier& applier_;
  ForwardReceiver& receiver_;
  WatchKeeper& watches_;
  SpaceGuard space_{context_};

  std::uint64_t term_ = 0;
  std::list<Turn> turns_;  // the pending turns, oldest first
  std::uint64_t last_number_ = 0;
  std::uint64_t last_commands_number_ = 0;  // of the latest turn that may have run commands
  std::uint64_t proposed_time_ms_ = 0;      // of the latest entry that this leader has proposed
  std::uint64_t wanted_time_ms_ = 0;
  bool awaits_earlier_turns_ = false;  // A long command waits (see Proposal::Fill).
  bool wants_comparison_ = false;
  bool wants_step_ = false;
  std::optional<Seal> seal_;  // is set from the request for a seal to the end of the term
  bool has_proposed_seal_ = false;
  bool wants_emptying_ = false;
  bool has_proposed_emptying_ = false;
  std::optional<Ttls> ttls_;             // is read once in each term
  std::optional<ClockRecorder> clocks_;  // is unset at the start of a term
  std::uint64_t previous_date_ms_ = 0;   // of the latest entry, or 0 if it is unknown
};

}  // namespace beachdb::cluster
