#include "reports/cluster_diagnosis.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "service/auth/user_control.h"
#include "service/flag_rules.h"

namespace beachdb::service {
namespace {

using cluster::ClusterStatus;
using cluster::Condition;
using cluster::IdText;
using cluster::MemberStatus;

class ClusterDiagnoser {
 public:
  ClusterDiagnoser(const ClusterStatus& status, const cluster::ShardingStatus* sharding)
      : status_(status), sharding_(sharding) {}

  ClusterDiagnosis Run() && {
    if (CheckOwnLog()) return {std::move(problems_), false};
    const bool is_member = CheckOwnRole();
    if (is_member) CheckQuorum();
    for (const std::string& problem : status_.problems) Add("{}", EscapeBytes(problem, 1000));
    if (is_member) {
      for (const MemberStatus& member : status_.members)
        member.live ? CheckLiveMember(member) : ExplainSilence(member);
      CheckAgreement();
      CheckEvictedDatabases();
      if (sharding_ != nullptr) AddShardProblems();
    }
    const bool healthy = problems_.empty();
    if (is_member) {
      if (sharding_ != nullptr)
        problems_.insert(problems_.end(), sharding_->advice.begin(), sharding_->advice.end());
      problems_.insert(problems_.end(), status_.advice.begin(), status_.advice.end());
      AdviseOnRemovals();
      AdviseOnTime();
      AdviseOnVersions();
      AdviseOnFlags();
      AdviseOnVoters();
    }
    return {std::move(problems_), healthy};
  }

 private:
  using MembersByValue = std::map<std::string, std::string>;  // Each value has a list of IDs.

  template <typename... Args>
  void Add(fmt::format_string<Args...> format, Args&&... args) {
    problems_.push_back(fmt::format(format, std::forward<Args>(args)...));
  }
  static std::string Subject(const MemberStatus& member) {
    return fmt::format("Member {} ({})", IdText(member.member.id),
                       EscapePeerText(AddressesOf(member).peer));
  }

  void AddCondition(const MemberStatus& member, Condition condition) {
    const cluster::ConditionTraits& traits = TraitsOf(condition);
    Add("{} {}. {}", Subject(member), traits.description, traits.remedy);
  }

  // Returns whether this node's Raft log hangs. Its view of the other nodes is then outdated.
  bool CheckOwnLog() {
    for (const MemberStatus& member : status_.members) {
      if (member.member.id == status_.self && member.report &&
          member.report->condition() == Condition::kLogHangs)
        AddCondition(member, Condition::kLogHangs);
    }
    return !problems_.empty();
  }

  // Returns whether this node is a member. Otherwise its view of the other nodes is incomplete.
  bool CheckOwnRole() {
    if (status_.in_lobby) return false;
    if (status_.role == cluster::Role::kJoining) {
      Add("This node has not joined a cluster yet. Check that cluster-peers names a running "
          "member, or run `beach --connect MEMBER cluster add ADDRESS` with a member's client "
          "address and this node's peer address.");
    } else if (status_.role == cluster::Role::kRemoved) {
      Add("This node was removed from the cluster and serves no data. Stop it. To add it again as "
          "a new member, run `beach cluster rejoin DIR` on its data directory and start it.");
    }
    return problems_.empty();
  }

  // An unavailable shard is the most urgent problem. Other problems of shards follow from those of
  // the members.
  void AddShardProblems() {
    const bool is_urgent = std::ranges::any_of(
        sharding_->shards, [](const auto& shard) { return !shard.is_sealed && shard.leader == 0; });
    problems_.insert(is_urgent ? problems_.begin() : problems_.end(), sharding_->problems.begin(),
                     sharding_->problems.end());
  }

  void CheckQuorum() {
    if (sharding_ != nullptr && status_.leader == 0) {
      return Add(
          "The root group has no leader: this node reaches {} of its {} voters, and a quorum needs "
          "{}. Shards that have a leader still serve clients, but balancing and joining wait. If "
          "this lasts, start the missing members or repair the network.",
          live_voters_, voters_, status_.majority());
    }
    // A follower may have lost only its links to the other followers, so a known leader counts for
    // more than the number of live voters.
    if (status_.leader == 0 && live_voters_ < status_.majority()) {
      Add("There is no quorum: this node reaches {} of {} voters and needs {}, so it cannot serve "
          "reads or writes. Start the missing members or repair the network. Only if the majority "
          "is lost for good, stop the survivors and run `beach cluster recover DIR` on the most "
          "recent one, which can lose acknowledged writes.",
          live_voters_, voters_, status_.majority());
    } else if (status_.leader == 0) {
      Add("There is no leader, although this node reaches {} of {} voters. Requests wait for an "
          "election, which normally takes less than a second. If this lasts, check the disks and "
          "the links between the other members, or raise election-timeout.",
          live_voters_, voters_);
    } else if (live_voters_ <= status_.majority() && live_voters_ < voters_) {
      Add("The cluster cannot tolerate another failure: this node reaches {} of {} voters, and a "
          "quorum needs {}. Do not stop another member until the missing ones are back or "
          "replaced.",
          live_voters_, voters_, status_.majority());
    }
  }

  bool IsDraining(const MemberStatus& member) const {
    return sharding_ != nullptr &&
           std::ranges::count(sharding_->settings.draining, member.member.id) > 0;
  }

  void ExplainSilence(const MemberStatus& member) {
    if (IsDraining(member))
      return Add("{} is silent, and its replicas are being replaced.", Subject(member));
    // In a sharded cluster, `remove` also works without a new node.
    const std::string remedy =
        fmt::format("`beach cluster {} {}`", sharding_ != nullptr ? "remove" : "replace",
                    IdText(member.member.id));
    for (const MemberStatus& other : status_.members) {
      if (!other.live || AddressesOf(other).peer != AddressesOf(member).peer) continue;
      return Add(
          "{} is silent, and member {} now uses its address, so its data directory was probably "
          "wiped. The new member removes the old one by itself once it is a voter. Only if that "
          "does not happen, run {}.",
          Subject(member), IdText(other.member.id), remedy);
    }
    Add("{} has been silent for {} s{}. Start it or repair the network. If it is lost for good, "
        "start a new node with --cluster join and run {}.",
        Subject(member), member.silent_ms / 1000,
        member.link_error.empty() ? "" : " (" + EscapePeerText(member.link_error) + ")", remedy);
  }

  void CheckLiveMember(const MemberStatus& member) {
    const bool is_behind = CheckProgress(member);
    if (!member.report) return;
    const Condition condition = member.report->condition();
    const cluster::Verdict verdict = VerdictOf(condition);
    // Leave out the conditions that an earlier sentence has explained in more detail.
    const bool is_explained = (is_behind && verdict == cluster::Verdict::kCatchingUp) ||
                              (is_behind && condition == Condition::kJoining) ||
                              (status_.leader == 0 && condition == Condition::kNoLeader) ||
                              condition == Condition::kAwaitsPeers;
    if (verdict != cluster::Verdict::kFit && !is_explained) AddCondition(member, condition);
    if (member.report->low_on_space && condition != Condition::kLowOnSpace &&
        condition != Condition::kDiskFull)
      AddCondition(member, Condition::kLowOnSpace);
    CheckLinks(member);
    const std::int64_t offset = member.clock_offset_ms + status_.clock_lead_ms;
    if (std::abs(offset) > cluster::kClockDifferenceMsMin) {
      Add("{} has a clock that is {} the cluster's time. Synchronize the clocks with NTP, because "
          "a majority of them sets the cluster's time.",
          Subject(member), ClockDifferenceText(member.clock_offset_ms));
    }
  }

  static std::string ClockDifferenceText(std::int64_t ms) {
    return fmt::format("{:.1f} s {}", static_cast<double>(std::abs(ms)) / 1000,
                       ms > 0 ? "ahead of" : "behind");
  }

  // Reports the voters that this node hears, but that `member` does not.
  void CheckLinks(const MemberStatus& member) {
    if (!member.member.voter || member.member.id == status_.self || !member.report->health) return;
    const std::vector<cluster::NodeId>& silent = member.report->health->silent_voters;
    for (const MemberStatus& other : status_.members) {
      if (!other.live || std::find(silent.begin(), silent.end(), other.member.id) == silent.end())
        continue;
      Add("{} cannot reach member {} ({}), so the failure of a third member could stop the "
          "cluster. Check the network between them, and their advertise-host.",
          Subject(member), IdText(other.member.id), EscapePeerText(AddressesOf(other).peer));
    }
  }

  // Returns whether it has reported that the member is behind.
  bool CheckProgress(const MemberStatus& member) {
    const std::uint64_t lag = LagOf(status_, member);
    if (member.report && member.report->snapshot_bytes > 0) {
      Add("{} is fetching a snapshot and has {} of {}. Wait for it, or raise snapshot-rate on the "
          "leader.",
          Subject(member), FormatBytes(member.report->snapshot_bytes_done),
          FormatBytes(member.report->snapshot_bytes));
    } else if (!member.member.voter) {
      Add("{} is a learner and is {} entries behind. It becomes a voter when it has caught up. If "
          "the lag does not shrink, check its disk and its network.",
          Subject(member), lag);
    } else if (!member.report && member.member.id != status_.self) {
      AddCondition(member, Condition::kStarting);
    } else {
      return false;
    }
    return true;
  }

  void CheckAgreement() {
    const std::string digests = Disagreement(
        [](const cluster::NodeReport& report) { return IdText(report.config_digest); });
    if (!digests.empty()) {
      Add("The members have different {} (config digest {}), so a request may be treated "
          "differently after a failover. Give all nodes the same configuration, and reload them "
          "with SIGHUP.",
          status_.version < cluster::kStoredUsersVersion
              ? "users or request limits, or different job-queues"
              : "request limits",
          digests);
    }
    for (const MemberStatus& member : status_.members) {
      if (member.live && member.report && !UserConflictsIn(*member.report).empty())
        Add("{}", DescribeUserConflicts(Subject(member), UserConflictsIn(*member.report)));
    }
  }

  void CheckEvictedDatabases() {
    constexpr std::string_view kName = "maxmemory-databases";
    if (std::ranges::count(status_.stored_options, kName, &cluster::ReportedOption::name) > 0)
      return;
    std::vector<OptionMap> voters;
    MembersByValue members_by_flag;
    for (const MemberStatus& member : status_.members) {
      if (!member.report || (!member.member.voter && sharding_ == nullptr)) continue;
      voters.push_back(OptionMapOf(member.report->options));
      NoteValue(members_by_flag, DescribeFlag(voters.back(), kName), member);
    }
    if (voters.empty() || SafestOptions(voters).contains(kName)) return;
    Add("The members' flags for {} name no common database ({}), so eviction may be suspended. "
        "Choose the databases with CONFIG SET, or give all nodes the same flag.",
        kName, ListOf(members_by_flag));
  }

  // The differences leave the cluster healthy, because every leader uses the stored values.
  void AdviseOnFlags() {
    std::vector<std::pair<const MemberStatus*, OptionMap>> members;
    for (const MemberStatus& member : status_.members) {
      if (member.live && member.report &&
          member.report->protocol_version >= cluster::kStoredFlagsVersion)
        members.emplace_back(&member, OptionMapOf(member.report->options));
    }
    for (const auto& [name, value] : status_.stored_options) {
      MembersByValue members_by_flag;
      bool has_flag = false;  // A value that only CONFIG SET has given needs no advice.
      for (const auto& [member, flags] : members) {
        has_flag |= flags.contains(name);
        if (FlagDiffers(flags, name, value))
          NoteValue(members_by_flag, DescribeFlag(flags, name), *member);
      }
      if (!has_flag || members_by_flag.empty()) continue;
      Add("The stored option {} is '{}' on all nodes, although the flag is {}. CONFIG SET changes "
          "it, and so does a changed flag, which waits for all voters if it may delete more.",
          name, EscapeBytes(value), ListOf(members_by_flag));
    }
  }

  void AdviseOnRemovals() {
    for (const MemberStatus& member : status_.members) {
      if (!IsDraining(member)) continue;
      Add("{} will be removed when it has no replica left. To keep it, run `beach cluster remove "
          "{} --cancel`.",
          Subject(member), IdText(member.member.id));
    }
  }

  // The difference leaves the cluster healthy, because TTLs work and any node may still stop.
  void AdviseOnTime() {
    if (std::abs(status_.clock_lead_ms) < cluster::kClockDifferenceMsMin) return;
    Add("The cluster's time is {} the system clocks, and runs 0.5% {} until it matches them. TTLs "
        "keep running, and absolute expiry times are converted. {}",
        ClockDifferenceText(status_.clock_lead_ms), status_.clock_lead_ms > 0 ? "slower" : "faster",
        status_.clock_lead_ms > 0
            ? "Check that the clocks are right now."
            : "If the clocks are right, `beach cluster step-time --force` corrects it at once, but "
              "shortens every TTL by as much.");
  }

  // Different versions leave the cluster healthy, because a rolling upgrade waits for health.
  void AdviseOnVersions() {
    const std::string versions = Disagreement(
        [](const cluster::NodeReport& report) { return std::to_string(report.protocol_version); });
    if (!versions.empty()) {
      Add("The members support different protocol versions (version {}). Finish the upgrade by "
          "restarting the older members with the new beachd, one at a time.",
          versions);
    }
  }

  // Returns a list of the values that the live members report, each with the IDs of those members.
  // Returns an empty string if they all report the same value.
  std::string Disagreement(std::string (*value_of)(const cluster::NodeReport&)) const {
    MembersByValue members_by_value;
    for (const MemberStatus& member : status_.members) {
      if (member.live && member.report)
        NoteValue(members_by_value, value_of(*member.report), member);
    }
    return Disagreement(members_by_value);
  }

  static void NoteValue(MembersByValue& members_by_value, const std::string& value,
                        const MemberStatus& member) {
    std::string& ids = members_by_value[value];
    ids += (ids.empty() ? "" : ", ") + IdText(member.member.id);
  }

  static std::string Disagreement(const MembersByValue& members_by_value) {
    return members_by_value.size() < 2 ? "" : ListOf(members_by_value);
  }

  static std::string ListOf(const MembersByValue& members_by_value) {
    std::string text;
    for (const auto& [value, ids] : members_by_value)
      text += fmt::format("{}{} on {}", text.empty() ? "" : "; ", value, ids);
    return text;
  }

  // Gives no advice while a member is joining or missing, because the number is about to change.
  void AdviseOnVoters() {
    if (live_voters_ != status_.members.size()) return;
    if (voters_ == 1 || voters_ == 2) {
      Add("The cluster has only {}, so it cannot tolerate a failure. Start {} with --cluster join.",
          voters_ == 1 ? "one voter" : "two voters",
          voters_ == 1 ? "two more nodes" : "a third node");
    } else if (voters_ > 0 && voters_ % 2 == 0 && sharding_ == nullptr) {
      Add("The cluster has an even number of voters: {} tolerate no more failures than {}. Start "
          "another node with --cluster join, or run `beach cluster remove ID`.",
          voters_, voters_ - 1);
    }
  }

  const ClusterStatus& status_;
  const cluster::ShardingStatus* const sharding_;
  const std::size_t voters_ = status_.voters();
  const std::size_t live_voters_ = status_.live_voters();
  std::vector<std::string> problems_;
};

}  // namespace

ClusterDiagnosis DiagnoseCluster(const ClusterStatus& status,
                                 const cluster::ShardingStatus* sharding) {
  return ClusterDiagnoser(status, sharding).Run();
}

std::string_view RoleName(cluster::Role role) {
  switch (role) {
    case cluster::Role::kJoining:
      return "joining";
    case cluster::Role::kLearner:
      return "learner";
    case cluster::Role::kFollower:
      return "follower";
    case cluster::Role::kCandidate:
      return "candidate";
    case cluster::Role::kLeader:
      return "leader";
    case cluster::Role::kRemoved:
      break;
  }
  return "removed";
}

const cluster::Addresses& AddressesOf(const MemberStatus& member) {
  return member.report && !member.report->addresses.peer.empty() ? member.report->addresses
                                                                 : member.member.addresses;
}

std::uint64_t AppliedIndexOf(const ClusterStatus& status, const MemberStatus& member) {
  if (member.member.id == status.self) return status.applied_index;
  return member.report ? member.report->applied_index : 0;
}

std::uint64_t LagOf(const ClusterStatus& status, const MemberStatus& member) {
  // This node may be the one that lags, and its commit index is then outdated too.
  std::uint64_t committed = std::max(status.commit_index, AppliedIndexOf(status, member));
  for (const MemberStatus& other : status.members)
    committed = std::max(committed, AppliedIndexOf(status, other));
  return committed - AppliedIndexOf(status, member);
}

std::string EscapePeerText(std::string_view text) { return EscapeBytes(text, 300); }

}  // namespace beachdb::service
