#include "archive/lag_watch.h"

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kLagStaleNanos = 2 * kOneSecondNanos;
constexpr std::uint64_t kLagStartPollNanos = kOneSecondNanos / 10;
constexpr std::size_t kLagReadBytes = 16u << 10;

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

}  // namespace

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

StepPool::Step LagWatchStep(const WriterContext& context) {
  return [&context] {
    context.state.Report(WriterTask::kLag, LookForLag(context));
    const LagFacts lag = context.state.facts().lag;
    return context.Nanos() + (lag.scanned || lag.oldest ? kOneSecondNanos : kLagStartPollNanos);
  };
}

}  // namespace beachdb::archive
