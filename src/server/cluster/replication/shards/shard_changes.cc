#include "replication/shards/shard_changes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "service/errors.h"
#include "service/search/index_updates.h"
#include "types/transfer/follow_state.h"

namespace beachdb::cluster {

std::uint64_t SizeOfDatabase(const Db& db) {
  const Stats stats = db.GetStats();
  std::uint64_t bytes = stats.memtable_bytes + db.GetValueStats().bytes;
  for (const LevelStats& level : stats.levels) bytes += level.bytes;
  return bytes;
}

Status CheckDataAllowsSharding(const Db& db, const Layout& layout) {
  RETURN_IF_ERROR(service::CheckIndexesAllow(db, layout));
  KeyLookup record{types::kFollowKey};
  db.LookupMany({&record, 1});
  RETURN_IF_ERROR(record.status);
  if (!record.value) return OkStatus();
  return service::InvalidArgument(
      "a migration from Redis is unfinished; complete it with `beach follow REDIS --finish`, or "
      "end it with `beach follow --detach`");
}

bool ShardChanges::AreAllLiveVoters() const {
  return std::ranges::all_of(group_.members().members, [this](const Member& member) {
    return member.voter && peers_.IsLive(member.id);
  });
}

void ShardChanges::RequestSeal(const Layout& layout) {
  const ShardNumber shard = context_.shard.number;
  if (std::exchange(seal_term_, group_.state().term) != group_.state().term) {
    seal_ = {layout, LowerChildOf(shard), UpperChildOf(shard),
             SizeOfDatabase(*context_.shard.db.Current())};
    group_.FreezeMembers();
    context_.logger.Info(
        fmt::format("splitting into the shards {} and {}", seal_.lower, seal_.upper));
  }
  context_.shared.sequencer_inbox.Post([this](SequencerInput& input) { input.seal = seal_; });
}

void ShardChanges::Advance() {
  if (first_settings_) AdvanceFirstSettings();
  if (!group_.leads()) return;
  if (group_.life() != ShardLife::kOpen) return group_.SettleMembers();
  if (group_.state().change_pending) return;
  if (const std::optional<ShardingSettings>& settings = group_.members().sharding) {
    RequestSeal(settings->layout);
  } else if (seal_term_ == group_.state().term) {
    RequestSeal(seal_.layout);
  }
}

// ---- in a shard ---------------------------------------------------------------------------------

void ShardChanges::OnStep(const ShardStep& step) {
  if (!group_.leads() || step.shard != context_.shard.number ||
      step.revision != group_.members().revision)
    return;
  const Status begun = Begin(step);
  const std::string why = begun.ok() ? "" : begun.error().message();
  if (std::exchange(refusal_, why) != why && !begun.ok())
    context_.logger.Info("refusing a change of the shard: " + why);
}

Status ShardChanges::Begin(const ShardStep& step) {
  using What = ShardStep::What;
  if (step.what == What::kTransfer) return changes_.OnTransferRequest(step.node);
  if (group_.members_are_frozen()) {
    if (step.what != What::kSplit) context_.service.NoteHazard("change-after-seal");
    return OkStatus();
  }
  // A node that is added again deletes its earlier replica, whose vote a restart may still need.
  if (!group_.members_are_settled()) return OkStatus();
  if (step.what == What::kAdd) return Add(step.node);
  if (step.what == What::kRemove)
    return AwaitsArchive(step.node) ? OkStatus() : changes_.Remove(step.node, false);
  if (step.what != What::kSplit) return service::InvalidArgument("the step is of an unknown kind");
  if (!CanSplit(step.shard)) return service::InvalidArgument("it has only one slot");
  if (!AreAllLiveVoters()) return service::InvalidArgument("not all members are live voters");
  RequestSeal(group_.shard_record()->layout);
  return OkStatus();
}

// A new voter starts from a snapshot, so it can continue the archive only from its promotion on.
bool ShardChanges::AwaitsArchive(NodeId node) {
  constexpr std::uint64_t kWaitNanosMax = 30 * kSecond;  // A failing store must not stop the moves.
  const std::uint64_t index = group_.members_index();
  if (context_.shard.archive == nullptr || context_.shared.archived_index >= index ||
      !group_.members().IsVoter(node) || !peers_.IsLive(node))
    return false;
  if (std::exchange(awaited_index_, index) != index)
    awaited_until_ = context_.Now() + kWaitNanosMax;
  return context_.Now() < awaited_until_;
}

Status ShardChanges::Add(NodeId node) {
  Membership next = group_.members();
  if (next.Find(node) != nullptr) return OkStatus();
  const std::string address = peers_.AddressOf(Member{node});
  if (address.empty()) return service::InvalidArgument("there is no link to node " + IdText(node));
  if (next.members.size() >= next.size_max())
    return service::InvalidArgument(fmt::format("a shard has at most {} members", next.size_max()));
  next.members.push_back({node, false, {address, ""}});
  group_.ProposeMembers(std::move(next));
  return OkStatus();
}

// ---- in the root --------------------------------------------------------------------------------

void ShardChanges::OnChange(const ShardingChange& change) {
  if (!group_.leads()) return;
  if (change.empties_root) {
    if (group_.life() != ShardLife::kSealed) return;
    return context_.shared.sequencer_inbox.Post(
        [](SequencerInput& input) { input.empties_root = true; });
  }
  Membership next = group_.members();
  const ShardingSettings& settings = change.settings;
  // A leader that banned itself would lose its links before it could be replaced in an orderly way.
  if (next.sharding != change.expected || next.sharding == settings ||
      !settings.layout.is_valid() || settings.replicas == 0 ||
      std::ranges::count(settings.banned, context_.id) > 0)
    return;
  if (next.sharding) {
    if (next.sharding->layout != settings.layout) return;
    next.sharding = settings;
    return group_.ProposeMembers(std::move(next));
  }
  if (first_settings_) return AdvanceFirstSettings();
  if (next.version < kOldestVersion || !AreAllLiveVoters()) return;
  first_settings_ = settings;
  hold_term_ = group_.state().term;
  context_.shared.hold.Begin(/*deadline=*/UINT64_MAX, [] {});
  context_.shared.sequencer_inbox.Notify();
}

void ShardChanges::AdvanceFirstSettings() {
  WriteHold& hold = context_.shared.hold;
  const WriteHold::State state = hold.state();
  if (state != WriteHold::State::kOff && group_.leads() && group_.state().term == hold_term_) {
    if (state == WriteHold::State::kWanted || group_.state().change_pending ||
        group_.members().sharding)
      return;
    if (AreAllLiveVoters() &&
        CheckDataAllowsSharding(*context_.shard.db.Current(), first_settings_->layout).ok()) {
      Membership next = group_.members();
      next.sharding = first_settings_;
      group_.ProposeMembers(std::move(next));
      // A proposal that found no space in the log must not keep the clients waiting.
      if (group_.state().change_pending || group_.members().sharding) return;
    }
  }
  first_settings_.reset();
  hold.End();
  context_.shared.sequencer_inbox.Notify();
}

}  // namespace beachdb::cluster
