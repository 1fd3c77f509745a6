#include "consensus/core.h"

#include <cstddef>

#include "base/check.h"
#include "consensus/shim.h"

namespace beachdb::cluster {
namespace {

std::vector<shim::Member> ToShimMembers(const Membership& membership) {
  std::vector<shim::Member> members;
  members.reserve(membership.members.size());
  for (const Member& member : membership.members) members.push_back({member.id, member.voter});
  return members;
}

// Copies the fields that RaftMessage and shim::Header share, in either direction.
template <typename From, typename To>
void CopyHeader(const From& source, To& target) {
  target.type = source.type;
  target.from = source.from;
  target.to = source.to;
  target.term = source.term;
  target.log_term = source.log_term;
  target.index = source.index;
  target.commit = source.commit;
  target.commit_term = source.commit_term;
  target.reject_hint = source.reject_hint;
  target.context = source.context;
  target.reject = source.reject;
}

shim::Node* OpenNode(const CoreOptions& options) {
  LogPosition last = options.base;
  for (const EntryOutline& entry : options.log) {
    CHECK(entry.index == last.index + 1 && entry.term >= last.term);
    last = {entry.index, entry.term};
  }
  CHECK(options.base.index <= options.applied && options.applied <= options.commit);
  CHECK(options.commit <= last.index);
  // Every cluster starts from a snapshot. Otherwise a joining node would never learn its members.
  CHECK(options.members.members.empty() || (options.base.index > 0 && options.base.term > 0));

  // The first node of a cluster has a snapshot before it has stored any term.
  const bool has_term = options.term >= last.term;
  const shim::Options shim_options = {.id = options.id,
                                      .seed = options.seed,
                                      .election_ticks = Core::kElectionTicks,
                                      .heartbeat_ticks = Core::kHeartbeatTicks,
                                      .term = has_term ? options.term : last.term,
                                      .vote = has_term ? options.vote : 0,
                                      .base = options.base,
                                      .commit = options.commit,
                                      .applied = options.applied};
  const std::vector<shim::Member> members = ToShimMembers(options.members);
  return shim::beachdb_raft_open(&shim_options, {options.log.data(), options.log.size()},
                                 {members.data(), members.size()});
}

}  // namespace

Core::Core(const CoreOptions& options) : node_(OpenNode(options)) { UpdateState(); }

Core::~Core() { shim::beachdb_raft_close(node_); }

void Core::UpdateState() { shim::beachdb_raft_state(node_, &state_); }

void Core::SetCampaign(Campaign campaign) {
  shim::beachdb_raft_allow_campaign(node_, campaign == Campaign::kAllowed);
  UpdateState();
}

void Core::Tick() {
  shim::beachdb_raft_tick(node_);
  UpdateState();
}

Core::StepResult Core::Step(const RaftMessage& message) {
  shim::Header header = {};
  CopyHeader(message, header);
  const StepResult result =
      shim::beachdb_raft_step(node_, &header, {message.entries.data(), message.entries.size()});
  UpdateState();
  return result;
}

void Core::StepSnapshot(NodeId leader, std::uint64_t term, LogPosition position,
                        const Membership& members) {
  const std::vector<shim::Member> list = ToShimMembers(members);
  shim::beachdb_raft_step_snapshot(node_, leader, term, &position, {list.data(), list.size()});
  UpdateState();
}

void Core::CampaignIfAlone() {
  shim::beachdb_raft_campaign_if_alone(node_);
  UpdateState();
}

void Core::CampaignIfLeaderless() {
  shim::beachdb_raft_campaign_if_leaderless(node_);
  UpdateState();
}

bool Core::Propose(std::span<const std::uint32_t> sizes) {
  const bool appended =
      shim::beachdb_raft_propose(node_, EntryKind::kData, {sizes.data(), sizes.size()});
  UpdateState();
  return appended;
}

bool Core::ProposeChange(std::uint32_t size) {
  const bool appended = shim::beachdb_raft_propose(node_, EntryKind::kMembers, {&size, 1});
  UpdateState();
  return appended;
}

void Core::Read(std::uint64_t number) {
  CHECK(number > 0);
  shim::beachdb_raft_read(node_, number);
  UpdateState();
}

void Core::Ping() {
  shim::beachdb_raft_ping(node_);
  UpdateState();
}

void Core::Transfer(NodeId to) {
  shim::beachdb_raft_transfer(node_, to);
  UpdateState();
}

void Core::ReportOn(NodeId peer, Report report) {
  shim::beachdb_raft_report(node_, peer, report);
  UpdateState();
}

bool Core::TakeReady(Ready& ready) {
  shim::Work work = {};
  const bool has_work = shim::beachdb_raft_take_ready(node_, &work);
  ready.number = work.number;
  ready.snapshot.reset();
  if (work.snapshot.index != 0) ready.snapshot = work.snapshot;
  ready.entries.assign(work.entries.data, work.entries.data + work.entries.size);
  ready.reads.assign(work.reads.data, work.reads.data + work.reads.size);
  ready.messages.resize(work.messages.size);
  const EntryOutline* entries = work.message_entries.data;
  for (std::size_t i = 0; i < work.messages.size; ++i) {
    const shim::Outgoing& outgoing = work.messages.data[i];
    CopyHeader(outgoing.header, ready.messages[i]);
    ready.messages[i].entries.assign(entries, entries + outgoing.entry_count);
    entries += outgoing.entry_count;
  }
  if (has_work) UpdateState();
  return has_work;
}

void Core::Persisted(std::uint64_t number) {
  shim::beachdb_raft_persisted(node_, number);
  UpdateState();
}

void Core::ApplyChange(Change change, NodeId node) {
  shim::beachdb_raft_apply_change(node_, change, node);
  UpdateState();
}

void Core::Applied(std::uint64_t index) {
  shim::beachdb_raft_applied(node_, index);
  UpdateState();
}

void Core::Compact(std::uint64_t index) {
  shim::beachdb_raft_compact(node_, index);
  UpdateState();
}

std::uint64_t Core::Matched(NodeId member) const {
  return shim::beachdb_raft_matched(node_, member);
}

}  // namespace beachdb::cluster
