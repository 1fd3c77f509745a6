#include "replication/time/time_keeper.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "raft_store/clock_file.h"
#include "replication/time/date_clock.h"

namespace beachdb::cluster {
namespace {

// The file CLOCK is rewritten before it is wrong by more than this. A restart assumes the worst
// case.
constexpr std::int64_t kStoredErrorMsMax = 50;

std::int64_t MsBetween(std::uint64_t earlier_ms, std::uint64_t later_ms) {
  return std::clamp(static_cast<std::int64_t>(later_ms - earlier_ms), -kUnboundedMs, kUnboundedMs);
}

}  // namespace

TimeKeeper::TimeKeeper(const NodeContext& context, RaftGroup& group, PeerTable& peers,
                       TaskThread& housekeeping)
    : context_(context),
      group_(group),
      peers_(peers),
      housekeeping_(housekeeping),
      clock_(group.TakeAppendedTime().value_or(LeaderTime()), EstimateTimeAtStart()) {
  context_.shared.loop.time_offset_micros = clock_.offset_micros();
  context_.shared.loop.date_offset_micros =
      context_.ttl_clock.WallMicros() - context_.TtlNow() / 1000;
}

std::uint64_t TimeKeeper::EstimateTimeAtStart() {
  const service::Shard& shard = context_.shard;
  const Result<std::int64_t> ahead_ms = ReadClockFile(shard.db.fs(), shard.directory);
  if (!ahead_ms.ok()) {
    context_.logger.Warning("this node cannot tell for how long it was down: " +
                            ahead_ms.error().message());
  }
  stored_ahead_ms_ =
      ahead_ms.ok() ? std::clamp(*ahead_ms, -kUnboundedMs, kUnboundedMs) : kUnboundedMs;
  // The file may not show a recent jump of the clock yet, which a split would take for downtime.
  if (context_.parent_time_ms != 0) {
    return std::max<std::uint64_t>(
        context_.parent_time_ms,
        context_.shared.loop.ClusterMs(context_.TtlNow()) - kStoredErrorMsMax);
  }
  const std::int64_t time_ms =
      static_cast<std::int64_t>(WallMs()) - stored_ahead_ms_ - kStoredErrorMsMax;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time_ms, 0));
}

bool TimeKeeper::keeps_time() const {
  return group_.leads() && context_.shared.loop.time_term == group_.state().term;
}

// ---- reports ------------------------------------------------------------------------------------

ClockReport TimeKeeper::ReportFor(NodeId peer) const {
  ClockReport report{.sent_at_ms = MonotonicMs(),
                     .estimate = clock_.Estimate(context_.TtlNow()),
                     .keeps_time = keeps_time()};
  if (const auto found = reports_.find(peer); found != reports_.end() && found->second.sent_at != 0)
    report.echo_ms = found->second.sent_at + (report.sent_at_ms - found->second.received_at);
  return report;
}

void TimeKeeper::OnLinkUp(NodeId peer) {
  if (const auto found = reports_.find(peer); found != reports_.end()) found->second.sent_at = 0;
}

void TimeKeeper::OnReport(NodeId from, const NodeReport& report, const ClockReport& clock) {
  const std::uint64_t now_ms = MonotonicMs();
  reports_[from] = {now_ms, std::min(clock.echo_ms, now_ms), clock.sent_at_ms, report.wall_ms,
                    clock.estimate};
  // Until this node has an entry of the term, its log may end with a later time of an older leader.
  if (clock.keeps_time && group_.leadership() == Leadership{report.term, from} &&
      group_.passed().term == report.term) {
    clock_.Follow({report.term, clock.estimate.now_ms, context_.TtlNow()});
    clock_.MarkInStep();
  }
}

// ---- each iteration -----------------------------------------------------------------------------

void TimeKeeper::Advance() {
  SharedState& shared = context_.shared;
  if (const std::optional<LeaderTime> time = group_.TakeAppendedTime()) {
    const bool is_current = time->term == group_.state().term;
    if (!is_current || shared.loop.time_term != time->term) {
      clock_.Follow(*time);
    } else if (clock_.NoteOwnEntry(*time)) {
      CompareClocks();
    }
    if (is_current) clock_.MarkInStep();
  }
  if (group_.leads() && !keeps_time()) TakeOver();
  shared.loop.time_offset_micros = clock_.offset_micros();
  RequestEntry();
}

void TimeKeeper::TakeOver() {
  const Membership& members = group_.members();
  if (!clock_.is_in_step()) {
    std::vector<TimeEstimate> voters = {clock_.Estimate(context_.TtlNow())};
    for (const auto& [node, peer] : reports_) {
      if (!members.IsVoter(node)) continue;
      voters.emplace_back(peer.estimate).now_ms += MonotonicMs() - peer.received_at;
    }
    if (voters.size() < members.majority()) return;
    const std::uint64_t now = context_.TtlNow();
    const std::uint64_t before_ms = clock_.NowMs(now);
    clock_.Resume(now, voters, members.majority());
    if (const std::uint64_t seconds = (clock_.NowMs(now) - before_ms) / 1000; seconds > 0)
      context_.logger.Info(
          fmt::format("the cluster's time advances by a downtime of {} s", seconds));
  }
  CompareClocks();  // The first turn may already convert absolute times.
  SharedState& shared = context_.shared;
  shared.loop.time_offset_micros = clock_.offset_micros();
  shared.loop.time_term = group_.state().term;
  shared.sequencer_inbox.Notify();
}

void TimeKeeper::RequestEntry() {
  SharedState& shared = context_.shared;
  std::uint64_t wanted_ms = shared.wanted_time_ms;
  const NodeId leader = group_.state().leader;
  if (wanted_ms <= group_.passed_time_ms() || leader == 0 || group_.life() != ShardLife::kOpen)
    return;
  // The request may stem from an estimate that the leader has corrected since.
  const std::uint64_t now = context_.Now();
  const std::uint64_t now_ms = clock_.Estimate(context_.TtlNow()).now_ms;
  if (wanted_ms > now_ms) shared.wanted_time_ms.compare_exchange_strong(wanted_ms, now_ms);
  if (requested_at_index_ == group_.passed().index && now < request_again_at_) return;
  requested_at_index_ = group_.passed().index;
  request_again_at_ = now + 100 * kMillisecond;
  const TimeRequest request{std::min(wanted_ms, now_ms)};
  leader == context_.id ? OnRequest(request) : peers_.Send(leader, request);
}

void TimeKeeper::OnRequest(const TimeRequest& request) const {
  if (request.time_ms <= group_.passed_time_ms()) return;
  context_.shared.sequencer_inbox.Post([&](SequencerInput& input) {
    input.wanted_time_ms = std::max(input.wanted_time_ms, request.time_ms);
  });
}

// ---- the system clocks --------------------------------------------------------------------------

std::optional<ClockInterval> TimeKeeper::IntervalOf(NodeId node) const {
  const std::uint64_t now = context_.TtlNow();
  const std::uint64_t time_ms = clock_.Estimate(now).now_ms;
  if (node == context_.id) {
    // The thread may pause between any two of these readings.
    const std::uint64_t wall_ms = WallMs();
    return ClockInterval{MsBetween(clock_.Estimate(context_.TtlNow()).now_ms, wall_ms) - 1,
                         MsBetween(time_ms, wall_ms) + 1};
  }
  const auto found = reports_.find(node);
  if (found == reports_.end()) return std::nullopt;
  const Peer& peer = found->second;
  const auto ahead_if_sent_at = [&](std::uint64_t at) {
    return MsBetween(time_ms, peer.wall_ms + (now / kMillisecond - at));
  };
  return ClockInterval{ahead_if_sent_at(peer.received_at) - 1,
                       peer.sent_after != 0 ? ahead_if_sent_at(peer.sent_after) + 1 : kUnboundedMs};
}

bool TimeKeeper::CompareClocks() {
  const Membership& members = group_.members();
  std::vector<ClockInterval> clocks;
  for (const Member& member : members.members) {
    const std::optional<ClockInterval> interval = IntervalOf(member.id);
    if (member.voter && interval && peers_.IsLive(member.id)) clocks.push_back(*interval);
  }
  SharedState& shared = context_.shared;
  if (clocks.size() < members.majority()) {
    shared.loop.system_time_offset_micros = 0;
    return false;
  }
  PublishDate(clocks);
  difference_ms_ = AgreedDifferenceMs(clocks, members.majority());
  shared.loop.system_time_offset_micros =
      difference_ms_ >= kClockDifferenceMsMin
          ? clock_.offset_micros() + static_cast<std::uint64_t>(difference_ms_) * 1000
          : 0;
  shared.loop.clock_lead_ms =
      std::abs(difference_ms_) >= kClockDifferenceMsMin ? -difference_ms_ : 0;
  return true;
}

void TimeKeeper::PublishDate(const std::vector<ClockInterval>& clocks) {
  RaftLoopState& loop = context_.shared.loop;
  const std::uint64_t before = context_.TtlNow();
  const std::uint64_t wall_micros = context_.ttl_clock.WallMicros();
  const std::uint64_t now = context_.TtlNow();
  // A pause between the readings would look like a jump of the system clock.
  if (has_date_ && now - before > kMillisecond) return;
  const std::uint64_t time_ms = clock_.Estimate(now).now_ms;
  const std::int64_t own_ms = MsBetween(time_ms, wall_micros / 1000);
  const std::int64_t published_ms = MsBetween(time_ms, loop.DateMs(now));
  // If the clocks disagree from the start, the cluster's time decides between them.
  const std::int64_t date_ms =
      ChooseDateMs({own_ms, std::exchange(has_date_, true) ? published_ms : 0}, clocks,
                   group_.members().majority());
  if (date_ms == own_ms) {
    loop.date_offset_micros = wall_micros - now / 1000;
  } else {
    loop.date_offset_micros += static_cast<std::uint64_t>(date_ms - published_ms) * 1000;
  }
}

void TimeKeeper::Sweep() {
  const Membership& members = group_.members();
  std::erase_if(reports_,
                [&](const auto& report) { return members.Find(report.first) == nullptr; });
  if (!clock_.is_in_step()) return;
  const bool steers = CompareClocks() && keeps_time();
  clock_.Steer(context_.TtlNow(), steers ? difference_ms_ : 0);
  StoreSystemClock();
}

bool TimeKeeper::IsAtRest() const {
  // A follower's time is behind by the delay of the leader's reports, which it cannot correct.
  return clock_.is_in_step() && !OffsetToStore() &&
         (!group_.leads() ||
          (difference_ms_ >= -kRestErrorMsMax && difference_ms_ < kClockDifferenceMsMin));
}

// The followers and the file CLOCK miss this correction, which can only make a TTL end later.
void TimeKeeper::SteerAlone() {
  const std::uint64_t before_ms = clock_.offset_micros() / 1000;
  clock_.Steer(context_.TtlNow(), difference_ms_);
  difference_ms_ -= MsBetween(before_ms, clock_.offset_micros() / 1000);
}

std::optional<std::int64_t> TimeKeeper::OffsetToStore() const {
  const std::int64_t ahead_ms = MsBetween(clock_.NowMs(context_.TtlNow()), WallMs());
  if (std::abs(ahead_ms - stored_ahead_ms_) <= kStoredErrorMsMax - kRestErrorMsMax)
    return std::nullopt;
  return ahead_ms;
}

void TimeKeeper::StoreSystemClock() {
  const std::uint64_t now = context_.Now();
  const std::optional<std::int64_t> offset = OffsetToStore();
  if (!offset || now < store_again_at_ || !housekeeping_.idle()) return;
  store_again_at_ = now + kSecond;
  housekeeping_.Post([this, ahead_ms = *offset] {
    const service::Shard& shard = context_.shard;
    const Status stored = WriteClockFile(shard.db.fs(), shard.directory, ahead_ms);
    if (stored.ok()) stored_ahead_ms_ = ahead_ms;
    if (std::exchange(store_outcome_, stored).ok() && !stored.ok())
      context_.logger.Warning("cannot store the system clock's offset: " +
                              stored.error().message());
  });
}

void TimeKeeper::Describe(ClusterStatus& status) const {
  if (!clock_.is_in_step()) return;
  status.clock_lead_ms = -difference_ms_;
  for (MemberStatus& member : status.members) {
    if (const std::optional<ClockInterval> interval = IntervalOf(member.member.id))
      member.clock_offset_ms = std::clamp(difference_ms_, interval->low_ms, interval->high_ms);
  }
}

}  // namespace beachdb::cluster
