// Runs several cores in memory, with a network and disks that a test can stop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "consensus/core.h"

namespace beachdb::cluster {

// The IDs use all 64 bits, as real ones do.
inline constexpr NodeId kA = 0x1000'0000'0000'0001;
inline constexpr NodeId kB = 0x8000'0000'0000'0040;
inline constexpr NodeId kC = 0xffff'ffff'ffff'ffff;
inline constexpr NodeId kD = 0x0000'0001'0000'0000;

inline Membership MembersOf(const std::vector<NodeId>& voters,
                            const std::vector<NodeId>& learners = {}) {
  Membership membership;
  for (const NodeId id : voters) membership.members.push_back({id, true, {}});
  for (const NodeId id : learners) membership.members.push_back({id, false, {}});
  return membership;
}

inline CoreOptions InitialOptions(NodeId id, const Membership& members) {
  return {.id = id, .term = 1, .base = {1, 1}, .commit = 1, .applied = 1, .members = members};
}

struct TestNode {
  std::unique_ptr<Core> core;
  std::map<std::uint64_t, EntryOutline> log;  // by index
  std::uint64_t applied = 0;
  std::uint64_t unsynced_write = 0;
  LogPosition snapshot;  // the last one that the core has accepted
  std::vector<Ready::ConfirmedRead> reads;
  std::vector<RaftMessage> sent;

  bool connected = true;
  bool syncs = true;
  bool applies = true;
};

class TestCluster {
 public:
  using Role = CoreState::Role;

  // Starts every member from a snapshot at index 1 and term 1.
  explicit TestCluster(const Membership& members, std::uint64_t seed = 1) : seed_(seed) {
    for (const Member& member : members.members) Start(InitialOptions(member.id, members));
  }

  // Starts or restarts a node.
  void Start(CoreOptions options) {
    options.seed = seed_ ^ options.id;
    TestNode& started = nodes_[options.id] = TestNode();
    started.core = std::make_unique<Core>(options);
    started.applied = options.applied;
  }

  TestNode& node(NodeId id) { return nodes_.at(id); }
  Core& core(NodeId id) { return *node(id).core; }
  const CoreState& state(NodeId id) { return core(id).state(); }
  const std::string& trace() const { return trace_; }

  // Delivers messages until none is left. A kSnapshot message appears only in TestNode::sent.
  void Settle() {
    for (auto& [id, each] : nodes_) Drain(each);
    for (; !network_.empty(); network_.pop_front()) {
      const RaftMessage& message = network_.front();
      const auto receiver = nodes_.find(message.to);
      if (receiver == nodes_.end() || !receiver->second.connected) continue;
      if (!node(message.from).connected || message.type == RaftMessage::Type::kSnapshot) continue;
      EXPECT_EQ(receiver->second.core->Step(message), Core::StepResult::kAccepted);
      Drain(receiver->second);
    }
  }

  // Lets time pass on one node, or on all nodes if `only` is 0.
  void Tick(int ticks, NodeId only = 0) {
    for (int i = 0; i < ticks; ++i, ++now_) {
      for (auto& [id, each] : nodes_) {
        if (only == 0 || only == id) each.core->Tick();
      }
      Settle();
    }
  }

  // Makes a node the first leader.
  void Elect(NodeId id) {
    Tick(2 * Core::kElectionTicks, id);
    ASSERT_EQ(state(id).role, Role::kLeader);
  }

  // Returns a connected leader, or 0.
  NodeId Leader() {
    for (auto& [id, each] : nodes_) {
      if (each.connected && state(id).role == Role::kLeader) return id;
    }
    return 0;
  }

  void Write(NodeId leader, const std::vector<std::uint32_t>& sizes) {
    ASSERT_TRUE(core(leader).Propose(sizes));
    Settle();
  }

  void Change(NodeId leader, Core::Change change, NodeId member) {
    ASSERT_TRUE(core(leader).ProposeChange(100));
    changes_[state(leader).last_index] = {change, member};
    Settle();
  }

 private:
  // Does the work of the core's owner.
  void Drain(TestNode& each) {
    Core& owned = *each.core;
    for (bool progress = true; progress;) {
      progress = owned.TakeReady(ready_);
      Store(each);
      for (const RaftMessage& message : ready_.messages) Send(each, message);
      each.reads.insert(each.reads.end(), ready_.reads.begin(), ready_.reads.end());
      if (each.syncs && each.unsynced_write != 0) {
        owned.Persisted(std::exchange(each.unsynced_write, 0));
        progress = true;
      }
      if (each.applies && each.applied < owned.state().apply_to) {
        Apply(each);
        progress = true;
      }
    }
  }

  void Store(TestNode& each) {
    if (ready_.number != 0) each.unsynced_write = ready_.number;
    if (ready_.snapshot) {
      each.snapshot = *ready_.snapshot;
      each.log.clear();
    }
    if (ready_.entries.empty()) return;
    each.log.erase(each.log.lower_bound(ready_.entries.front().index), each.log.end());
    for (const EntryOutline& entry : ready_.entries) each.log[entry.index] = entry;
  }

  void Send(TestNode& each, const RaftMessage& message) {
    trace_ += fmt::format("{}: {:x} to {:x}, type {}, term {}, index {}\n", now_, message.from,
                          message.to, static_cast<int>(message.type), message.term, message.index);
    each.sent.push_back(message);
    network_.push_back(message);
  }

  void Apply(TestNode& each) {
    each.applied = std::max(each.applied, each.snapshot.index);
    while (each.applied < each.core->state().apply_to) {
      const auto change = changes_.find(++each.applied);
      if (change == changes_.end()) continue;
      each.core->ApplyChange(change->second.first, change->second.second);
    }
    each.core->Applied(each.applied);
  }

  std::uint64_t seed_;
  int now_ = 0;  // in ticks
  std::map<NodeId, TestNode> nodes_;
  std::deque<RaftMessage> network_;
  std::map<std::uint64_t, std::pair<Core::Change, NodeId>> changes_;  // by index
  Ready ready_;
  std::string trace_;
};

inline TestCluster ClusterLedByA(const std::vector<NodeId>& voters) {
  TestCluster cluster(MembersOf(voters));
  cluster.Elect(kA);
  return cluster;
}

}  // namespace beachdb::cluster
