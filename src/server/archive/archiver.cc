#include "archive/archiver.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "archive/base_scheduler.h"
#include "archive/segment_writer.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kArchiverStopNanos = 3 * kOneSecondNanos;
constexpr std::uint64_t kArchiverStopPollNanos = kOneSecondNanos / 100;
constexpr std::uint64_t kLagStaleNanos = 2 * kOneSecondNanos;
constexpr std::uint64_t kLagStartPollNanos = kOneSecondNanos / 10;
constexpr std::size_t kLagReadBytes = 16u << 10;

// Returns whether the batches up to `position` are known to hold no write that is not archived.
bool HasNoLagUpTo(const LagFacts& lag, std::uint64_t position) {
  if (lag.oldest) return lag.oldest->position > position;
  return lag.scanned && lag.scanned->position >= position;
}

// Reads on from `lag.scanned` until it finds a write, or reaches the latest batch.
Status ScanForWrite(const WriterContext& context, LagFacts& lag) {
  ASSIGN_OR_RETURN(const Point latest, context.source.Latest());
  if (!lag.scanned) lag.scanned = latest;
  while (!lag.oldest && lag.scanned->position < latest.position && !context.state.exits()) {
    ASSIGN_OR_RETURN(const SourceRead read, context.source.Read(*lag.scanned, kLagReadBytes));
    if (read.outcome != SourceRead::Outcome::kRead) {
      lag.scanned = latest;
      break;
    }
    if (read.last.position <= lag.scanned->position) break;
    lag.scanned = read.last;
    if (read.batches.empty()) continue;
    const TimedBatch& first = read.batches.front();
    lag.oldest = WriteMark{first.position, first.time_ms != 0 ? first.time_ms : context.WallMs()};
  }
  return OkStatus();
}

// Finds the oldest write that is not archived, at times when the thread of the segments cannot: it
// waits for the store, does not know the head, or lacks the batches after the head.
// Updates LagFacts unless they are recent. The first call starts the watch at the latest batch.
Status LookForLag(const WriterContext& context) {
  LagFacts lag = context.state.facts().lag;
  const bool is_fresh =
      lag.scanned && lag.set_nanos != 0 && context.Nanos() - lag.set_nanos < kLagStaleNanos;
  if (lag.oldest || is_fresh || !context.source.identity()) return OkStatus();
  RETURN_IF_ERROR(ScanForWrite(context, lag));
  context.state.Update([&](WriterFacts& facts) {
    if (facts.lag.set_nanos == lag.set_nanos) facts.lag = lag;
  });
  return OkStatus();
}

// Returns the step that looks for a write once a second. It sends no requests, and does not
// read the source as long as the thread of the segments keeps LagFacts up to date.
net::PoolTask::Step LagWatchStep(const WriterContext& context) {
  return [&context] {
    context.state.Report(WriterTask::kLag, LookForLag(context));
    const LagFacts lag = context.state.facts().lag;
    return lag.scanned || lag.oldest ? context.NextPollNanos()
                                     : context.Nanos() + kLagStartPollNanos;
  };
}

}  // namespace

Archiver::Archiver(LogSource& source, objects::ObjectStore& store, Environment& environment,
                   net::Network& network, const Logger& logger, ArchiverOptions options)
    : options_(std::move(options)),
      url_(store.url()),
      own_threads_(network, logger, ArchiverThreads::Use::kSingle),
      state_(network, logger, options_.threads != nullptr ? *options_.threads : own_threads_),
      context_{source, store, environment, network, logger, options_, state_} {
  CHECK(!options_.checkpoint_folder.empty() && options_.segment_bytes > 0);
}

Archiver::~Archiver() { EndSteps(); }

Status Archiver::Start() {
  // This marks the point before a standalone server's first write. A cluster writes whether or not
  // this node has started, and its source would wait for the Raft loop.
  if (const std::optional<SourceIdentity> identity = context_.source.identity();
      identity && !identity->is_cluster)
    state_.Report(WriterTask::kLag, LookForLag(context_));
  RETURN_IF_ERROR(state_.StartSteps(
      {SegmentWriterStep(context_), BaseSchedulerStep(context_), LagWatchStep(context_)}));
  runs_ = true;
  return OkStatus();
}

void Archiver::BeginStop() {
  if (!runs_ || deadline_nanos_) return;
  deadline_nanos_ = context_.Nanos() + kArchiverStopNanos;
  state_.Update([](WriterFacts& facts) { facts.is_stopping = true; });
  state_.Wake(WriterThread::kSegments);
}

Result<bool> Archiver::Drain() {
  if (!context_.source.identity()) return true;
  ASSIGN_OR_RETURN(const Point latest, context_.source.Latest());
  state_.Wake(WriterThread::kSegments);
  for (;;) {
    const WriterFacts facts = state_.facts();
    if (facts.is_finished) return true;
    const bool is_stored = HasNoLagUpTo(facts.lag, latest.position) &&
                           !(facts.log.is_writer && facts.log.needs_base());
    // Until the head has been examined, the lag says nothing about an earlier process's writes.
    if (is_stored && (facts.lag.set_nanos != 0 || !state_.problem().empty())) return true;
    if (context_.Nanos() >= *deadline_nanos_) return is_stored;
    context_.network.clock().SleepNanos(kArchiverStopPollNanos);
  }
}

void Archiver::EndSteps() {
  state_.Exit();
  context_.store.Cancel();
  state_.RemoveSteps();
  runs_ = false;
}

void Archiver::Stop() {
  if (!runs_) return;
  BeginStop();
  const Result<bool> drained = Drain();
  if (!drained.ok() || !*drained) {
    const std::string cause = drained.ok() ? state_.problem() : drained.error().message();
    context_.logger.Warning("the archive may lack the latest writes until the server starts again" +
                            (cause.empty() ? cause : ": " + cause));
  }
  EndSteps();
}

bool Archiver::is_finished() const { return state_.facts().is_finished; }

ArchiveStatus Archiver::status() const {
  const WriterFacts facts = state_.facts();
  const LogFacts& log = facts.log;
  std::uint64_t oldest_ms = facts.lag.oldest ? facts.lag.oldest->time_ms : 0;
  // The writes in a gap, and all later ones, cannot be restored until there is a new base.
  if (log.is_writer && log.needs_base())
    oldest_ms = oldest_ms == 0 ? log.gap_time_ms : std::min(oldest_ms, log.gap_time_ms);
  // The steps of a finished archiver no longer run, so they cannot withdraw a lag or a problem.
  if (facts.is_finished) oldest_ms = 0;
  return {.url = url_,
          .problem = facts.is_finished ? "" : state_.problem(),
          .timeline = log.id ? log.id->timeline : 0,
          .position = log.head ? log.head->last.position : 0,
          .oldest_unarchived_ms = oldest_ms,
          .restorable_from_ms = log.restorable_from_ms,
          .restorable_to_ms = log.restorable_to_ms,
          .last_base_ms = log.base_time_ms,
          .uploads_base = facts.uploads_base,
          .segments = facts.segments,
          .bases = facts.bases,
          .gaps = facts.gaps,
          .uploaded_bytes = facts.uploaded_bytes,
          .requests = context_.store.requests(),
          .failures = facts.failures};
}

}  // namespace beachdb::archive
