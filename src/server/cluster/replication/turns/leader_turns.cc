#include "replication/turns/leader_turns.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "raft_store/entry.h"
#include "raft_store/offline.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/keyspace.h"
#include "service/shard.h"
#include "service/write/low_space.h"
#include "service/write/write_set.h"

namespace beachdb::cluster {
namespace {

using service::Change;

// The commands that arrive while this many turns are pending share the next turn.
constexpr std::size_t kPendingTurnsMax = 2;
// An idle leader logs its time this often, so that compactions see keys expire.
constexpr std::uint64_t kIdleEntryMs = 1000;
constexpr std::uint64_t kDayMs = std::uint64_t{24} * 3600 * 1000;

bool SetsTtl(const Change& change) { return change.expires_at_ms != 0; }
bool Publishes(const Change& change) { return change.what == Change::What::kPublish; }
// Returns whether a change outside the batch needs an entry, so that no node repeats its command.
bool NeedsEntry(const Change& change) {
  return Publishes(change) || change.what == Change::What::kSync;
}

// Returns whether the shard is restored, and must take no writes of clients yet (part_claim.h).
bool LacksSecondVoter(const SharedState& shared, const Membership& members) {
  return shared.needs_second_voter && members.voters() == 1 && members.revision < kRecoveryGap;
}

// Keeps the recent pipelines of clients out of a queue for as long as this object lives. A restored
// shard usually gets its second voter within seconds, and then need not refuse them.
class DelayedPipelines {
 public:
  DelayedPipelines(service::FairQueue& queue, std::uint64_t now) : queue_(queue) {
    constexpr std::uint64_t kDelayNanos = 5 * kSecond;
    service::FairQueue due;
    while (!queue.empty()) {
      service::PipelineRef pipeline = queue.Pop();
      std::uint64_t& sent = pipeline->timing.sent;
      if (sent == 0) sent = now;  // A command of the server itself may have no time.
      const service::CommandSpec* const spec = pipeline->commands().front().spec;
      const bool is_own = spec != nullptr && spec->has(service::kServerOnly);
      (is_own || sent + kDelayNanos <= now ? due : delayed_).Push(std::move(pipeline));
    }
    queue = std::move(due);
  }
  DelayedPipelines(const DelayedPipelines&) = delete;
  DelayedPipelines& operator=(const DelayedPipelines&) = delete;
  ~DelayedPipelines() {
    while (!delayed_.empty()) queue_.Push(delayed_.Pop());
  }

 private:
  service::FairQueue& queue_;
  service::FairQueue delayed_;
};

void RefuseTurn(service::Proposal& proposal, const Error& why) {
  proposal.writes.Rewind({});
  proposal.batch.Clear();
  for (const service::Proposal::PipelineSlice& slice : proposal.slices) {
    service::Pipeline& pipeline = *slice.pipeline;
    pipeline.replies.clear();
    for (std::size_t i = slice.from; i < slice.to; i = pipeline.After(i))
      pipeline.Refuse(i, why, pipeline.replies);
  }
}

// The next two functions return Entry::watched and Entry::cleaned, which the batch of a turn does
// not show. With these records, the node of a client reaches the same verdict on a watch (WATCH) as
// the leader (see watch_keeper.h). The keys are valid as long as `writes`.
std::vector<WatchedKey> WatchedKeysOf(const service::WriteSet& writes) {
  using State = WatchedKey::State;
  using service::Watches;
  std::set<std::pair<const service::Watch*, std::string_view>> written;
  for (const Watches::Step& step : writes.watch_log()) {
    if (!step.added) written.emplace(step.watch.get(), step.key);
  }
  std::vector<WatchedKey> keys;
  for (const Watches::Step& step : writes.watch_log()) {
    if (!step.added) continue;
    const service::Watch& watch = *step.watch;
    State state = step.state == Watches::KeyState::kPresent ? State::kPresent : State::kAbsent;
    if (written.contains({&watch, step.key})) state = State::kWritten;
    keys.push_back({watch.process, watch.number, step.key, state,
                    watch.first_expiry_ms != service::kForever ? watch.first_expiry_ms : 0});
  }
  return keys;
}

std::vector<std::string_view> CleanedKeysOf(const service::WriteSet& writes,
                                            const service::Shard& shard) {
  std::set<std::string_view> keys;
  for (const Change& change : writes.changes()) {
    if (change.is_cleanup && service::IsClientKey(change.key) && shard.Owns(change.key))
      keys.insert(change.key);
  }
  if (keys.empty()) return {};
  for (const Change& change : writes.changes()) {
    const bool writes_key =
        change.what == Change::What::kPut || change.what == Change::What::kDelete;
    if (writes_key && !change.is_cleanup) keys.erase(change.key);
  }
  return {keys.begin(), keys.end()};
}

}  // namespace

void SpaceGuard::Restrict(service::Proposal& proposal) {
  // A node measures its free space and reports it ten times per second each.
  constexpr std::uint64_t kPeriodNanos = 300 * kMillisecond;
  const std::uint64_t period = context_.Now() / kPeriodNanos;
  if (period != period_) recent_bytes_ = {0, period == period_ + 1 ? recent_bytes_[0] : 0};
  period_ = period;

  const auto& loop = context_.shared.loop;
  proposal.failure = CheckFree(loop.reserve_bytes);
  if (!proposal.failure.ok()) proposal.may_write = service::Proposal::MayWrite::kRemovals;
  proposal.writes.refuses_jobs =
      service::GuardsJobQueues(context_.shard) && !CheckFree(2 * loop.reserve_bytes).ok();
  // A committed entry cannot be refused, so receipts and large moves get a share that surely fits.
  // A voter that is low on space counts as having none, although it still has its reserve.
  constexpr std::uint64_t kShareMin = 64u << 10;
  constexpr std::uint64_t kLowVoterShare = 1u << 20;
  proposal.writes.receipt_bytes_left = proposal.large_removal_bytes_left =
      std::clamp<std::uint64_t>(
          loop.free_bytes / 8, kShareMin,
          std::max<std::uint64_t>(loop.quorum_free_bytes / 8, kLowVoterShare));
}

Status SpaceGuard::CheckFree(std::uint64_t bytes) const {
  // A node stores each byte in its log and in a table.
  const SharedState& shared = context_.shared;
  const std::uint64_t needed = bytes + 2 * (recent_bytes_[0] + recent_bytes_[1]);
  if (shared.loop.low_on_space || shared.loop.free_bytes < needed)
    return Error(Code::kNoSpace, "the disk of the cluster's leader is almost full");
  if (shared.loop.quorum_free_bytes < std::max<std::uint64_t>(needed, 1))
    return Error(Code::kNoSpace, "the disks of too many voters are almost full");
  return OkStatus();
}

Status SpaceGuard::Admit(const service::Proposal& proposal) {
  const SharedState& shared = context_.shared;
  // A peer message holds a little more than this.
  constexpr std::uint64_t kEntryBytesMax = std::uint64_t{1100} << 20;
  std::uint64_t bytes = proposal.batch.bytes().size();
  bool adds_data = proposal.puts;
  for (const Change& change : proposal.writes.changes()) {
    if (change.what != Change::What::kPublish) continue;
    bytes += change.key.size() + change.value.size();
    adds_data = true;
  }
  if (bytes > kEntryBytesMax)
    return service::TryAgain("the writes that were to be committed together exceed 1100 MiB");
  if (!adds_data) return OkStatus();
  if (bytes > shared.loop.free_bytes / 2)
    return Error(Code::kNoSpace, "the disk of the cluster's leader has no room for this write");
  // Small messages still fit into the reserve of a voter that is low on space.
  if (bytes >
      std::max<std::uint64_t>(shared.loop.quorum_free_bytes / 2, service::Pipeline::kBytesMax))
    return Error(Code::kNoSpace, "the disks of too many voters have no room for this write");
  recent_bytes_[0] += bytes;
  return OkStatus();
}

void LeaderTurns::SetTerm(std::uint64_t term) {
  term_ = term;
  seal_.reset();
  has_proposed_seal_ = wants_emptying_ = has_proposed_emptying_ = false;
  proposed_time_ms_ = wanted_time_ms_ = 0;
  wants_comparison_ = wants_step_ = false;
  ttls_.reset();
  clocks_.reset();
}

void LeaderTurns::NoteRequests(const SequencerInput& input) {
  if (term_ == 0) return;
  wanted_time_ms_ = std::max(wanted_time_ms_, input.wanted_time_ms);
  wants_comparison_ = wants_comparison_ || input.compare;
  wants_step_ = wants_step_ || input.step_time;
  if (!seal_) seal_ = input.seal;
  wants_emptying_ = wants_emptying_ || input.empties_root;
}

bool LeaderTurns::leads() const {
  return term_ != 0 && applier_.state().position.term == term_ &&
         context_.shared.loop.time_term == term_ && !context_.shared.loop.diverged;
}

// ---- starting a turn ----------------------------------------------------------------------------

LeaderTurns::Ttls LeaderTurns::ReadTtls() {
  if (ttls_) return *ttls_;
  const auto marker = applier_.db().Get(kNoTtlKey);
  if (marker.ok()) return ttls_.emplace(marker->has_value() ? Ttls::kNever : Ttls::kUsed);
  context_.logger.Warning("cannot read the cluster's state: " + marker.error().message());
  return ttls_.emplace(Ttls::kUnknown);
}

bool LeaderTurns::ObserveClocks(std::uint64_t now, std::uint64_t time_ms) {
  const AppliedState& state = applier_.state();
  const std::uint64_t read_ms = context_.shared.loop.DateMs(now);
  if (!clocks_) {
    clocks_.emplace(applier_.db(), context_.logger).ContinueAfterDate(previous_date_ms_);
    // The archive does not compare the first batch of a shard with the last one of its parent.
    if (previous_date_ms_ == 0 && state.shard) clocks_->ContinueAfterTime(state.time_ms);
  }
  clocks_->Observe({.before_ms = now / kMillisecond,
                    .date_ms = read_ms,
                    .after_ms = now / kMillisecond,
                    .lead_ms = static_cast<std::int64_t>(time_ms - read_ms)});
  return clocks_->is_due();
}

bool LeaderTurns::AdvanceHold() {
  WriteHold& hold = context_.shared.hold;
  if (hold.state() == WriteHold::State::kOff) [[likely]]
    return false;
  const bool is_open = leads() && !has_proposed_seal_ && !applier_.state().seal &&
                       !applier_.state().members.sharding;
  return hold.Advance(context_.Now(), is_open ? term_ : 0,
                      finished_number() < last_commands_number_);
}

bool LeaderTurns::Begin(service::FairQueue& runnable) {
  const SharedState& shared = context_.shared;
  const bool is_held = AdvanceHold();
  if (!leads() || turns_.size() >= kPendingTurnsMax ||
      (!empty() && (turns_.back().steps || awaits_earlier_turns_)))
    return false;
  awaits_earlier_turns_ = false;
  const std::uint64_t now = context_.TtlNow();
  std::uint64_t now_ms = std::max(shared.loop.ClusterMs(now), logged_ms());
  if (!is_held && (seal_ || applier_.state().seal)) return ProposeEnd(now_ms);
  // A seal does not wait for the version, because it keeps the members from changing.
  const Membership& members = applier_.state().members;
  if (members.sharding || members.version < kOldestVersion) return false;
  std::optional<DelayedPipelines> delayed;
  if (LacksSecondVoter(shared, members)) delayed.emplace(runnable, context_.Now());
  // The Raft loop's clock follows a step when it appends the entry.
  const std::uint64_t system_ms = shared.loop.SystemMs(now);
  const bool steps = (std::exchange(wants_step_, false) || ReadTtls() == Ttls::kNever) &&
                     system_ms >= now_ms + kClockDifferenceMsMin / 2;
  if (steps) {
    context_.logger.Warning(fmt::format(
        "stepping the cluster's time forward by {} ms, to the system clocks", system_ms - now_ms));
    now_ms = system_ms;
  }
  // The records of the clocks get an entry of their own.
  const bool records = ObserveClocks(now, now_ms) && !is_held;
  const bool needs_entry = std::exchange(wanted_time_ms_, 0) > logged_ms() || steps || records ||
                           wants_comparison_ ||
                           (turns_.empty() && now_ms >= logged_ms() + kIdleEntryMs);
  if (!needs_entry && (is_held || (runnable.empty() && !shard_.waiters.has_ready()))) return false;

  service::WriteSet* const below = turns_.empty() ? nullptr : &turns_.back().proposal.writes;
  Turn& turn = turns_.emplace_back(shard_);
  turn.number = ++last_number_;
  turn.term = term_;
  turn.proposal.writes.below = below;
  // Commands wait for the step, because they would convert absolute times as before it.
  turn.steps = steps;
  service::FairQueue nothing;
  if (!is_held) last_commands_number_ = turn.number;
  const bool saw_new_expiry =
      !is_held && !records && RunCommands(turn.proposal, steps ? nothing : runnable, now_ms);
  if (records && clocks_) {
    clocks_->AddTo(turn.proposal.batch);
    clocks_->NoteWritten();  // The entry can fail only with the term.
  }
  const std::vector<Change>& changes = turn.proposal.writes.changes();
  if (needs_entry || saw_new_expiry || !turn.proposal.batch.empty() ||
      std::ranges::any_of(changes, NeedsEntry)) {
    Propose(turn, now_ms);
  } else {
    context_.shared.sequencer.awaits_barrier = true;
    turn.barrier = shard_.log.RequestBarrier();
  }
  return true;
}

bool LeaderTurns::RunCommands(service::Proposal& proposal, service::FairQueue& runnable,
                              std::uint64_t now_ms) {
  SharedState& shared = context_.shared;
  space_.Restrict(proposal);
  if (LacksSecondVoter(shared, applier_.state().members)) {
    proposal.client_refusal = Error(
        Code::kBusy,
        fmt::format("the restored shard {} takes writes once a second node has copied it: start "
                    "the other nodes, or restart a single node without cluster-peers",
                    shard_.number));
  }
  service::Evaluator evaluator(shard_, {.writes = &proposal.writes}, now_ms, logged_ms());
  shared.sequencer.progress.Advance(service_.settings.script_time);
  awaits_earlier_turns_ = !proposal.Fill(evaluator, runnable);
  shared.sequencer.progress.Advance();
  proposal.BuildBatch();
  if (const Status fits = space_.Admit(proposal); !fits.ok()) {
    RefuseTurn(proposal, fits.error());
    shard_.waiters.NoteAllChanged();
  }
  const std::vector<Change>& changes = proposal.writes.changes();
  if (ReadTtls() != Ttls::kUsed && std::any_of(changes.begin(), changes.end(), SetsTtl)) {
    ttls_ = Ttls::kUsed;
    const Status deleted = proposal.batch.Delete(kNoTtlKey);
    CHECK(deleted.ok());
  }
  if (proposal.rewrites && !proposal.puts && !proposal.batch.empty()) {
    const Status marked = proposal.batch.Delete(kRemovalKey);
    CHECK(marked.ok());
  }
  proposal.sync = true;  // A cluster has no buffered writes.
  return evaluator.saw_new_expiry();
}

void LeaderTurns::Propose(Turn& turn, std::uint64_t now_ms) {
  const service::Proposal& proposal = turn.proposal;
  Entry entry{.time_ms = now_ms,
              .number = turn.number,
              .forwards = ForwardReceiver::RecordsOf(proposal),
              .date_ms = date_ms()};
  for (const Change& change : proposal.writes.changes()) {
    if (Publishes(change)) entry.messages.push_back({change.key, change.value, change.is_sharded});
  }
  std::pair<std::string, std::string> range;
  const bool is_new_day = logged_ms() != 0 && now_ms / kDayMs != logged_ms() / kDayMs;
  if (is_new_day && !wants_comparison_) range = RangeOfDay(applier_.db(), now_ms / kDayMs);
  if (std::exchange(wants_comparison_, false) || is_new_day)
    entry.compare = {range.first, range.second};
  if (!proposal.batch.empty()) entry.batch = proposal.batch.bytes();
  // A node may learn the results of its forwards from the entry alone.
  if (!entry.forwards.empty()) entry.watched = WatchedKeysOf(proposal.writes);
  entry.cleaned = CleanedKeysOf(proposal.writes, shard_);
  output_.to_loop.proposals.push_back({turn.term, EncodeEntry(entry)});
  proposed_time_ms_ = now_ms;
  turn.proposed_at = context_.Now();
}

bool LeaderTurns::ProposeEnd(std::uint64_t now_ms) {
  Entry entry{.time_ms = logged_ms(), .number = last_number_ + 1};
  if (const std::optional<SealRecord>& applied = applier_.state().seal) {
    if (!wants_emptying_ || applied->is_retired || std::exchange(has_proposed_emptying_, true))
      return false;
    entry.empties_root = true;
  } else {
    if (std::exchange(has_proposed_seal_, true)) return false;
    entry.seal = seal_;
    entry.time_ms = proposed_time_ms_ = now_ms;  // The children start with this time.
    ObserveClocks(context_.TtlNow(), now_ms);
    entry.date_ms = date_ms();
  }
  ++last_number_;
  output_.to_loop.proposals.push_back({term_, EncodeEntry(entry)});
  return true;
}

// ---- finishing a turn ---------------------------------------------------------------------------

bool LeaderTurns::OnApplied(const LogEntry& entry, const Entry& content) {
  if (content.date_ms != 0) previous_date_ms_ = content.date_ms;
  if (!turns_.empty() && entry.term > turns_.front().term) Fail(Failure::kNotApplied);
  if (turns_.empty() || entry.term != turns_.front().term) return false;
  while (!turns_.empty() && turns_.front().number <= content.number) CommitOldest();
  return true;
}

// A barrier that another leader has confirmed passes only after this node has applied an entry of
// that leader, which has failed the turn.
void LeaderTurns::CommitConfirmed() {
  while (!turns_.empty() && turns_.front().barrier != 0 &&
         context_.shared.barriers.HasPassed(turns_.front().barrier))
    CommitOldest();
}

void LeaderTurns::CommitOldest() {
  Turn& turn = turns_.front();
  if (turn.barrier == 0) service_.metrics.commit_latency.Add(context_.Now() - turn.proposed_at);
  // After a change of leader, the waiters have moved on without their memos.
  for (const service::PipelineRef& pipeline : turn.proposal.parked) {
    if (turn.term != term_) break;
    pipeline->wait.is_confirmed = true;
    if (pipeline->is_forwarded()) receiver_.AnnounceWait(*pipeline);
  }
  const WatchesBegun begun{turn.term, turn.number, WatchedKeysOf(turn.proposal.writes)};
  watches_.OnWatched({turn.term, turn.number}, begun.keys);
  if (!begun.keys.empty()) receiver_.AnnounceWatches(turn.proposal, begun);
  std::vector<service::PipelineRef> finished;
  turn.proposal.Commit(finished);
  for (service::PipelineRef& pipeline : finished) {
    pipeline->is_forwarded() ? receiver_.Reply(*pipeline)
                             : output_.answered->push_back(std::move(pipeline));
  }
  turns_.pop_front();
  if (!turns_.empty()) turns_.front().proposal.writes.below = nullptr;
}

// A forwarded pipeline is simply dropped, because its own node draws the same conclusion from the
// log.
void LeaderTurns::Fail(Failure failure) {
  for (auto turn = turns_.rbegin(); turn != turns_.rend(); ++turn) turn->proposal.writes.Rewind({});
  shard_.waiters.NoteAllChanged();
  for (Turn& turn : turns_) {
    for (service::Proposal::PipelineSlice& slice : turn.proposal.slices) {
      service::Pipeline& pipeline = *slice.pipeline;
      if (pipeline.is_forwarded()) continue;
      pipeline.replies.clear();
      pipeline.next = slice.from;
      if (failure == Failure::kUnknown && turn.barrier == 0) {
        AnswerUnknown(service_, pipeline, slice.to,
                      "this node has lost the leadership, and has installed a snapshot");
        output_.answered->push_back(std::move(slice.pipeline));
      } else if (pipeline.Requeue()) {
        output_.waiting->Push(std::move(slice.pipeline));
      }
    }
  }
  turns_.clear();
}

}  // namespace beachdb::cluster
