#include "tests/cluster/simulated/random_faults.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include <fmt/format.h>

namespace beachdb::cluster_test {

CutPolicy DrawCutPolicy(Random& random) {
  return {
      static_cast<DataFate>(random.Uniform(static_cast<std::uint64_t>(DataFate::kReordered) + 1)),
      static_cast<NameFate>(random.Uniform(static_cast<std::uint64_t>(NameFate::kSubset) + 1))};
}

RandomFaults::RandomFaults(SimCluster& cluster, std::uint64_t seed, EventCounts& counts)
    : cluster_(cluster), random_(seed), counts_(counts), node_with_bad_clock_(DrawNode()) {}

std::uint64_t RandomFaults::Between(std::uint64_t low, std::uint64_t high) {
  return low + random_.Uniform(high - low + 1);
}

int RandomFaults::DrawNode() {
  return static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(cluster_.size())));
}

int RandomFaults::DrawVictim() {
  const int any = DrawNode();
  return random_.OneIn(2) ? cluster_.FindLeader().value_or(any) : any;
}

void RandomFaults::Count(const std::string& fault, int i) {
  ++counts_[fault];
  cluster_.Note(fmt::format("fault: {} on node {}", fault, i));
}

void RandomFaults::Later(std::uint64_t ms, std::function<void()> undo) {
  undo_.emplace(cluster_.NowMs() + ms, std::move(undo));
}

// ---- processes ----------------------------------------------------------------------------------

void RandomFaults::Kill(int i) {
  Count("kills", i);
  cluster_.machine(i).Kill();
  cluster_.node(i).must_end = true;
}

void RandomFaults::CutPower(int i) {
  Count("power_cuts", i);
  cluster_.machine(i).CutPower(DrawCutPolicy(random_));
  cluster_.node(i).must_end = true;
}

void RandomFaults::CutAllPower() {
  ++counts_["total_power_cuts"];
  for (int i = 0; i < cluster_.size(); ++i) CutPower(i);
}

// A cut at a random time rarely falls between the steps of a rare sequence, such as the
// installation of a snapshot. This one waits for a file system call.
void RandomFaults::CutPowerAtFileCall(int i) {
  using enum FileOp;
  Fault fault{.ops = {kSyncDirectory, kRename, kRemove, kLink, kCreateDirectory, kTruncate},
              .skip = random_.Uniform(12),
              .times = 1};
  if (random_.OneIn(2)) fault.ops.push_back(kSync);
  fault.then = [this, i](const FileCall& call) {
    if (cluster_.machine(i).crashed()) return;
    cluster_.Note("the next fault comes before: " + call.ToString());
    random_.OneIn(4) ? Kill(i) : CutPower(i);
  };
  const FaultFileSystem::FaultId id = cluster_.machine(i).faults().Inject(std::move(fault));
  armed_[i].push_back(id);
}

void RandomFaults::Terminate(int i) {
  Count("graceful_stops", i);
  cluster_.node(i).must_end = true;
}

// ---- the network --------------------------------------------------------------------------------

void RandomFaults::Partition(int i) {
  const int companion = random_.OneIn(3) ? DrawNode() : i;
  if (companion != i && random_.OneIn(2)) {
    Count("partial_partitions", i);
    cluster_.Block(i, companion);
    cluster_.Block(companion, i);
  } else {
    Count("partitions", i);
    cluster_.Partition({i, companion});
  }
  Later(Between(100, 2500), [this] { cluster_.Heal(); });
}

void RandomFaults::BlockOneWay(int i) {
  Count("one_way_partitions", i);
  const bool outbound = random_.OneIn(2);
  for (int other = 0; other < cluster_.size(); ++other) {
    if (other == i || random_.OneIn(4)) continue;
    outbound ? cluster_.Block(i, other) : cluster_.Block(other, i);
  }
  // A reset before the heal loses the packets that were held back.
  const bool loses_packets = random_.OneIn(2);
  Later(Between(50, 1500), [this, i, loses_packets] {
    if (loses_packets) ResetLinks(i);
    cluster_.Heal();
  });
}

void RandomFaults::ResetLinks(int i) {
  Count("resets", i);
  for (int other = 0; other < cluster_.size(); ++other) {
    if (other != i && !random_.OneIn(4)) cluster_.ResetLinks(i, other);
  }
}

void RandomFaults::DelayPackets(int i) {
  Count("delays", i);
  SimLan::Host& host = cluster_.machine(i).network();
  host.SetDelay(Between(5, random_.OneIn(3) ? 400 : 60) * kMillisecond);
  const std::uint64_t ms = Between(200, 2000);
  if (random_.OneIn(2)) Later(random_.Uniform(ms), [this, i] { ResetLinks(i); });
  Later(ms, [&host] { host.SetDelay(kMillisecond / 10); });
}

// ---- disks and clocks ---------------------------------------------------------------------------

void RandomFaults::StallDisk(int i) {
  Count("stalled_disks", i);
  cluster_.machine(i).StallDisk();
  Later(Between(100, 2000), [this, i] { cluster_.machine(i).ResumeDisk(); });
}

void RandomFaults::SlowDownDisk(int i) {
  Count("slow_disks", i);
  cluster_.machine(i).SetSyncTime(Between(10, 200) * kMillisecond);
  Later(Between(300, 2500), [this, i] { cluster_.machine(i).SetSyncTime(kMillisecond); });
}

void RandomFaults::FillDisk(int i) {
  Count("full_disks", i);
  cluster_.node(i).may_fail = true;  // NoteEnd checks the cause.
  cluster_.machine(i).faults().LimitSpace(random_.OneIn(2) ? 0 : random_.Uniform(200'000));
  Later(Between(200, 2500), [this, i] { cluster_.machine(i).faults().LimitSpace(1ULL << 40); });
}

// Only one clock of a run is ever wrong, because that is all that a cluster of three tolerates.
void RandomFaults::SetClock(int /*victim*/) {
  Count("clock_jumps", node_with_bad_clock_);
  has_set_a_clock_ = true;
  SimMachine& machine = cluster_.machine(node_with_bad_clock_);
  const std::uint64_t ms = random_.OneIn(3) ? Between(50, 2000) : Between(1, 100) * 3'600'000;
  machine.SetClockError(static_cast<std::int64_t>(ms) * (random_.OneIn(3) ? -1 : 1));
  Later(Between(300, 4000), [&machine] { machine.SetClockError(0); });
}

void RandomFaults::InterruptSnapshot() {
  const std::optional<SimCluster::SnapshotTransfer> transfer = cluster_.FindSnapshotTransfer();
  if (!transfer) return;
  next_interruption_ms_ = cluster_.NowMs() + 500;
  Count("interrupted_snapshots", transfer->receiver);
  const int victim = random_.OneIn(3) ? transfer->sender : transfer->receiver;
  const std::uint64_t choice = random_.Uniform(4);
  if (choice == 0) return ResetLinks(victim);
  choice == 1 ? CutPower(victim) : CutPowerAtFileCall(victim);
}

// ---- the schedule -------------------------------------------------------------------------------

void RandomFaults::InjectOne() {
  using Self = RandomFaults;
  constexpr void (Self::*kFaults[])(int) = {
      &Self::Kill,         &Self::CutPower,   &Self::CutPowerAtFileCall, &Self::Terminate,
      &Self::Partition,    &Self::Partition,  &Self::BlockOneWay,        &Self::BlockOneWay,
      &Self::DelayPackets, &Self::ResetLinks, &Self::StallDisk,          &Self::SlowDownDisk,
      &Self::FillDisk,     &Self::SetClock,   &Self::DelayPackets};
  if (random_.OneIn(30)) {
    CutAllPower();
  } else if (const int victim = DrawVictim(); !decommissioned_.contains(victim)) {
    (this->*kFaults[random_.Uniform(std::size(kFaults))])(victim);
  }
  for (std::uint64_t steps = random_.Uniform(random_.OneIn(3) ? 4 : 40); steps > 0; --steps) {
    cluster_.Pass(Between(1, 40));
    Tend();
    if (cluster_.NowMs() >= next_interruption_ms_ && random_.OneIn(2)) InterruptSnapshot();
  }
}

void RandomFaults::EndAll() {
  cluster_.Note("ending all faults");
  while (!undo_.empty()) undo_.extract(undo_.begin()).mapped()();
  ended_ = true;
  for (int i = 0; i < cluster_.size(); ++i) {
    for (const FaultFileSystem::FaultId id : armed_[i]) cluster_.machine(i).faults().Remove(id);
  }
}

void RandomFaults::NoteEnd(int i) {
  if (const std::optional<Error>& error = cluster_.node(i).error) {
    EXPECT_EQ(error->code(), Code::kNoSpace)
        << "node " << i << " has failed: " << error->ToString();
    ++counts_["exits_for_lack_of_space"];
  }
  start_at_ms_[i] = cluster_.NowMs() + Between(0, random_.OneIn(2) ? 100 : 2000);
}

void RandomFaults::Tend() {
  while (!undo_.empty() && undo_.begin()->first <= cluster_.NowMs())
    undo_.extract(undo_.begin()).mapped()();
  for (int i = 0; i < cluster_.size(); ++i) {
    if (wiped_.contains(i)) continue;
    if (decommissioned_.contains(i)) {
      cluster_.Wipe(i);
      start_at_ms_.erase(i);
      armed_.erase(i);
      wiped_.insert(i);
    } else if (cluster_.node(i).state != SimNode::State::kDown) {
      continue;
    } else if (!start_at_ms_.contains(i)) {
      NoteEnd(i);
    } else if (ended_ || cluster_.NowMs() >= start_at_ms_[i]) {
      start_at_ms_.erase(i);
      cluster_.StartInBackground(i);
      if (!ended_ && random_.OneIn(6)) CutPowerAtFileCall(i);
    }
  }
}

int RandomFaults::Commission() {
  const int i = wiped_.empty() ? cluster_.AddNode() : *wiped_.begin();
  decommissioned_.erase(i);
  wiped_.erase(i);
  start_at_ms_[i] = 0;
  return i;
}

}  // namespace beachdb::cluster_test
