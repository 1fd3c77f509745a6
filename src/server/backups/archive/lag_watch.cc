#include "archive/lag_watch.h"

#include <algorithm>
#include <cstddef>

#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::uint64_t kLagStaleNanos = 2 * kOneSecondNanos;
constexpr std::uint64_t kLagStartPollNanos = kOneSecondNanos / 10;
constexpr std::size_t kLagReadBytes = 16u << 10;

}  // namespace

bool HasNoLagUpTo(const LagFacts& lag, std::uint64_t position) {
  if (lag.oldest) return lag.oldest->position > position;
  return lag.scanned && lag.scanned->position >= position;
}

Status ScanForWrite(const WriterContext& context, LagFacts& lag) {
  const std::uint64_t began_nanos = context.Nanos();
  ASSIGN_OR_RETURN(const Point latest, context.source.Latest());
  if (!lag.scanned) lag.scanned = latest;
  while (!lag.oldest && lag.scanned->position < latest.position && !context.state.exits()) {
    ASSIGN_OR_RETURN(const SourceRead read, context.source.Read(*lag.scanned, kLagReadBytes));
    if (read.outcome != SourceRead::Outcome::kRead) {
      // The age of these batches counts from the previous search.
      lag.oldest = WriteMark{lag.scanned->position + 1, context.WallMs()};
      return OkStatus();
    }
    if (read.last.position <= lag.scanned->position) break;
    lag.scanned = read.last;
    if (!read.batches.empty())
      lag.oldest = WriteMark{read.batches.front().position, read.batches.front().time_ms};
  }
  lag.seen_nanos = began_nanos;
  return OkStatus();
}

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

net::PoolTask::Step LagWatchStep(const WriterContext& context) {
  return [&context] {
    context.state.Report(WriterTask::kLag, LookForLag(context));
    const LagFacts lag = context.state.facts().lag;
    return lag.scanned || lag.oldest ? context.NextPollNanos()
                                     : context.Nanos() + kLagStartPollNanos;
  };
}

std::optional<std::uint64_t> LagMsOf(const WriterContext& context, const WriterFacts& facts,
                                     std::uint64_t start_nanos) {
  if (facts.is_finished) return std::nullopt;
  const std::uint64_t now_ms = context.WallMs();
  const std::uint64_t now_nanos = context.Nanos();
  std::optional<std::uint64_t> lag_ms;
  // A write's time may be unknown, or in the future after a wrong clock. It is then still as old as
  // the monotonic clock has measured.
  const auto add_write = [&](std::uint64_t time_ms, std::uint64_t seen_nanos) {
    const std::uint64_t dated_ms = time_ms == 0 ? 0 : now_ms - std::min(now_ms, time_ms);
    lag_ms = std::max({lag_ms.value_or(0), dated_ms, (now_nanos - seen_nanos) / 1'000'000});
  };
  const LagFacts& lag = facts.lag;
  const std::uint64_t last_write = context.source.last_write();
  // A node without data has no log.
  if (!facts.log.id && last_write == 0) return std::nullopt;
  // An earlier process may have left writes after the head, or a gap without a base.
  if (lag.set_nanos == 0 || facts.log.gap_end == 0) add_write(0, start_nanos);
  if (lag.oldest) {
    add_write(lag.oldest->time_ms, lag.seen_nanos);
  } else if (lag.scanned && last_write > lag.scanned->position) {
    add_write(0, lag.seen_nanos);
  }
  // The writes in a gap, and all later ones, cannot be restored until there is a new base.
  if (facts.log.needs_base()) add_write(facts.log.gap_time_ms, facts.log.gap_nanos);
  return lag_ms;
}

}  // namespace beachdb::archive
