#include "archive/segment_writer.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "archive/admission.h"
#include "archive/binding.h"
#include "archive/lag_watch.h"
#include "archive/log_head.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "raft_store/offline.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kHeadAgeMaxMs = 60'000;
constexpr std::uint64_t kRunSegments = 256;  // see missing_segments.h
constexpr std::uint64_t kHeadPollNanos = 10 * kOneSecondNanos;
constexpr int kPollsBeforeTakeover = 1;
// A node that has the batches needs a pause after a failure and two polls to take over.
constexpr int kPollsBeforeGap = 6;
static_assert(kPollsBeforeGap * kHeadPollNanos > kStoreBackoffMaxNanos + 2 * kHeadPollNanos);
constexpr int kPollsBeforeIdle = 2 * kPollsBeforeGap;
constexpr std::uint64_t kLeaderBehindNanosMax = 60 * kOneSecondNanos;
constexpr std::uint64_t kIdentityPollNanos = kOneSecondNanos / 10;
constexpr std::uint64_t kSegmentBackoffMinNanos = kOneSecondNanos / 10;
// The pause after an error that only an operator can end.
constexpr std::uint64_t kRefusalPauseNanos = 10 * kOneSecondNanos;

constexpr std::string_view kGapOfLostBatches =
    "the server no longer has the next writes: check the store, the free disk space and "
    "archive-buffer";
constexpr std::string_view kGapOfFullDisk = "the server's disk was nearly full";
constexpr std::string_view kGapOfDamage = "its last segment is damaged: check the store";
constexpr std::string_view kGapOfRecovery = "the shard was recovered after the loss of its quorum";

}  // namespace

SegmentWriter::SegmentWriter(const WriterContext& context, SourceIdentity identity)
    : context_(context),
      identity_(std::move(identity)),
      catalog_(context.store, {identity_.timeline, identity_.child ? identity_.child->number : 0}) {
  context_.state.Update([&](WriterFacts& facts) {
    facts.log = LogFacts();
    facts.log.id = catalog_.log();
  });
}

SegmentWriter::~SegmentWriter() {
  if (ArchiveBinding* const binding = context_.options.binding)
    binding->NoteHead(catalog_.log(), ArchiveBinding::Head::kUnknown);
}

Result<std::uint64_t> SegmentWriter::Step() {
  const WriterFacts facts = context_.state.facts();
  const bool was_stopping = std::exchange(is_stopping_, facts.is_stopping);
  if (is_stopping_ && !was_stopping && context_.options.is_directory) knows_head_ = false;
  wanted_position_ = facts.log.wanted_position;
  interval_nanos_ = context_.options.schedule().interval_nanos;
  const bool has_led = std::exchange(leads_, context_.source.leads());
  // A follower's head is usually some seconds old.
  if (leads_ && !has_led) knows_head_ = false;
  if (facts.requests.made > facts.requests.ready) knows_head_ = false;
  if (leads_) has_taken_over_ = false;
  const bool was_sealed = std::exchange(seal_, context_.source.seal_position()).has_value();
  if (seal_ && !was_sealed) {
    knows_head_ = false;
    poll_nanos_.reset();
    still_polls_ = 0;
  }
  next_step_nanos_ = std::min(context_.Nanos() + interval_nanos_, context_.NextPollNanos());

  const bool had_backlog = !std::exchange(backlog_, OkStatus()).ok();
  const Status stepped = TryStep();
  if (had_backlog == backlog_.ok()) context_.state.Report(WriterTask::kBacklog, backlog_);
  Publish();
  ReportHead(stepped);
  if (stepped.ok()) {
    context_.state.Update([&](WriterFacts& all) {
      all.requests.ready = facts.requests.made;
      all.knows_stop = is_stopping_;
    });
    return next_step_nanos_;
  }
  is_admitted_ = false;
  knows_head_ = false;
  poll_nanos_.reset();
  return stepped.error();
}

Status SegmentWriter::TryStep() {
  if (!is_admitted_) RETURN_IF_ERROR(Admit());
  if (seal_) {
    // This comes before the registration, which would bring back a log that has expired.
    if (!knows_head_) RETURN_IF_ERROR(ReadHead());
    if (head_ ? head_->last.position >= *seal_ : !identity_.child) {
      Finish();
      return OkStatus();
    }
  }
  if (const Status registered = is_registered_ ? OkStatus() : Register(); !registered.ok()) {
    // A full store also refuses the test of conditional writes. Pruning frees space, but only in a
    // log whose head is known to be this server's own.
    if (registered.error().code() == Code::kNoSpace) RETURN_IF_ERROR(ExamineHead());
    return registered;
  }
  if (!knows_head_) RETURN_IF_ERROR(ReadHead());
  if (context_.options.is_directory && IsHeadOld()) RETURN_IF_ERROR(RereadLog());
  if (ready_.empty()) RETURN_IF_ERROR(Prepare());
  if (ready_.empty()) return OkStatus();
  // The next step reads the source at once, and so finds a backlog and the oldest write in it.
  next_step_nanos_ = 0;
  RETURN_IF_ERROR(Upload());
  return RecordRun();
}

void SegmentWriter::Finish() {
  context_.source.Release({.position = UINT64_MAX});
  context_.state.Update([](WriterFacts& facts) { facts.is_finished = true; });
}

// ---- the head -----------------------------------------------------------------------------------

Status SegmentWriter::Admit() {
  const ArchiverOptions& options = context_.options;
  Status admitted = options.binding != nullptr
                        ? options.binding->Admit(catalog_, options.is_directory)
                        : OkStatus();
  is_admitted_ = admitted.ok();
  is_refused_ = !admitted.ok();
  // The binding must learn when the archive has the timeline again.
  if (is_refused_) is_registered_ = false;
  return admitted;
}

void SegmentWriter::ReportHead(const Status& stepped) const {
  using enum ArchiveBinding::Head;
  ArchiveBinding* const binding = context_.options.binding;
  if (binding == nullptr) return;
  if (!stepped.ok() && (head_was_foreign_ || stepped.error().code() == Code::kConflict))
    return binding->NoteHead(catalog_.log(), kForeign);
  binding->NoteHead(catalog_.log(), head_is_own_ ? kOwn : kUnknown);
}

Status SegmentWriter::Register() {
  RETURN_IF_ERROR(Admit());
  LogDescription description{
      .id = catalog_.log(),
      .source = identity_.is_cluster ? SourceKind::kCluster : SourceKind::kServer,
      .database = identity_.database,
      .created_ms = context_.WallMs()};
  if (identity_.child) {
    description.layout = identity_.child->layout;
    description.replicas = identity_.child->replicas;
  }
  RETURN_IF_ERROR(RegisterLog(context_.store, description));
  if (context_.options.binding != nullptr) context_.options.binding->Confirm(timeline());
  is_registered_ = true;
  context_.state.Update([](WriterFacts& facts) { ++facts.log.outside_changes; });
  return OkStatus();
}

Status SegmentWriter::ExamineHead() {
  RETURN_IF_ERROR(ReadHead());
  if (!packer_ || head_is_own_ || !head_damage_.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const SourceRead::Outcome outcome,
                   packer_->Read(SegmentPacker::Extent::kUntilDue));
  if (outcome == SourceRead::Outcome::kRead) AcceptHead();
  return OkStatus();
}

Status SegmentWriter::ReadHead() {
  RETURN_IF_ERROR(ForgetLostHead());
  const std::uint64_t nanos = context_.Nanos();
  const std::uint64_t time_ms = context_.OwnWallMs();
  ASSIGN_OR_RETURN(
      const LogHead found,
      FindLogHead(catalog_, head_ ? std::optional(head_->after.position) : std::nullopt));
  const std::optional<SegmentHeader>& head = found.header;
  if (head_ && !head && !seal_) {
    // Someone has emptied the archive, and probably removed the description too.
    is_registered_ = false;
    RETURN_IF_ERROR(Register());
  }
  const bool is_own_segment = !ready_.empty() && head == ready_.front().encoded.header;
  if (head && head_ && head != head_ && !is_own_segment) {
    ASSIGN_OR_RETURN(const std::optional<SegmentHeader> gap, FindGapSince(catalog_, *head_, *head));
    if (gap) NoteGap(*gap);
  }
  knows_head_ = true;
  head_read_nanos_ = nanos;
  head_read_ms_ = time_ms;
  if (is_own_segment) {
    Advance();
  } else if (head != head_) {
    damaged_head_was_own_ = head && head_is_own_ && head->after.position == head_->after.position;
    head_damage_ = found.damage;
    Adopt(head);
  }
  return OkStatus();
}

bool SegmentWriter::IsHeadOld() const {
  // The monotonic clock stands still while a machine is suspended.
  return context_.Nanos() - head_read_nanos_ >= kHeadAgeMaxMs * 1'000'000 ||
         context_.OwnWallMs() >= head_read_ms_ + kHeadAgeMaxMs;
}

Status SegmentWriter::RereadLog() {
  // This notices an archive that was emptied, although the latest segments are there.
  ASSIGN_OR_RETURN(const std::optional<std::string> description,
                   context_.store.Read(DescriptionName(catalog_.log()), 1));
  is_registered_ = description.has_value();
  if (!is_registered_) RETURN_IF_ERROR(Register());
  return ReadHead();
}

Result<bool> SegmentWriter::DirectoryLacksHead() const {
  if (!context_.options.is_directory || !head_ || !head_damage_.empty()) return false;
  const Result<std::optional<SegmentHeader>> stored = catalog_.ReadHeader(head_->after.position);
  if (stored.ok()) return *stored != head_;
  // A damaged head is still there, and ReadHead handles it.
  if (stored.error().code() == Code::kCorruption) return false;
  return stored.error();
}

Status SegmentWriter::ForgetLostHead() {
  ASSIGN_OR_RETURN(const bool lacks_head, DirectoryLacksHead());
  if (!lacks_head) return OkStatus();
  // Another node may have pruned the head, but only after a base that starts in a later segment.
  const Result<std::optional<BaseRecord>> base = catalog_.NewestBase();
  if (!base.ok() && base.error().code() != Code::kCorruption) return base.error();
  if (base.ok() && *base && (*base)->segment >= head_->last.position) return OkStatus();

  context_.logger.Warning(fmt::format(
      "{} no longer has the last segment, which ended at position {}, probably because a volume "
      "was mounted or unmounted, or files were deleted: run `beach backup verify`",
      context_.store.url(), head_->last.position));
  Adopt(std::nullopt);
  context_.state.Update([&](WriterFacts& facts) {
    facts.log = {.id = facts.log.id,
                 .outside_changes = facts.log.outside_changes,
                 .wanted_position = facts.log.wanted_position};
    // The newest base may have lost its segment or its pieces too.
    if (leads_) ++facts.requests.made;
  });
  is_registered_ = false;
  // The registration would bring back a sealed log that has expired.
  return seal_ ? OkStatus() : Register();
}

void SegmentWriter::Advance() {
  const SegmentHeader head = ready_.front().encoded.header;
  const std::uint64_t bytes = ready_.front().encoded.bytes.size();
  ready_.pop_front();
  head_ = head;
  if (run_.count == 0 || run_.last != head.after.position) run_ = {.after = head.after.position};
  run_.last = head.last.position;
  ++run_.count;
  if (head.is_gap()) run_ = {};  // A listing must read a gap, in case its event is lost.
  head_damage_.clear();
  poll_nanos_.reset();
  still_polls_ = 0;
  if (head.is_gap()) NoteGap(head);
  context_.state.Update([&](WriterFacts& facts) {
    ++facts.segments;
    facts.uploaded_bytes += bytes;
  });
  AcceptHead();
  if (!head.is_gap()) return;
  packer_.emplace(context_.source, identity_, head, context_.options.segment_bytes, deletions_);
  if (head.after.position > 0) {
    context_.state.CountGap(fmt::format("from position {} to {}, and needs a new base, because {}",
                                        head.after.position, head.last.position, gap_cause_));
  }
}

Status SegmentWriter::RecordRun() {
  if (run_.count < kRunSegments) return OkStatus();
  // A lost run only makes a listing read more headers, so it is not tried again.
  RETURN_IF_ERROR(context_.store.Create(RunName(catalog_.log(), std::exchange(run_, {})), {}));
  return OkStatus();
}

void SegmentWriter::Adopt(const std::optional<SegmentHeader>& head) {
  head_ = head;
  head_is_own_ = false;
  ready_.clear();
  packer_.reset();
  if (head) {
    packer_.emplace(context_.source, identity_, *head, context_.options.segment_bytes, deletions_);
  } else {
    head_was_foreign_ = false;
  }
  // A leader that has lost a race tries again at once, so that it wins the next one.
  upload_nanos_.reset();
  has_taken_over_ = false;
  poll_nanos_.reset();
  still_polls_ = 0;
  context_.state.Update([](WriterFacts& facts) { ++facts.log.outside_changes; });
}

void SegmentWriter::AcceptHead() {
  head_is_own_ = true;
  is_paused_ = false;
  head_was_foreign_ = false;
  behind_nanos_.reset();
  context_.source.Release(head_->last);
}

void SegmentWriter::Publish() const {
  bool wakes_bases = false;
  context_.state.Update([&](WriterFacts& facts) {
    LogFacts& log = facts.log;
    const bool has_moved = log.head != head_ || log.head_is_own != head_is_own_;
    // The times that a step of the clock repeats cannot be restored yet.
    if (head_ && log.head && head_->last_time_ms < log.head->last_time_ms && !log.needs_base()) {
      log.restorable_to_ms = std::min(log.restorable_to_ms, head_->last_time_ms);
      log.restorable_from_ms = std::min(log.restorable_from_ms, log.restorable_to_ms);
    }
    log.head = head_;
    log.head_is_own = head_is_own_;
    // A new leader does not know of the base that an operator has asked this node for.
    const bool owes_base = facts.requests.made > facts.requests.ended;
    log.is_writer = (leads_ || has_taken_over_ || owes_base) && !seal_ && !is_refused_;
    log.is_paused = is_paused_;
    log.ExtendRange();
    wakes_bases =
        has_moved && (log.wanted_position != 0 || log.base_position == 0 || log.needs_base());
  });
  if (wakes_bases) context_.state.Wake(WriterThread::kBases);
}

// ---- the lag ------------------------------------------------------------------------------------

void SegmentWriter::NoteGap(const SegmentHeader& gap) const {
  const std::uint64_t begin_ms = gap.after.position == 0 ? gap.last_time_ms : gap.previous_time_ms;
  const std::uint64_t now_nanos = context_.Nanos();
  context_.state.Update([&](WriterFacts& facts) {
    if (!facts.log.needs_base()) {
      facts.log.gap_time_ms = facts.lag.oldest ? facts.lag.oldest->time_ms : begin_ms;
      facts.log.gap_nanos = facts.lag.oldest ? facts.lag.seen_nanos : now_nanos;
    }
    facts.log.gap_end = std::max(facts.log.gap_end, gap.last.position);
  });
}

void SegmentWriter::SetLag(std::optional<WriteMark> oldest, std::optional<Point> scanned) const {
  LagFacts lag{oldest, scanned, oldest ? context_.Nanos() : read_nanos_, context_.Nanos()};
  context_.state.Update([&](WriterFacts& facts) {
    if (oldest && facts.lag.oldest && oldest->position <= facts.lag.oldest->position)
      lag.seen_nanos = facts.lag.seen_nanos;
    facts.lag = lag;
  });
}

Status SegmentWriter::SetLagOfDraft() const {
  LagFacts lag{packer_->first_write(), packer_->last()};
  // A draft that is due may end before the first write.
  if (!lag.oldest && packer_->is_due()) {
    const LagFacts known = context_.state.facts().lag;
    if (known.set_nanos != 0 && HasNoLagUpTo(known, packer_->last().position)) lag = known;
    if (!lag.oldest) RETURN_IF_ERROR(ScanForWrite(context_, lag));
  }
  SetLag(lag.oldest, lag.scanned);
  return OkStatus();
}

void SegmentWriter::SetLagOfLostBatches() const {
  const LagFacts known = context_.state.facts().lag;
  // The first of the writes may have been seen before it was lost.
  if (known.set_nanos != 0 && known.oldest && known.oldest->position > head_->last.position) return;
  SetLag(WriteMark{head_->last.position + 1, head_->last_time_ms}, {});
}

// ---- choosing the next segment ------------------------------------------------------------------

Status SegmentWriter::Prepare() {
  using enum SourceRead::Outcome;
  read_nanos_ = context_.Nanos();
  if (!head_damage_.empty()) return PassDamagedHead();
  if (!packer_) {
    ASSIGN_OR_RETURN(const bool may_write, MayWrite());
    return may_write ? PrepareFirstSegment() : OkStatus();
  }
  ASSIGN_OR_RETURN(
      const SourceRead::Outcome outcome,
      packer_->Read(writes() ? SegmentPacker::Extent::kAll : SegmentPacker::Extent::kUntilDue));
  if (outcome == kRead) return PrepareSegment();
  if (!identity_.is_cluster) return outcome == kNotRetained ? PrepareGapOrPause() : LeaveTimeline();
  if (outcome == kOtherHistory) {
    head_is_own_ = false;
    head_was_foreign_ = true;
  }
  // A foreign head must not be followed by a gap when the log no longer reaches back to it.
  if (head_was_foreign_) return ForeignHead();
  return outcome == kNotYet ? AwaitOwnLog() : AwaitBatchesOfOthers();
}

Status SegmentWriter::PrepareFirstSegment() {
  if (!identity_.child) return PrepareGap({});
  const Point origin = identity_.child->origin;
  ASSIGN_OR_RETURN(const SourceRead read, context_.source.Read(origin, 1));
  if (read.outcome != SourceRead::Outcome::kRead) return PrepareGap({});
  ready_.push_back({EncodeGap(catalog_.log(), {}, origin, 0, 0)});
  return OkStatus();
}

Status SegmentWriter::PrepareSegment() {
  if (!head_is_own_) AcceptHead();
  RETURN_IF_ERROR(SetLagOfDraft());
  const std::uint64_t head = head_->last.position;
  const bool is_wanted = head < wanted_position_ && wanted_position_ <= packer_->last().position;
  if (!packer_->is_due() && !is_wanted) return OkStatus();

  const bool has_read_all = writes();
  ASSIGN_OR_RETURN(const bool may_write, MayWrite());
  if (!may_write) return OkStatus();
  if (!has_read_all) {
    next_step_nanos_ = 0;
    return OkStatus();
  }
  const std::uint64_t due_nanos = upload_nanos_ ? *upload_nanos_ + interval_nanos_ : 0;
  if (context_.Nanos() < due_nanos && !packer_->is_full() && !is_wanted && !is_stopping_ &&
      !seal_) {
    next_step_nanos_ = std::min(next_step_nanos_, due_nanos);
    return OkStatus();
  }
  upload_nanos_ = context_.Nanos();
  ready_.push_back(packer_->Take());
  return OkStatus();
}

Status SegmentWriter::PrepareGap(std::string_view cause) {
  // The clock is read first, so that no batch after the gap is earlier than the gap's end.
  const std::uint64_t now_ms = context_.WallMs();
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  const Point after = head_ ? head_->last : Point();
  if (latest.position <= after.position) return OkStatus();
  const std::uint64_t previous_ms = head_ ? head_->last_time_ms : 0;
  const std::uint64_t end_ms =
      now_ms + kClockJitterMs < previous_ms ? now_ms : std::max(now_ms, previous_ms);
  PackedSegment gap{EncodeGap(catalog_.log(), after, latest, previous_ms, end_ms)};
  if (head_) gap.events.push_back({previous_ms, after.position, LogEventKind::kGap});
  gap_cause_ = cause;
  ready_.push_back(std::move(gap));
  return OkStatus();
}

Status SegmentWriter::PrepareGapOrPause() {
  SetLagOfLostBatches();
  Status space = context_.source.CheckSpaceAfterLoss();
  is_paused_ = is_paused_ || !space.ok();
  // A server that stops records the gap, because its next process could not continue the timeline
  // after a head that the feed has given up.
  if (space.ok() || is_stopping_)
    return PrepareGap(is_paused_ ? kGapOfFullDisk : kGapOfLostBatches);
  return space;
}

Status SegmentWriter::PassDamagedHead() {
  if (head_was_foreign_) return ForeignHead();
  NoteGap(*head_);
  SetLagOfLostBatches();
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  const bool fits_gap = latest.position > head_->last.position;
  // Without the header, a standalone server cannot tell whether it runs from a copy.
  if (!identity_.is_cluster && !(damaged_head_was_own_ && fits_gap)) return LeaveTimeline();
  if (!fits_gap)
    return Error(Code::kCorruption, head_damage_ + ": a gap and a new base follow the next writes");
  ASSIGN_OR_RETURN(const bool may_write, MayWrite());
  return may_write ? PrepareGap(kGapOfDamage) : OkStatus();
}

Status SegmentWriter::AwaitBatchesOfOthers() {
  behind_nanos_.reset();
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  // A node that has got a snapshot in an idle cluster lacks only entries without writes, which the
  // others see no reason to archive. If they held a write, the leader would have moved the head.
  const bool must_continue = leads_ || seal_ || context_.source.last_write() > head_->last.position;
  if (!must_continue && still_polls_ >= kPollsBeforeIdle) {
    SetLag({}, latest);
    return OkStatus();
  }
  // The other nodes have had no reason to write so far, so their time begins now.
  if (std::exchange(may_be_idle_, !must_continue) && must_continue) still_polls_ = 0;
  SetLagOfLostBatches();
  // A recovery skips many positions, so no node has them. The head may be ahead of the survivor.
  if (leads_ && latest.position > head_->last.position + cluster::kRecoveryGap / 2)
    return PrepareGap(kGapOfRecovery);
  const int polls = seal_ ? 1 : must_continue ? kPollsBeforeGap : kPollsBeforeIdle;
  ASSIGN_OR_RETURN(const bool is_stuck, HeadStandsStill(polls));
  if (still_polls_ > 0) {
    backlog_ = Error(Code::kNotRetained,
                     fmt::format("this node no longer has its log after position {}: unless "
                                 "another node uploads it, a gap and a new base follow",
                                 head_->last.position));
  }
  if (!is_stuck) return OkStatus();
  has_taken_over_ = !leads_;
  return PrepareGap(kGapOfLostBatches);
}

Status SegmentWriter::AwaitOwnLog() {
  if (!leads_) {
    behind_nanos_.reset();
    SetLag({}, head_->last);
    return OkStatus();
  }
  if (!behind_nanos_) behind_nanos_ = context_.Nanos();
  if (context_.Nanos() - *behind_nanos_ < kLeaderBehindNanosMax) return OkStatus();
  return ForeignHead();
}

Status SegmentWriter::LeaveTimeline() const {
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  const bool has_lost_writes = latest.position > head_->last.position || !head_damage_.empty();
  if (has_lost_writes) {
    SetLagOfLostBatches();
    // The timeline may be another server's, so it gets only the event of a gap. A segment of that
    // server makes the event void.
    const LogEvent event{head_->last_time_ms, head_->last.position, LogEventKind::kGap};
    RETURN_IF_ERROR(context_.store.Create(EventName(catalog_.log(), event), {}));
  }
  RETURN_IF_ERROR(context_.source.StartNewTimeline());
  if (has_lost_writes) context_.state.CountGap("until the first base of a new timeline");
  context_.logger.Warning(fmt::format(
      "this server starts a new timeline in the archive, because it cannot continue the "
      "timeline {} after position {}: {}",
      TimelineText(timeline()), head_->last.position,
      head_damage_.empty()
          ? "its directory is a copy, or it no longer has the writes after that point"
          : head_damage_));
  context_.state.Wake(WriterThread::kSegments);
  return OkStatus();
}

Result<bool> SegmentWriter::HeadStandsStill(int polls) {
  if (still_polls_ >= polls) return true;
  const std::uint64_t period =
      seal_ ? kSealedWaitNanos : std::max(kHeadPollNanos, 2 * interval_nanos_);
  if (!poll_nanos_) poll_nanos_ = context_.Nanos() + period;
  if (context_.Nanos() < *poll_nanos_) return false;
  poll_nanos_.reset();
  const std::optional<SegmentHeader> before = head_;
  RETURN_IF_ERROR(ReadHead());
  if (head_ == before) ++still_polls_;
  next_step_nanos_ = 0;
  return false;
}

Result<bool> SegmentWriter::MayWrite() {
  if (writes()) return true;
  ASSIGN_OR_RETURN(has_taken_over_, HeadStandsStill(kPollsBeforeTakeover));
  if (has_taken_over_)
    context_.logger.Info("this follower takes over the archive, whose head has not moved");
  return has_taken_over_;
}

Error SegmentWriter::ForeignHead() const {
  return {
      Code::kConflict,
      fmt::format("the timeline {} in {} ends at position {}, which is not in this cluster's "
                  "log, so the nodes run from old copies of their directories: give the cluster "
                  "another prefix",
                  TimelineText(timeline()), context_.store.url(), head_->last.position)};
}

// ---- uploading ----------------------------------------------------------------------------------

Status SegmentWriter::Upload() {
  if (ready_.front().first_write) SetLag(ready_.front().first_write, {});
  ASSIGN_OR_RETURN(const bool lacks_head, DirectoryLacksHead());
  if (lacks_head || IsHeadOld()) {
    const std::optional<SegmentHeader> before = head_;
    RETURN_IF_ERROR(RereadLog());
    // A head that was lost and has returned is the same, but the segments are no longer ready.
    if (head_ != before || ready_.empty()) return OkStatus();
  }
  ASSIGN_OR_RETURN(const objects::Creation creation, CreateWhilePacking());
  // After a long pause, the name may have been free only because it was pruned.
  if (creation == objects::Creation::kCreated && !IsHeadOld()) {
    Advance();
    return OkStatus();
  }
  const std::optional<SegmentHeader> before = head_;
  const std::uint64_t after = ready_.front().encoded.header.after.position;
  RETURN_IF_ERROR(ReadHead());
  if (head_ != before || ready_.empty()) return OkStatus();
  return Error(Code::kIoError, SegmentName(catalog_.log(), after) +
                                   ": the store has this object, but does not list it");
}

Result<objects::Creation> SegmentWriter::Create(const PackedSegment& segment) const {
  // A restore finds the segments of a shard only through a base.
  if (head_ && IsOrigin(*head_) && head_damage_.empty()) {
    const BaseRecord base = InheritedBase(*head_);
    RETURN_IF_ERROR(context_.store.Create(BaseName(base.log, base.number), EncodeBaseRecord(base)));
  }
  for (const LogEvent& event : segment.events)
    RETURN_IF_ERROR(context_.store.Create(EventName(catalog_.log(), event), {}));
  if (segment.step)
    RETURN_IF_ERROR(context_.store.Create(ClockStepName(catalog_.log(), *segment.step), {}));
  return context_.store.Create(SegmentName(catalog_.log(), segment.encoded.header.after.position),
                               segment.encoded.bytes);
}

Result<objects::Creation> SegmentWriter::CreateWhilePacking() {
  if (!ready_.front().is_full || ready_.size() > 1) return Create(ready_.front());
  std::optional<PackedSegment> next;
  const auto pack = [&] {
    // If this read fails, Prepare repeats it and handles the outcome.
    const Result<SourceRead::Outcome> read = packer_->Read(SegmentPacker::Extent::kAll);
    if (read.ok() && packer_->is_full() && packer_->first_write()) next = packer_->Take();
  };
  ASSIGN_OR_RETURN(std::unique_ptr<net::Thread> thread,
                   context_.network.Start("archive-pack", pack));
  Result<objects::Creation> creation = Create(ready_.front());
  thread.reset();
  if (next) ready_.push_back(*std::move(next));
  return creation;
}

net::PoolTask::Step SegmentWriterStep(const WriterContext& context) {
  struct Runner {
    std::optional<SegmentWriter> writer;
    GrowingPause backoff{kSegmentBackoffMinNanos, kStoreBackoffMaxNanos};
  };
  return [&context, runner = std::make_shared<Runner>()] {
    auto& [writer, backoff] = *runner;
    const std::optional<SourceIdentity> identity = context.source.identity();
    const ArchiveBinding* const binding = context.options.binding;
    if (!identity || (binding != nullptr && !binding->is_ready())) {
      context.state.Update([](WriterFacts& facts) { facts.log.is_writer = false; });
      return context.Nanos() + kIdentityPollNanos;
    }
    if (!writer || writer->timeline() != identity->timeline) writer.emplace(context, *identity);
    const Result<std::uint64_t> next = writer->Step();
    if (next.ok()) {
      backoff.Reset();
      context.state.Report(WriterTask::kSegments, OkStatus());
      return *next;
    }
    context.state.Report(WriterTask::kSegments, next.error());
    const Code code = next.error().code();
    const bool is_refusal = code == Code::kConflict || code == Code::kNotSupported;
    return context.Nanos() + (is_refusal ? kRefusalPauseNanos : backoff.Next());
  };
}

}  // namespace beachdb::archive
