#include "tests/cluster/simulated/lasting_fault.h"

#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

// Flips a bit of `value` in each table below `directory` that holds it, and returns their paths.
std::string FlipBitOf(const std::string& value, SimDisk& disk, const std::string& directory) {
  constexpr std::size_t kPieceBytes = 20;
  const Result<std::vector<std::string>> names = disk.List(directory);
  if (!names.ok()) return "";
  std::string paths;
  for (const std::string& name : *names) {
    const std::string path = fmt::format("{}/{}", directory, name);
    // A node that has installed a snapshot keeps its tables in a subdirectory.
    if (name.starts_with("engine-")) paths += FlipBitOf(value, disk, path);
    if (!name.ends_with(".sst")) continue;
    std::string bytes = disk.Contents(path);
    // Compression may have replaced a part of the value, so any piece of it will do.
    std::size_t at = std::string::npos;
    for (std::size_t from = 0; from < value.size() && at == std::string::npos; from += kPieceBytes)
      at = bytes.find(value.substr(from, kPieceBytes));
    if (at == std::string::npos) continue;
    bytes[at] ^= 1;
    disk.SetContents(path, bytes);
    paths += path + " ";
  }
  return paths;
}

}  // namespace

const char* LastingFault::NameOf(Kind kind) {
  constexpr const char* kNames[] = {"slow_disk",   "hung_log",      "hung_engine",  "full_disk",
                                    "small_disks", "damaged_table", "cut_off",      "one_way",
                                    "broken_link", "thin_link",     "thin_network", "late_messages",
                                    "wrong_clock", "jumping_clock"};
  static_assert(std::size(kNames) == kKinds);
  return kNames[static_cast<std::size_t>(kind)];
}

std::vector<int> LastingFault::Others() const {
  std::vector<int> others;
  for (int nth = 1; nth < cluster.size(); ++nth) others.push_back(Other(nth));
  return others;
}

void LastingFault::PrepareMachines() {
  for (int i = 0; i < cluster.size(); ++i) {
    cluster.machine(i).SetSyncTime(Between(200, 4000) * kMillisecond / 1000);
    cluster.machine(i).faults().LimitSpace(Between(256, 4096) << 20);
  }
  if (random.OneIn(2)) usual_link_.delay_nanos = Between(1, 10) * kMillisecond;
  ShapeAllLinks(usual_link_);
  // The clock of the node that creates the cluster determines the first logged time.
  if (kind_ == Kind::kWrongClock && random.OneIn(2)) {
    began_with_cluster_ = true;
    truth.fault = "wrong_clock on node 0 from its start: " + SetRandomClock();
    truth.NoteEvent(truth.fault);
  }
}

void LastingFault::Begin(int sick) {
  // Only a minority of the clocks may be wrong, so a clock that is already wrong stays the only
  // one.
  if (began_with_cluster_) return;
  sick_ = sick;
  const char* const role = cluster.FindLeader() == sick ? "leader" : "follower";
  const std::string parameters = Inject();
  truth.fault = fmt::format("{} on node {}, a {}{}{}", NameOf(kind_), sick, role,
                            parameters.empty() ? "" : ": ", parameters);
  truth.NoteEvent(truth.fault);
}

std::string LastingFault::Inject() {
  SimMachine& machine = cluster.machine(sick_);
  truth.unfit_node = sick_;
  switch (kind_) {
    case Kind::kSlowDisk: {
      const std::uint64_t ms = Between(40, 250);
      machine.SetSyncTime(ms * kMillisecond);
      truth.lagging_node = sick_;
      return fmt::format("a sync takes up to {} ms", ms);
    }
    case Kind::kHungLog:
      machine.StallDisk();
      break;
    case Kind::kHungEngine:
      HangEngine();
      break;
    case Kind::kFullDisk:
      truth.low_on_space = {sick_};
      machine.faults().LimitSpace(0);
      break;
    case Kind::kSmallDisks:
      truth.unfit_node.reset();
      truth.low_on_space = {Other(1), Other(2)};
      for (const int i : truth.low_on_space) cluster.machine(i).faults().LimitSpace(3u << 20);
      return "the other two disks have 3 MiB free";
    case Kind::kDamagedTable:
      return DamageTable();
    case Kind::kCutOff:
      cluster.Isolate(sick_);
      break;
    case Kind::kOneWay: {
      const bool is_mute = random.OneIn(2);
      for (const int i : Others()) is_mute ? cluster.Block(sick_, i) : cluster.Block(i, sick_);
      return is_mute ? "it cannot send" : "it cannot receive";
    }
    case Kind::kBrokenLink: {
      const int other = Other(random.OneIn(2) ? 1 : 2);
      truth.unfit_node.reset();
      truth.broken_link = {sick_, other};
      cluster.Block(sick_, other);
      cluster.Block(other, sick_);
      return fmt::format("it has no link to node {}", other);
    }
    case Kind::kThinLink:
    case Kind::kThinNetwork:
      return LimitBandwidth();
    case Kind::kLateMessages:
      KeepChanging([this] {
        const SimLan::LinkShape late{.buffer_bytes = 1u << 20,
                                     .delay_nanos = Between(50, 250) * kMillisecond};
        const bool is_late = !random.OneIn(3);
        for (const int i : Others()) ShapeLink(i, sick_, is_late ? late : usual_link_);
      });
      truth.lagging_node = sick_;
      return "by up to 250 ms";
    case Kind::kWrongClock:
      truth.unfit_node.reset();
      return SetRandomClock();
    case Kind::kJumpingClock:
      truth.unfit_node.reset();
      KeepChanging([this] { cluster.Note("the clock is " + SetRandomClock()); });
      break;
  }
  return "";
}

// ---- disks --------------------------------------------------------------------------------------

// The write that has hung fails in the end, and the engine then repeats its flush.
void LastingFault::HangEngine() {
  const auto hang = [this](const FileCall& /*call*/) {
    while (!has_ended_ && !cluster.machine(sick_).crashed()) cluster.Pass(100);
  };
  cluster.machine(sick_).faults().Inject(
      {.ops = {FileOp::kWrite}, .name = ".sst", .times = 1, .code = Code::kNoSpace, .then = hang});
}

// The node is restarted, because its cache would otherwise hide the damage.
std::string LastingFault::DamageTable() {
  constexpr const char* kKey = "cold30";
  const bool leads = cluster.FindLeader() == sick_;
  // The neighbours of the value fill its block, so that no read of another key loads that block.
  std::string command = "MSET";
  for (std::uint64_t n = 10; n < 50; ++n)
    command += fmt::format(" cold{} {}", n, RandomLetters(400, n));
  EXPECT_EQ(cluster.Ask(sick_, command), "OK");
  EXPECT_EQ(cluster.Ask(sick_, fmt::format("EXISTS {}", kKey)), "1");  // The node has applied it.
  EXPECT_EQ(cluster.Ask(sick_, "BEACH.FLUSH"), "OK");
  cluster.Stop(sick_);
  const std::string damaged =
      FlipBitOf(RandomLetters(400, 30), cluster.machine(sick_).disk(), cluster.settings.dir);
  EXPECT_NE(damaged, "") << "the campaign has found no table to damage";
  truth.NoteStart(sick_);
  cluster.Start(sick_);
  // The transfer may be refused, because the node may already have found the damage.
  for (int tries = 10; leads && tries > 0 && cluster.FindLeader() != sick_; --tries) {
    cluster.Pass(100);
    cluster.Connect(Other(1), kSecond)
        .Ask("BEACH.CLUSTER TRANSFER " + SimCluster::PeerAddress(sick_));
  }
  truth.damaged_key = kKey;
  return damaged + "has a flipped bit";
}

// ---- links and clocks ---------------------------------------------------------------------------

void LastingFault::ShapeLink(int from, int to, const SimLan::LinkShape& shape) {
  cluster.lan.Shape(cluster.machine(from).network(), cluster.machine(to).network(), shape);
}

void LastingFault::ShapeAllLinks(const SimLan::LinkShape& shape) {
  for (int from = 0; from < cluster.size(); ++from) {
    for (int to = 0; to < cluster.size(); ++to) ShapeLink(from, to, shape);
  }
}

std::string LastingFault::LimitBandwidth() {
  const std::uint64_t megabits = Between(8, kind_ == Kind::kThinNetwork ? 12 : 24);
  const SimLan::LinkShape thin{.bytes_per_second = megabits * 125'000,
                               .buffer_bytes = std::size_t{64u << 10} << random.Uniform(5),
                               .delay_nanos = usual_link_.delay_nanos};
  const std::string text =
      fmt::format("{} Mbit/s and buffer {} KiB", megabits, thin.buffer_bytes >> 10);
  if (kind_ == Kind::kThinNetwork) {
    truth.unfit_node.reset();
    ShapeAllLinks(thin);
    return "all links carry " + text;
  }
  truth.lagging_node = sick_;
  for (const int i : Others()) {
    ShapeLink(sick_, i, thin);
    ShapeLink(i, sick_, thin);
  }
  return "its links carry " + text;
}

std::string LastingFault::SetRandomClock() {
  const auto ms = static_cast<std::int64_t>(random.OneIn(2) ? Between(500, 10'000)
                                                            : Between(1, 48) * 3'600'000);
  const bool is_ahead = random.OneIn(2);
  cluster.machine(sick_).SetClockError(is_ahead ? ms : -ms);
  return fmt::format("{} ms {}", ms, is_ahead ? "ahead" : "behind");
}

void LastingFault::KeepChanging(std::function<void()> change) {
  changer_ = cluster.Spawn([this, run_change = std::move(change)] {
    for (; !has_ended_; cluster.Pass(Between(500, 3000))) run_change();
  });
}

// ---- the backlog --------------------------------------------------------------------------------

std::string LastingFault::AskFitNode(const std::string& lines) {
  int i = DrawNode();
  if (!truth.IsFit(i)) i = Other(1);
  RespClient client = cluster.Connect(i, GroundTruth::kReactionMsMax * kMillisecond);
  return AskUntilFailure(client, lines);
}

void LastingFault::WriteBacklog() {
  if (kind_ == Kind::kSmallDisks) return FillSmallDisks();
  if (kind_ == Kind::kThinNetwork) return WriteOneLargeValue();
  if (affects_clocks()) return;
  // Each value fills a memtable. 36 of them exceed the 16 MiB that a node passes to its engine.
  const bool is_large = kind_ == Kind::kHungEngine || random.OneIn(4);
  for (int left = is_large ? 36 : 3, failures = 0; left > 0 && failures < 4;) {
    const bool has_failed = IsFailedReply(AskFitNode("DEL large\nSETRANGE large 500000 x"));
    has_failed ? ++failures : --left;
    counts["backlog_bytes"] += has_failed ? 0 : 500'000;
  }
}

void LastingFault::FillSmallDisks() {
  cluster.Pass(1000);  // The nodes measure and report their free space.
  const std::string value = RandomLetters(128u << 10, random.Next());
  RespClient client = cluster.Connect(sick_, 2 * kSecond);
  for (int n = 0; n < 40; ++n) {
    if (client.AskWords({"SET", fmt::format("filler{}", n), value}) != "OK") return;
    counts["backlog_bytes"] += value.size();
  }
}

// The value occupies each link for much longer than an election timeout.
void LastingFault::WriteOneLargeValue() {
  const std::string reply = cluster.Connect(sick_, 15 * kSecond).Ask("SETRANGE large 2000000 x");
  if (IsFailedReply(reply)) truth.Report("availability", "a write of 2 MB has got " + reply);
}

// ---- the end ------------------------------------------------------------------------------------

bool LastingFault::AllowsRestartOf(int i) const {
  return has_ended_ || i != sick_ ||
         (kind_ != Kind::kHungLog && kind_ != Kind::kHungEngine && kind_ != Kind::kFullDisk &&
          kind_ != Kind::kDamagedTable);
}

void LastingFault::End() {
  has_ended_ = true;
  changer_.reset();
  cluster.Heal();
  ShapeAllLinks(usual_link_);
  for (const int i : truth.low_on_space) cluster.machine(i).faults().LimitSpace(1u << 30);
  SimMachine& machine = cluster.machine(sick_);
  machine.ResumeDisk();
  machine.SetSyncTime(kMillisecond);
  machine.SetClockError(0);
  if (kind_ == Kind::kDamagedTable) cluster.Wipe(sick_);
  // Without a restart, the node would report its slow disk for another minute.
  if (kind_ == Kind::kSlowDisk) cluster.Crash(sick_);
  truth.fault += " (repaired)";
  truth.NoteEvent("the repair");
}

void LastingFault::NoteRecovery() {
  truth.unfit_node.reset();
  truth.lagging_node.reset();
  truth.broken_link.clear();
  truth.low_on_space.clear();
  truth.NoteEvent("the recovery");
}

}  // namespace beachdb::cluster_test
