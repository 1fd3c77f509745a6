#include "sharding/balancer.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "sharding/balancer_survey.h"

namespace beachdb::sharding {
namespace {

using cluster::NodeId;
using cluster::ReplicaReport;
using cluster::ShardMember;
using cluster::ShardNumber;
using cluster::ShardStep;

// For each move in progress, the node that gives up its replica.
using MoveSources = std::map<ShardNumber, NodeId>;

// A step that the map does not show after this time was lost or refused. Even if it arrives later,
// it cannot take effect in addition to another change of the members, because it names a revision.
constexpr std::uint64_t kStepTimeoutNanos = 5'000'000'000;

// Rule 3 waits this long for a silent voter to return, and for an operator to finish a move.
constexpr std::uint64_t kRemovalDelayNanos = 5'000'000'000;

// One round of the balancer's rules (see balancer.h).
//
// The rules come to rest, because each optional step improves the first of these that it changes:
// the number of shards, the number of zones of a shard, the number of cramped nodes, the loads of
// the nodes from the highest down, and the sum of their squared numbers of leaderships.
class BalancerRound {
 public:
  using Shard = ShardMap::Shard;
  using Move = Survey::Move;
  using enum ShardStep::What;

  // `started` are the steps that the map does not show yet. The moves that the round begins are
  // added to `sources`.
  BalancerRound(const Survey& survey, const std::vector<ShardStep>& started, MoveSources& sources)
      : survey_(survey), map_(survey.map()), sources_(sources) {
    for (const auto& [number, shard] : map_.shards()) NoteState(shard);
    for (const ShardStep& step : started) NoteStep(*map_.FindShard(step.shard), step);
  }

  // Returns the steps to start.
  std::vector<ShardStep> Run() && {
    // The shards that are closest to losing their quorum get the free nodes first.
    std::vector<const Shard*> shards = survey_.leaves();
    std::ranges::stable_sort(shards, {},
                             [this](const Shard* shard) { return survey_.WorkingCount(*shard); });
    for (const Shard* shard : shards) Repair(*shard);
    if (!map_.settings().balances) return std::move(steps_);

    busy_.merge(awaited_);  // No optional step may take the memory or the space of a repair.
    for (const Shard* shard : shards) {
      if (!IsFree(*shard) || !survey_.IsSound(*shard)) continue;
      StartBestOf(survey_.IsPurged(*shard) ? MovesToNewZones(*shard) : Separations(*shard));
    }
    Split();
    EvenOutLoads(Reach::kTowardsMean);
    // A move between two nodes on the same side of the mean may have to be undone, so it waits
    // until all sizes are known and nothing else moves.
    if (busy_.empty() && changing_.empty() && reserved_.empty() &&
        std::ranges::all_of(shards, [this](const Shard* shard) { return !IsPurging(*shard); }))
      EvenOutLoads(Reach::kAnyPair);
    EvenOutLeaders();
    return std::move(steps_);
  }

 private:
  enum class Reach : std::uint8_t { kTowardsMean, kAnyPair };

  bool IsFree(const Shard& shard) const { return !changing_.contains(shard.number); }
  bool IsBusy(NodeId node) const { return busy_.contains(node); }
  bool IsPurging(const Shard& shard) const { return shard.leader != 0 && !survey_.IsPurged(shard); }
  bool IsLeaving(const ShardMember& member) const {
    return std::ranges::count(survey_.staying_nodes(), member.node) == 0;
  }
  NodeId SourceOf(const Shard& shard) const {
    const auto found = sources_.find(shard.number);
    return found == sources_.end() ? 0 : found->second;
  }

  // Counts the shard as it will be when its current change is complete.
  void NoteState(const Shard& shard) {
    if (shard.is_sealed) {
      if (map_.now() - shard.sealed_since >= Survey::kStalledNanos) return;
      for (const ShardMember& member : shard.members) busy_.insert(member.node);
      return;
    }
    ++leaderships_[shard.leader];
    const bool is_moving = shard.members.size() > survey_.replicas_wanted();
    for (const ShardMember& member : shard.members) {
      if (survey_.IsUsable(shard, member) && !(is_moving && member.node == SourceOf(shard))) {
        loads_[member.node] += survey_.WeightOf(shard, member.node);
        shards_of_[member.node].push_back(&shard);
      }
      const ReplicaReport* replica = map_.ReportOf(shard, member);
      const bool is_fetching = !member.voter || (replica != nullptr && replica->snapshot_bytes > 0);
      const bool gets_further =
          survey_.OutageNanos(shard, member) <
          std::min(Survey::kStalledNanos, survey_.options().replace_after_nanos);
      if (is_fetching && gets_further && survey_.IsLive(member.node))
        busy_.insert({member.node, shard.leader});
    }
  }

  void NoteStep(const Shard& shard, const ShardStep& step) {
    changing_.insert(shard.number);
    switch (step.what) {
      case kAdd:
        busy_.insert({step.node, shard.leader});
        loads_[step.node] += survey_.WeightOf(shard, step.node);
        Unload(shard, SourceOf(shard));
        break;
      case kRemove:
        Unload(shard, step.node);
        break;
      case kTransfer:
        --leaderships_[shard.leader];
        ++leaderships_[step.node];
        transferring_.insert({shard.leader, step.node});
        break;
      case kSplit:
        for (const ShardMember& member : shard.members) busy_.insert(member.node);
        ++splits_;
        break;
    }
  }

  void Unload(const Shard& shard, NodeId node) {
    if (std::erase(shards_of_[node], &shard) > 0) loads_[node] -= survey_.WeightOf(shard, node);
  }

  void Start(ShardStep::What what, const Shard& shard, NodeId node) {
    steps_.push_back(
        {.what = what, .shard = shard.number, .node = node, .revision = shard.revision});
    NoteStep(shard, steps_.back());
  }

  void StartMove(const Move& move) {
    if (move.from != 0) sources_[move.shard->number] = move.from;
    Start(kAdd, *move.shard, move.to);
  }

  // Starts one of the moves of a shard: that from the fullest node to the emptiest. If that node is
  // busy, one that is about as empty will do.
  void StartBestOf(std::vector<Move> moves) {
    if (moves.empty()) return;
    const Shard& shard = *moves.front().shard;
    reserved_.insert(shard.number);
    if (IsBusy(shard.leader)) return;
    const auto load_after = [&](NodeId to) { return loads_[to] + survey_.WeightOf(shard, to); };
    std::ranges::stable_sort(moves, {}, [&](const Move& move) {
      return std::pair(load_after(move.to), UINT64_MAX - loads_[move.from]);
    });
    const NodeId emptiest = moves.front().to;
    const std::uint64_t load_limit = load_after(emptiest) + survey_.WeightOf(shard, emptiest);
    for (const Move& move : moves) {
      if (!IsBusy(move.to) && load_after(move.to) <= load_limit) return StartMove(move);
    }
  }

  // Applies rules 1 to 3. A surplus goes before an addition, so that a shard has at most one voter
  // too many.
  void Repair(const Shard& shard) {
    if (!IsFree(shard) || !survey_.MayChange(shard)) return;
    for (const ShardMember& member : shard.members) {
      const bool is_hopeless =
          member.voter ? survey_.IsLost(shard, member) : !survey_.IsUsable(shard, member);
      if (is_hopeless && (!member.voter || survey_.KeepsQuorumWithout(shard, member.node)))
        return Start(kRemove, shard, member.node);
    }
    if (!survey_.IsSettled(shard)) return;
    if (shard.members.size() > survey_.replicas_wanted()) {
      if (const std::optional<NodeId> surplus = SurplusVoterOf(shard))
        Start(kRemove, shard, *surplus);
    } else if (IsOnAllStayingNodes(shard)) {
      RemoveLeavingVoter(shard);
    } else if (survey_.UsableCount(shard) < survey_.replicas_wanted()) {
      AddReplica(shard);
    }
  }

  bool IsOnAllStayingNodes(const Shard& shard) const {
    return std::ranges::all_of(survey_.staying_nodes(),
                               [&](NodeId node) { return shard.Find(node) != nullptr; });
  }

  // Lets a cluster shrink below its number of replicas, where no node can take the leaving one.
  void RemoveLeavingVoter(const Shard& shard) {
    for (const ShardMember& member : shard.members) {
      if (IsLeaving(member) && CanSpare(shard, member)) return Start(kRemove, shard, member.node);
    }
  }

  // Prefers the nodes whose last failure is the oldest, so that each gets its turn, and among them
  // those in a new zone.
  void AddReplica(const Shard& shard) {
    std::vector<Move> moves = survey_.MovesOf(shard, 0, 0);
    if (moves.empty()) return FreeMemoryFor(shard);
    const auto drawback = [&](const Move& move) {
      return std::pair(survey_.FailedAt(move.to), SIZE_MAX - survey_.ZonesAfter(shard, 0, move.to));
    };
    const auto least = drawback(std::ranges::min(moves, {}, drawback));
    std::erase_if(moves, [&](const Move& move) { return drawback(move) != least; });
    StartBestOf(moves);
    if (!IsFree(shard)) return;
    for (const Move& move : moves) awaited_.insert(move.to);
  }

  // The only spare memory may be on nodes that already have the shard. Another shard then moves
  // there, unless a move is about to free some memory anyway.
  void FreeMemoryFor(const Shard& shard) {
    const std::vector<NodeId> nodes = survey_.NodesWithoutMemoryFor(shard);
    for (const auto& [moving, source] : sources_) {
      if (std::ranges::count(nodes, source) > 0) return;
    }
    for (const Move& move : survey_.MovesThatFreeMemoryFor(shard)) {
      if (IsFree(*move.shard) && !IsBusy(move.shard->leader) && !IsBusy(move.to))
        return StartMove(move);
    }
  }

  // Returns whether the voter does not work, and is not expected to recover by itself. A voter that
  // fetches a snapshot, or has missed an election, is cheaper to wait for than to replace.
  bool IsFailing(const Shard& shard, const ShardMember& member) const {
    if (survey_.IsWorking(shard, member)) return false;
    const ReplicaReport* replica = map_.ReportOf(shard, member);
    return !survey_.IsLive(member.node) ||
           (replica != nullptr &&
            cluster::VerdictOf(replica->condition) == cluster::Verdict::kStuck) ||
           !survey_.IsUsable(shard, member);
  }

  // Returns whether the voter may go now. One that works stays until all others work too. A leader
  // also needs a successor that keeps them working, because any other would hand back.
  bool CanSpare(const Shard& shard, const ShardMember& member) const {
    if (!survey_.KeepsQuorumWithout(shard, member.node)) return false;
    if (!survey_.IsWorking(shard, member)) return true;
    return survey_.WorkingCount(shard) == shard.members.size() &&
           (member.node != shard.leader || survey_.HasSuccessor(shard));
  }

  // Returns the voter to remove, or nullopt if the shard should wait. An unusable voter goes
  // first, so that draining never costs the replica of a node that is only restarting.
  std::optional<NodeId> SurplusVoterOf(const Shard& shard) {
    const auto dispensability = [&](const ShardMember& member) {
      return std::tuple(!survey_.IsUsable(shard, member), IsFailing(shard, member),
                        IsLeaving(member), survey_.ZonesAfter(shard, member.node, 0),
                        member.node == SourceOf(shard), member != shard.members.back(),
                        survey_.IsCramped(shard, member.node), loads_[member.node]);
    };
    const ShardMember& member = *std::ranges::max_element(shard.members, {}, dispensability);
    if (!CanSpare(shard, member)) return std::nullopt;
    if (!survey_.IsUsable(shard, member)) return member.node;
    if (!survey_.IsLive(member.node) && survey_.SilentNanos(member.node) < kRemovalDelayNanos)
      return std::nullopt;
    if (member.node != SourceOf(shard) && map_.now() - shard.members_since < kRemovalDelayNanos)
      return std::nullopt;
    return member.node;
  }

  std::vector<Move> MovesToNewZones(const Shard& shard) const {
    std::vector<Move> moves;
    const std::size_t zones = survey_.ZonesAfter(shard, 0, 0);
    const auto is_in_new_zone = [&](NodeId node) {
      return std::ranges::none_of(shard.members, [&](const ShardMember& member) {
        return survey_.ZoneOf(member.node) == survey_.ZoneOf(node);
      });
    };
    if (zones == shard.members.size() ||
        std::ranges::none_of(survey_.staying_nodes(), is_in_new_zone))
      return moves;
    for (const ShardMember& member : shard.members) {
      for (const Move& move : survey_.MovesOf(shard, member.node, zones + 1)) moves.push_back(move);
    }
    return moves;
  }

  // Only one of two siblings moves at a time, because both would otherwise leave the same node.
  std::vector<Move> Separations(const Shard& shard) const {
    const Shard* sibling = survey_.SiblingOf(shard);
    if (sibling == nullptr || !IsFree(*sibling) ||
        sibling->members.size() > survey_.replicas_wanted())
      return {};
    std::vector<Move> moves = survey_.SeparationsOf(shard);
    std::erase_if(moves, [this](const Move& move) { return !survey_.Allows(move); });
    return moves;
  }

  // Applies rule 4.
  void Split() {
    for (const Shard* shard : survey_.ShardsToSplit()) {
      if (survey_.leaves().size() + splits_ >= cluster::kShardsMax) return;
      if (!IsFree(*shard) || !survey_.IsSound(*shard) || !survey_.IsPurged(*shard) ||
          (splits_ >= survey_.MissingShards() && !survey_.IsTooLarge(*shard)) ||
          !survey_.CheckOptionalSplit(*shard, splits_).ok())
        continue;
      reserved_.insert(shard->number);
      if (std::ranges::none_of(shard->members,
                               [this](const ShardMember& member) { return IsBusy(member.node); }))
        Start(kSplit, *shard, 0);
    }
  }

  // Applies rule 5.
  void EvenOutLoads(Reach reach) {
    std::vector<NodeId> nodes;
    std::uint64_t total = 0;
    for (const NodeId node : survey_.staying_nodes()) {
      if (!survey_.IsLive(node)) continue;
      nodes.push_back(node);
      total += loads_[node];
    }
    if (nodes.empty()) return;
    const std::optional<std::uint64_t> mean =
        reach == Reach::kTowardsMean ? std::optional(total / nodes.size()) : std::nullopt;
    std::ranges::stable_sort(nodes, {}, [this](NodeId node) { return loads_[node]; });
    for (const NodeId to : nodes) {
      std::optional<Move> move;
      std::vector<NodeId> fullest_first = nodes;
      std::ranges::stable_sort(fullest_first, std::greater(),
                               [this](NodeId node) { return loads_[node]; });
      for (const NodeId from : fullest_first) {
        if (move || IsBusy(to) || loads_[from] <= loads_[to]) break;
        move = BestMove(from, to, mean);
      }
      if (move) StartMove(*move);
    }
  }

  // Returns the move that leaves the smallest gap between the two nodes. With `mean`, the move must
  // also take both of them closer to it.
  std::optional<Move> BestMove(NodeId from, NodeId to, std::optional<std::uint64_t> mean) {
    const std::uint64_t high = loads_[from];
    const std::uint64_t low = loads_[to];
    std::optional<Move> best;
    std::uint64_t best_peak = UINT64_MAX;
    // Sizes change with every compaction, so a move must gain a twentieth to be worth its cost.
    const std::uint64_t load_limit = high - high / 20;
    if (low >= load_limit) return best;
    for (const Shard* shard : shards_of_[from]) {
      const std::uint64_t added = survey_.WeightOf(*shard, to);
      const std::uint64_t freed = survey_.WeightOf(*shard, from);
      if (low + added > load_limit) continue;
      const std::uint64_t peak = std::max(high - freed, low + added);
      if (peak >= best_peak || (mean && (low + added / 2 > *mean || high - freed / 2 < *mean)))
        continue;
      if (!IsFree(*shard) || reserved_.contains(shard->number) || IsBusy(shard->leader) ||
          !survey_.Allows({shard, from, to}) || !survey_.IsSound(*shard, from) ||
          !survey_.IsPurged(*shard) ||
          survey_.ZonesAfter(*shard, from, to) < survey_.ZonesAfter(*shard, 0, 0))
        continue;
      best = Move{shard, from, to};
      best_peak = peak;
    }
    return best;
  }

  // Applies rule 6. A node takes part in one transfer at a time.
  void EvenOutLeaders() {
    for (const Shard* shard : survey_.leaves()) {
      if (!IsFree(*shard) || !survey_.IsSettled(*shard) || transferring_.contains(shard->leader) ||
          shard->members.size() > survey_.replicas_wanted())
        continue;
      const cluster::LeaderRank rank = survey_.RankOf(*shard, *shard->Find(shard->leader));
      NodeId best = shard->leader;
      for (const ShardMember& member : shard->members) {
        if (leaderships_[member.node] < leaderships_[best] && survey_.IsUsable(*shard, member) &&
            survey_.IsWorking(*shard, member) &&
            map_.ReportOf(*shard, member)->condition == cluster::Condition::kFit &&
            survey_.RankOf(*shard, member) <= rank)
          best = member.node;
      }
      if (leaderships_[best] + 2 <= leaderships_[shard->leader] && !transferring_.contains(best))
        Start(kTransfer, *shard, best);
    }
  }

  const Survey& survey_;
  const ShardMap& map_;
  MoveSources& sources_;
  std::vector<ShardStep> steps_;

  // These fields describe the cluster as it will be after the steps that have started.
  std::map<NodeId, std::uint64_t> loads_;
  std::map<NodeId, std::vector<const Shard*>> shards_of_;
  std::map<NodeId, int> leaderships_;
  std::size_t splits_ = 0;
  std::set<ShardNumber> changing_;  // These shards have a step that the map does not show yet.
  std::set<ShardNumber> reserved_;  // An earlier rule needs these shards, so rule 5 leaves them.
  std::set<NodeId> busy_;           // These nodes take part in a snapshot or a split.
  std::set<NodeId> awaited_;        // A repair waits for one of these nodes.
  std::set<NodeId> transferring_;
};

}  // namespace

bool Balancer::IsShown(const ShardMap& map, const Started& started) {
  const ShardStep& step = started.step;
  const ShardMap::Shard* shard = map.FindShard(step.shard);
  if (shard == nullptr || shard->is_sealed || shard->revision != step.revision) return true;
  const bool moves_leadership =
      step.what == ShardStep::What::kTransfer || step.node == started.leader;
  return moves_leadership && shard->leader != 0 && shard->leader != started.leader;
}

std::vector<ShardStep> Balancer::NextSteps(const ShardMap& map, const BalancerOptions& options) {
  const Survey survey(map, options);
  std::erase_if(started_, [&](const auto& entry) {
    return IsShown(map, entry.second) || map.now() - entry.second.at >= kStepTimeoutNanos;
  });
  std::erase_if(sources_, [&](const auto& entry) {
    const ShardMap::Shard* shard = map.FindShard(entry.first);
    return shard == nullptr || shard->Find(entry.second) == nullptr ||
           (shard->members.size() <= survey.replicas_wanted() && !started_.contains(entry.first));
  });
  std::vector<ShardStep> started;
  started.reserve(started_.size());
  for (const auto& [number, entry] : started_) started.push_back(entry.step);

  std::vector<ShardStep> steps = BalancerRound(survey, started, sources_).Run();
  for (const ShardStep& step : steps)
    started_[step.shard] = {step, map.now(), map.FindShard(step.shard)->leader};
  return steps;
}

std::vector<ShardNumber> ShardsWhosePurgeWaits(const ShardMap& map,
                                               const BalancerOptions& options) {
  std::vector<ShardNumber> waiting;
  if (!map.settings().balances) return waiting;
  const Survey survey(map, options);
  const auto is_being_separated = [&](const ShardMap::Shard& shard) {
    const bool is_cramped = std::ranges::any_of(
        shard.members, [&](const auto& member) { return survey.IsCramped(shard, member.node); });
    return is_cramped && (shard.members.size() > survey.replicas_wanted() ||
                          !survey.SeparationsOf(shard).empty());
  };
  for (const ShardMap::Shard* shard : survey.leaves()) {
    const ShardMap::Shard* sibling = survey.SiblingOf(*shard);
    if (sibling != nullptr && (is_being_separated(*shard) || is_being_separated(*sibling)))
      waiting.push_back(shard->number);
  }
  return waiting;
}

}  // namespace beachdb::sharding
