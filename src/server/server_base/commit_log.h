// The interface through which a standalone server commits writes. The sequencer proposes one batch
// of writes in each of its rounds, which are called turns. Results arrive asynchronously, so that
// tests can delay a proposal or make it fail.
//
// Thread safety: only the sequencer's thread calls BeginTurn, Propose, TakeResult and NoteIdle.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "server_base/log_view.h"

namespace beachdb {

enum class ProposalOutcome : std::uint8_t {
  kCommitted,  // The sequencer must now apply the batch to the database.
  kReplaced,   // The batch was not committed and never will be.
  kUnknown,    // The batch may have been committed, or may still be committed later.
};

struct ProposalResult {
  ProposalOutcome outcome = ProposalOutcome::kCommitted;
  Status why = {};  // the cause, if the outcome is not kCommitted
};

class CommitLog : public LogView {
 public:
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
};

}  // namespace beachdb
