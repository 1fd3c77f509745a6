// Appends the segments to one log, and decides when a node takes over, records a gap or leaves its
// timeline. "Concurrent writers" in docs/internals/formats/archive.md states the rules.
//
// Invariants:
//   1. A segment is created only if the head was last read less than a minute ago. In a directory,
//      the head must also have been there just before.
//   2. The source releases only the batches up to a head that is in its own history.
//   3. A segment whose creation has been attempted stays unchanged until the head moves. The writer
//      therefore recognises it after a lost reply, however late the request takes effect.
//
// What the source says about the head decides the next step:
//
//   Outcome         Standalone server                  Node of a cluster
//   kRead           PrepareSegment                     the same, but a follower first waits
//   kNotRetained    PrepareGapOrPause                  AwaitBatchesOfOthers, and then PrepareGap
//   kNotYet         LeaveTimeline                      AwaitOwnLog
//   kOtherHistory   LeaveTimeline                      reports a foreign head
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "archive/catalog.h"
#include "archive/segment_packer.h"
#include "archive/writer_state.h"
#include "beachdb/result.h"

namespace beachdb::archive {

class SegmentWriter {
 public:
  SegmentWriter(const WriterContext& context, SourceIdentity identity);
  ~SegmentWriter();
  SegmentWriter(const SegmentWriter&) = delete;
  SegmentWriter& operator=(const SegmentWriter&) = delete;

  // Does what is due now, and returns the monotonic time of the next step. After an error, the
  // caller should pause, and then call it again.
  Result<std::uint64_t> Step();

  std::uint64_t timeline() const { return identity_.timeline; }

 private:
  Status TryStep();
  // A follower that stops writes too, because it may have been the leader a moment ago. After a
  // seal, every replica writes, because all of them will soon be deleted.
  bool writes() const { return leads_ || has_taken_over_ || seal_ || (is_stopping_ && head_); }
  // Ends the archiver's work, because the log has reached its seal.
  void Finish();

  // Asks the binding whether this node may write to the archive.
  Status Admit();
  // Tells the binding whose log this is, after a step with this outcome.
  void ReportHead(const Status& stepped) const;
  Status Register();
  // Finds out whether the head is this server's own, without writing anything.
  Status ExamineHead();
  // Reads the head, and calls Advance or Adopt if it has moved.
  Status ReadHead();
  bool IsHeadOld() const;
  // Registers the log again if its description is missing, and then reads the head.
  Status RereadLog();
  // Returns whether the store is a directory that no longer has the head.
  Result<bool> DirectoryLacksHead() const;
  // Forgets what is known about the log if a directory lacks the head, unless that was pruned.
  // The leader then also requests a complete base.
  Status ForgetLostHead();
  // Makes the first of the ready segments the head.
  void Advance();
  // Records the run of this writer's latest segments, once it is long enough.
  Status RecordRun();
  // Drops everything that was prepared, and continues after a head that someone else has written.
  void Adopt(const std::optional<SegmentHeader>& head);
  void AcceptHead();
  void Publish() const;
  // Makes a base due, and keeps the lag until it exists.
  void NoteGap(const SegmentHeader& gap) const;
  void SetLag(std::optional<WriteMark> oldest, std::optional<Point> scanned) const;
  Status SetLagOfDraft() const;
  // Sets the lag when the source cannot read the batches after the head.
  void SetLagOfLostBatches() const;

  // These functions may add a segment to `ready_`.
  Status Prepare();
  Status PrepareFirstSegment();
  Status PrepareSegment();
  Status PrepareGap(std::string_view cause);
  Status PrepareGapOrPause();
  Status PassDamagedHead();
  Status AwaitBatchesOfOthers();
  Status AwaitOwnLog();
  Status LeaveTimeline() const;
  // Polls the head when that is due, and returns whether `polls` polls have found it unchanged.
  Result<bool> HeadStandsStill(int polls);
  // Returns whether this node may write now. A follower takes over if the head stands still.
  Result<bool> MayWrite();
  Error ForeignHead() const;

  Status Upload();
  Result<objects::Creation> Create(const PackedSegment& segment) const;
  Result<objects::Creation> CreateWhilePacking();

  const WriterContext& context_;
  const SourceIdentity identity_;
  DeletionWatch deletions_{identity_.child ? identity_.child->number : cluster::kRootShard};
  const LogCatalog catalog_;

  // These fields are set at the start of each step.
  std::uint64_t interval_nanos_ = 0;
  bool leads_ = false;
  bool is_stopping_ = false;
  std::optional<std::uint64_t> seal_;  // its position
  std::uint64_t wanted_position_ = 0;
  std::uint64_t next_step_nanos_ = 0;

  bool is_admitted_ = false;  // false at first, and after a failure
  bool is_refused_ = false;   // The latest Admit has failed.
  bool is_registered_ = false;
  bool knows_head_ = false;  // false at first, and after a failure
  std::optional<SegmentHeader> head_;
  bool head_is_own_ = false;
  bool head_was_foreign_ = false;  // stays true until a head is accepted
  std::string head_damage_;        // see LogHead
  bool damaged_head_was_own_ = false;
  std::uint64_t head_read_nanos_ = 0;
  std::uint64_t head_read_ms_ = 0;

  std::deque<PackedSegment> ready_;            // up to two segments that follow the head
  std::optional<SegmentPacker> packer_;        // follows them; unset if the log has no segment
  std::string_view gap_cause_;                 // of the gap in `ready_`
  std::uint64_t read_nanos_ = 0;               // when Prepare last began to read the source
  std::optional<std::uint64_t> upload_nanos_;  // when the latest upload began

  SegmentRun run_;  // the latest segments of this writer that no stored run covers

  bool is_paused_ = false;  // stays true until the gap is the head
  Status backlog_;  // is an error while the head stands still before batches that this node lacks
  bool has_taken_over_ = false;
  std::optional<std::uint64_t> poll_nanos_;  // when the next poll is due
  int still_polls_ = 0;
  bool may_be_idle_ = false;  // Those polls have waited for batches that may hold no write.
  std::optional<std::uint64_t> behind_nanos_;  // since when the head is ahead of the leader's log
};

// Returns the step that runs a SegmentWriter for each timeline of the source.
net::PoolTask::Step SegmentWriterStep(const WriterContext& context);

}  // namespace beachdb::archive
