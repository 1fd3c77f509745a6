// Implements the functions of RetainedLogs that the readers of the change feed call.
#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/try.h"
#include "wal/retained_logs.h"

namespace beachdb {
namespace {

Error NotRetained(const std::string& why) {
  return {Code::kNotRetained, why + ": start again from a snapshot"};
}

}  // namespace

std::uint64_t RetainedLogs::SealedBytes() const {
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < sealed_; ++i) bytes += SizeOf(state_.logs[i]);
  return bytes;
}

bool RetainedLogs::HasLog(std::uint64_t number) const {
  return std::ranges::binary_search(state_.logs, number, {}, &LogExtent::number);
}

// Returns the index of the history that wrote `seqno`, or 0 for a seqno before all histories.
std::size_t RetainedLogs::HistoryOf(Seqno seqno) const {
  const auto next = std::ranges::lower_bound(state_.histories, seqno, {}, &FeedHistory::after);
  return std::max<std::size_t>(static_cast<std::size_t>(next - state_.histories.begin()), 1) - 1;
}

Status RetainedLogs::CheckLocked(const ChangePosition& position) const {
  if (!started()) {
    return Error(Code::kNotRetained,
                 "the change feed is off, as it is in a new database, a checkpoint and a restored "
                 "backup: set a retention limit, and start from a snapshot");
  }
  if (position.seqno < state_.oldest) {
    return NotRetained(fmt::format(
        "the changes after seqno {} are no longer retained; the feed begins after seqno {}, and "
        "its retention limit is {} bytes",
        position.seqno, state_.oldest, state_.limit_bytes));
  }
  if (position.seqno > visible_ ||
      state_.histories[HistoryOf(position.seqno)].id != position.history) {
    return NotRetained(
        "the position belongs to another history; it is from another database, this database was "
        "restored from an older copy, or its change feed was turned off");
  }
  return OkStatus();
}

Status RetainedLogs::Check(const ChangePosition& position) const {
  MutexLock lock(mu_);
  return CheckLocked(position);
}

Result<RetainedLogs::Ahead> RetainedLogs::Locate(const ChangePosition& position) const {
  MutexLock lock(mu_);
  RETURN_IF_ERROR(CheckLocked(position));
  const Seqno seqno = position.seqno;
  if (seqno == visible_) return Ahead();
  const auto log = std::ranges::upper_bound(state_.logs, seqno, {}, &LogExtent::last);
  if (log == state_.logs.end() || log->after > seqno) {
    return NotRetained(fmt::format(
        "the change feed has a gap from seqno {} to {}; a bulk load, an ingestion, a writer "
        "without a WAL or an older release made these changes, or their WAL file was lost",
        seqno + 1, log == state_.logs.end() ? visible_ : log->after));
  }
  return Ahead{.log = *log, .durable = durable_ > seqno};
}

bool RetainedLogs::IsDurable(Seqno seqno) const {
  MutexLock lock(mu_);
  return durable_ >= seqno;
}

Result<ChangePosition> RetainedLogs::PositionAt(Seqno seqno) {
  ChangePosition position{.history = 0, .seqno = seqno};
  {
    MutexLock lock(mu_);
    const std::size_t history = HistoryOf(seqno);
    if (started()) position.history = state_.histories[history].id;
    RETURN_IF_ERROR(CheckLocked(position));
    if (history_saved_ || history + 1 < state_.histories.size()) return position;
  }
  MutexLock files(files_mu_);
  RETURN_IF_ERROR(Save());
  return position;
}

// The simulation has no timed wait, so a simulated thread sleeps briefly instead.
void RetainedLogs::WaitUntil(CondVar& signal, std::uint64_t deadline_nanos) {
  constexpr std::uint64_t kSimulatedNanos = 1'000'000;
  constexpr std::uint64_t kNanosMax = 3600'000'000'000;  // keeps the time point from overflowing
  const std::uint64_t left = deadline_nanos - std::min(deadline_nanos, clock_.MonotonicNanos());
  if (blocking_hook == nullptr) {
    const std::chrono::nanoseconds wait(std::min(left, kNanosMax));
    signal.WaitUntil(mu_, std::chrono::steady_clock::now() + wait);
  } else {
    MutexUnlock unlock(mu_);
    clock_.SleepNanos(std::min(left, kSimulatedNanos));
  }
}

void RetainedLogs::AwaitCommit(const ChangePosition& position, const std::atomic<bool>& cancelled,
                               std::uint64_t deadline_nanos) {
  MutexLock lock(mu_);
  while (visible_ == position.seqno && CheckLocked(position).ok() && !cancelled.load() &&
         clock_.MonotonicNanos() < deadline_nanos) {
    WaitUntil(committed_, deadline_nanos);
  }
}

void RetainedLogs::Pause(const std::atomic<bool>& cancelled, std::uint64_t deadline_nanos) {
  MutexLock lock(mu_);
  while (!cancelled.load() && clock_.MonotonicNanos() < deadline_nanos) {
    WaitUntil(woken_, deadline_nanos);
  }
}

void RetainedLogs::WakeReaders() {
  MutexLock lock(mu_);
  committed_.NotifyAll();
  woken_.NotifyAll();
}

ChangeFeedStats RetainedLogs::Stats(Seqno visible) const {
  MutexLock lock(mu_);
  if (!started()) return {};
  // A commit becomes visible before it reports its extent, so `visible` may be past its batches.
  const Seqno reported = durable_.has_value() ? visible_ : visible;
  const Seqno first = state_.logs.empty() ? reported : state_.logs.front().after;
  const Seqno oldest = std::max(state_.oldest, first);
  return {.retention_bytes = state_.limit_bytes,
          .retained_bytes = SealedBytes(),
          .retained_files = sealed_,
          .oldest_seqno = oldest,
          .latest_seqno = std::max(oldest, visible),
          .feeds = 0};
}

std::vector<LogExtent> RetainedLogs::SealedLogs() const {
  MutexLock lock(mu_);
  return {state_.logs.begin(), state_.logs.begin() + static_cast<std::ptrdiff_t>(sealed_)};
}

}  // namespace beachdb
