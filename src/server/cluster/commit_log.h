// Who decides that a turn of the sequencer has happened, that a read is not stale, and what time it
// is. It answers later, so that a replicated log can stand behind it.
//
// Thread safety: turns from the sequencer's thread; barriers and time from any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"

namespace beachdb {

enum class ProposalOutcome : std::uint8_t {
  kCommitted,  // the sequencer applies it to the database
  kReplaced,   // it never happened
  kUnknown,    // it may have happened, or happen yet
};

struct ProposalResult {
  ProposalOutcome outcome = ProposalOutcome::kCommitted;
  std::uint64_t index = 0;  // kCommitted: its applied index; 0: the log is the engine's own
  Status why = {};          // of the others
};

class CommitLog {
 public:
  virtual ~CommitLog() = default;

  // Who is told, on any thread, that there is a verdict or that a barrier has passed.
  virtual void OnProgress(std::function<void()> wake) = 0;

  // How many turns may be without a verdict.
  virtual std::size_t depth() const = 0;
  // The time of the turn that is about to be evaluated.
  virtual std::uint64_t BeginTurn() = 0;
  // An empty batch, too: what its turn has read holds only if that is committed.
  virtual void Propose(const WriteBatch& batch) = 0;
  // Of the oldest turn. One that is not committed is that of all later turns, too.
  virtual std::optional<ProposalResult> TakeResult() = 0;
  // No turn is under way any more.
  virtual void NoteIdle() = 0;

  // Once a barrier has passed, the database holds all that was acknowledged before it was asked
  // for.
  virtual std::uint64_t RequestBarrier() = 0;
  virtual bool HasPassed(std::uint64_t barrier) const = 0;

  // Milliseconds since 1970, by which keys end. Never goes back.
  virtual std::uint64_t NowMs() = 0;
  // Returns how far NowMs is ahead of the system clock because that clock was set back. A
  // difference below one second counts as 0.
  virtual std::uint64_t ClockLeadMs() = 0;
};

}  // namespace beachdb
