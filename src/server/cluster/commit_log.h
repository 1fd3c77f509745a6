// The interface through which the server commits writes, makes reads linearizable, and gets the
// time that it uses for TTLs. The sequencer proposes one batch of writes in each of its rounds,
// which are called turns. Results arrive asynchronously, so that a replicated log can implement
// this interface.
//
// Thread safety: only the sequencer's thread calls BeginTurn, Propose, TakeResult and NoteIdle. The
// functions for barriers and time are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"

namespace beachdb {

enum class ProposalOutcome : std::uint8_t {
  kCommitted,  // The sequencer must now apply the batch to the database.
  kReplaced,   // The batch was not committed and never will be.
  kUnknown,    // The batch may have been committed, or may still be committed later.
};

struct ProposalResult {
  ProposalOutcome outcome = ProposalOutcome::kCommitted;
  // The log index of a committed batch, which the database records as its applied index. It is 0 if
  // the engine's WAL serves as the log.
  std::uint64_t index = 0;
  Status why = {};  // the cause, if the outcome is not kCommitted
};

class CommitLog {
 public:
  virtual ~CommitLog() = default;

  // Registers a callback that is called, on any thread, when a proposal has a result or a barrier
  // has passed.
  virtual void OnProgress(std::function<void()> wake) = 0;

  // Returns the maximum number of proposals that may be pending at once.
  virtual std::size_t depth() const = 0;
  // Starts a round (turn) of the sequencer. Returns the time, in milliseconds since 1970, that all
  // commands of that round use as the current time.
  virtual std::uint64_t BeginTurn() = 0;
  // Proposes the batch of writes that the sequencer has built since BeginTurn. The sequencer must
  // propose even an empty batch, because the values that its commands have read are confirmed only
  // when the proposal commits.
  virtual void Propose(const WriteBatch& batch) = 0;
  // Returns the result of the oldest pending proposal, or nullopt if it is undecided. If that
  // proposal did not commit, the same result applies to all later proposals.
  virtual std::optional<ProposalResult> TakeResult() = 0;
  // Tells the log that no proposal is pending any more.
  virtual void NoteIdle() = 0;

  // Requests a read barrier and returns its number. Once the barrier has passed, the database
  // contains every write that was acknowledged before this call.
  virtual std::uint64_t RequestBarrier() = 0;
  virtual bool HasPassed(std::uint64_t barrier) const = 0;

  // Returns the time that decides whether keys have expired, in milliseconds since 1970. This time
  // never decreases.
  virtual std::uint64_t NowMs() = 0;
  // Returns how many milliseconds NowMs is ahead of the system clock because the system clock was
  // set back. Returns 0 if the difference is less than one second.
  virtual std::uint64_t ClockLeadMs() = 0;
};

}  // namespace beachdb
