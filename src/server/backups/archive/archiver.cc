#include "archive/archiver.h"

#include <algorithm>
#include <utility>

#include "archive/base_scheduler.h"
#include "archive/lag_watch.h"
#include "archive/segment_writer.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kArchiverStopNanos = 3 * kOneSecondNanos;
constexpr std::uint64_t kArchiverStopPollNanos = kOneSecondNanos / 100;

}  // namespace

Archiver::Archiver(LogSource& source, objects::ObjectStore& store, Environment& environment,
                   net::Network& network, const Logger& logger, ArchiverOptions options)
    : options_(std::move(options)),
      url_(store.url()),
      own_threads_(network, logger, ArchiverThreads::Use::kSingle),
      state_(network, logger, options_.threads != nullptr ? *options_.threads : own_threads_),
      context_{source, store, environment, network, logger, options_, state_},
      start_nanos_(context_.Nanos()) {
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
    // A directory's head is examined again, because a mount may have replaced it.
    const bool knows_head =
        facts.lag.set_nanos != 0 && (facts.knows_stop || !options_.is_directory);
    if (is_stored && (knows_head || !state_.problem().empty())) return true;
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

bool Archiver::RequestCompleteBase() {
  state_.Update([](WriterFacts& facts) { ++facts.requests.made; });
  return !state_.exits() && !is_finished();
}

ArchiveStatus Archiver::status() const {
  const WriterFacts facts = state_.facts();
  const LogFacts& log = facts.log;
  // The writes of a cluster are dated by other clocks too, but a reader compares with this one.
  const std::uint64_t own_ms = context_.OwnWallMs();
  const std::optional<std::uint64_t> lag_ms = LagMsOf(context_, facts, start_nanos_);
  const std::uint64_t oldest_ms = lag_ms ? std::max(own_ms, *lag_ms + 1) - *lag_ms : 0;
  // The steps of a finished archiver no longer run, so they cannot withdraw a problem.
  return {.url = url_,
          .problem = facts.is_finished ? "" : state_.problem(),
          .timeline = log.id ? log.id->timeline : 0,
          .position = log.head ? log.head->last.position : 0,
          .oldest_unarchived_ms = oldest_ms,
          .restorable_from_ms = log.restorable_from_ms,
          .restorable_to_ms = log.restorable_to_ms,
          .ends_in_gap = log.needs_base(),
          .last_base_ms = log.base_time_ms,
          .uploads_base = facts.uploads_base ||
                          (facts.requests.made > facts.requests.ended && !facts.is_finished),
          .segments = facts.segments,
          .bases = facts.bases,
          .gaps = facts.gaps,
          .uploaded_bytes = facts.uploaded_bytes,
          .requests = context_.store.requests(),
          .failures = facts.failures};
}

}  // namespace beachdb::archive
