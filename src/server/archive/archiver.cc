#include "archive/archiver.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "archive/base_scheduler.h"
#include "archive/lag_watch.h"
#include "archive/segment_writer.h"
#include "archive/writer_state.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kArchiverStopNanos = 3 * kOneSecondNanos;
constexpr std::uint64_t kArchiverStopPollNanos = kOneSecondNanos / 100;

// Returns whether the batches up to `position` are known to hold no write that is not archived.
bool HasNoLagUpTo(const LagFacts& lag, std::uint64_t position) {
  if (lag.oldest) return lag.oldest->position > position;
  return lag.scanned && lag.scanned->position >= position;
}

}  // namespace

struct Archiver::Parts {
  Parts(LogSource& source, objects::ObjectStore& store, Environment& environment,
        net::Network& network, const Logger& logger, ArchiverOptions given)
      : options(std::move(given)),
        url(store.url()),
        own_threads(network),
        state(network, logger, options.threads != nullptr ? *options.threads : own_threads),
        context{source, store, environment, network, logger, options, state} {}

  // Waits until the writes so far can be restored, and returns false if that takes too long.
  Result<bool> Drain();
  void EndSteps() {
    state.Exit();
    context.store.Cancel();
    state.RemoveSteps();
    runs = false;
  }

  const ArchiverOptions options;
  const std::string url;
  ArchiverThreads own_threads;
  WriterState state;
  const WriterContext context;
  bool runs = false;
  std::optional<std::uint64_t> deadline_nanos;  // of the last uploads
};

Result<bool> Archiver::Parts::Drain() {
  if (!context.source.identity()) return true;
  ASSIGN_OR_RETURN(const Point latest, context.source.Latest());
  state.Wake(WriterThread::kSegments);
  for (;;) {
    const WriterFacts facts = state.facts();
    if (facts.is_finished) return true;
    const bool is_stored = HasNoLagUpTo(facts.lag, latest.position) &&
                           !(facts.log.is_writer && facts.log.needs_base());
    // Until the head has been examined, the lag says nothing about an earlier process's writes.
    if (is_stored && (facts.lag.set_nanos != 0 || !state.problem().empty())) return true;
    if (context.Nanos() >= *deadline_nanos) return is_stored;
    context.network.clock().SleepNanos(kArchiverStopPollNanos);
  }
}

Archiver::Archiver(LogSource& source, objects::ObjectStore& store, Environment& environment,
                   net::Network& network, const Logger& logger, ArchiverOptions options)
    : parts_(std::make_unique<Parts>(source, store, environment, network, logger,
                                     std::move(options))) {
  CHECK(!parts_->options.checkpoint_folder.empty() && parts_->options.segment_bytes > 0);
}

Archiver::~Archiver() { parts_->EndSteps(); }

Status Archiver::Start() {
  const WriterContext& context = parts_->context;
  RETURN_IF_ERROR(context.state.Open());
  // This marks the point before a standalone server's first write. A cluster writes whether or not
  // this node has started, and its source would wait for the Raft loop.
  if (const std::optional<SourceIdentity> identity = context.source.identity();
      identity && !identity->is_cluster)
    context.state.Report(WriterTask::kLag, LookForLag(context));
  parts_->runs = true;
  RETURN_IF_ERROR(context.state.AddStep(WriterThread::kSegments, SegmentWriterStep(context)));
  RETURN_IF_ERROR(context.state.AddStep(WriterThread::kBases, BaseSchedulerStep(context)));
  return context.state.AddStep(WriterThread::kLag, LagWatchStep(context));
}

void Archiver::BeginStop() {
  if (!parts_->runs || parts_->deadline_nanos) return;
  parts_->deadline_nanos = parts_->context.Nanos() + kArchiverStopNanos;
  parts_->state.Update([](WriterFacts& facts) { facts.is_stopping = true; });
  parts_->state.Wake(WriterThread::kSegments);
}

void Archiver::Stop() {
  if (!parts_->runs) return;
  BeginStop();
  const Result<bool> drained = parts_->Drain();
  if (!drained.ok() || !*drained) {
    const std::string cause = drained.ok() ? parts_->state.problem() : drained.error().message();
    parts_->context.logger.Warning(
        "the archive may lack the latest writes until the server starts again" +
        (cause.empty() ? cause : ": " + cause));
  }
  parts_->EndSteps();
}

bool Archiver::is_finished() const { return parts_->state.facts().is_finished; }

ArchiveStatus Archiver::status() const {
  const WriterFacts facts = parts_->state.facts();
  const LogFacts& log = facts.log;
  std::uint64_t oldest_ms = facts.lag.oldest ? facts.lag.oldest->time_ms : 0;
  // The writes in a gap, and all later ones, cannot be restored until there is a new base.
  if (log.is_writer && log.needs_base())
    oldest_ms = oldest_ms == 0 ? log.gap_time_ms : std::min(oldest_ms, log.gap_time_ms);
  // The steps of a finished archiver no longer run, so they cannot withdraw a lag or a problem.
  if (facts.is_finished) oldest_ms = 0;
  return {.url = parts_->url,
          .problem = facts.is_finished ? "" : parts_->state.problem(),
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
          .requests = parts_->context.store.requests(),
          .failures = facts.failures};
}

}  // namespace beachdb::archive
