// The work of one turn of a sequencer: the commands that the turn has run, their writes, and their
// replies, which are held back until the writes have committed. The sequencers of a standalone
// server and of a cluster's leader both build their turns with this class.
//
// Thread safety: only the sequencer's thread uses a proposal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "service/evaluator.h"
#include "service/limits/fair_queue.h"
#include "service/pipeline.h"
#include "service/write/write_set.h"

namespace beachdb::service {

class Proposal {
 public:
  static constexpr std::size_t kTurnCommandsMax = 4096;
  // The work limit of one turn (one batch of commands). The sequencer first runs cheap commands and
  // then expensive ones, until it reaches this limit. If expensive commands are waiting, it always
  // runs at least one, so that they do not starve.
  static constexpr std::uint64_t kTurnWorkMax = 2 * kSliceWork;
  static constexpr std::uint64_t kTurnNanosMax = 5 * kSliceNanos;

  // A removal that puts more than this, apart from its receipt, needs large_removal_bytes_left.
  static constexpr std::uint64_t kSmallRemovalBytes = 16u << 10;

  // kRemovals also admits the puts of commands that only remove or move elements.
  enum class MayWrite : std::uint8_t { kAll, kRemovals, kDeletions, kNothing };
  // The commands of one pipeline that ran as part of a batch. Their indexes are [from, to).
  struct PipelineSlice {
    PipelineRef pipeline;
    std::size_t from = 0;
    std::size_t to = 0;
    bool publishes = false;
  };
  // Records whether a command added writes to the batch. kUnknown means that it did, but that the
  // writes may or may not have been applied.
  enum class Effect : std::uint8_t { kNone, kWrote, kUnknown };
  explicit Proposal(Shard& shard)
      : writes(shard.watches, shard.service.memory), service_(shard.service), shard_(shard) {}

  // Takes pipelines from `waiting` and runs their commands, up to the limits of one turn. It takes
  // no further pipeline after `nanos_max`.
  //
  // The thread that runs a turn also applies the earlier ones, and reads wait for that. While
  // `writes.below` is set, a command that may run for seconds therefore stays in `waiting`, and the
  // result is false. The caller should then begin no turn until the earlier ones have finished.
  bool Fill(Evaluator& evaluator, FairQueue& waiting, std::uint64_t nanos_max = kTurnNanosMax);

  // Works like RunNext, for a command that must not be put off. It has the large work limit, and it
  // waits for the disk. The result is nullopt only if the command blocks.
  std::optional<Effect> RunNow(Evaluator& evaluator, Pipeline& pipeline, std::size_t planned);

  // Hands a pipeline whose next command has blocked over to the shard's waiters.
  void Park(PipelineRef pipeline);

  void BuildBatch();  // Appends the writes to `batch`.

  // Finishes a proposal whose batch is committed and applied. It runs the commands' side effects,
  // delivers their pub/sub messages, and appends the pipelines to `answered`.
  void Commit(std::vector<PipelineRef>& answered);

  // Appends the pipelines to `answered`, with the replies that they have.
  void Complete(std::vector<PipelineRef>& answered);

  WriteSet writes;
  std::vector<PipelineSlice> slices;
  std::vector<Effect> effects;      // one for each command in `slices`, in order
  std::vector<PipelineRef> parked;  // the pipelines that have begun to wait in this turn
  WriteBatch batch;
  bool sync = false;
  bool puts = false;          // True if the writes add data.
  bool rewrites = false;      // True if they include the puts of a removal.
  bool changes_data = false;  // True if they may change keys or functions (see own_writes.h).
  std::uint64_t large_removal_bytes_left = UINT64_MAX;
  MayWrite may_write = MayWrite::kAll;
  Status failure;         // why `may_write` is restricted, or why the latest attempt failed
  Status client_refusal;  // An error refuses all writes other than the server's own maintenance.
  bool follows_unsynced = false;  // True if the database may contain writes that are not durable.

 private:
  enum class IfCacheIsFull : std::uint8_t { kWait, kWrite };

  // Runs the pipeline's next command and returns whether it wrote (see Effect). Returns nullopt if
  // the command has not finished (see Evaluator::Run), or must wait for eviction.
  std::optional<Effect> RunNext(Evaluator& evaluator, Pipeline& pipeline, std::size_t planned,
                                IfCacheIsFull if_full);
  // Admits the changes since `mark` to the batch, or returns why their command must be refused.
  Status Admit(const CommandSpec* spec, WriteSet::Mark mark);
  void RunSlice(Evaluator& evaluator, PipelineRef taken, std::size_t planned, FairQueue& waiting);
  // Finds the next place for a pipeline that could not finish its first command.
  void PutOff(PipelineRef pipeline, bool is_blocked, FairQueue& waiting);
  // Runs the blocked commands whose keys have been written since the previous call.
  void ServeWaiters(Evaluator& evaluator);
  void AddServedSlices();
  void InvalidateCaches();
  void Publish();

  Service& service_;
  Shard& shard_;
  // The pipelines that were taken from the queue for this batch but ran no command. They are kept
  // alive because the evaluator's list of keys to prefetch points into them.
  std::vector<PipelineRef> skipped_;
  std::size_t changes_shown_to_waiters_ = 0;
  bool awaits_eviction_ = false;       // It describes the latest command.
  std::uint32_t writes_in_batch_ = 0;  // The time stamp does not count.
  // The waiters that have finished during the current slice. Their slices follow that slice.
  std::vector<std::pair<PipelineSlice, Effect>> served_;
};

// Returns the error for a command that was not applied because of `cause`. A full disk and a
// shutdown keep their own error codes, and any other cause becomes TRYAGAIN.
Error RefusalFor(const Error& cause);

// Adds the deliveries of one committed pub/sub message to `broadcast`. It creates the broadcast if
// that is null and the message has subscribers.
void AddDeliveries(Service& service, std::string_view channel, std::string_view text,
                   bool is_sharded, std::shared_ptr<Broadcast>& broadcast);

}  // namespace beachdb::service
