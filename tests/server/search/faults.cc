// The faults of a history. Each strikes while the writers run, and is over when it returns.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/server/search/history.h"

namespace beachdb::search_model {

// Returns each fault of the topology once, in a random order.
std::vector<History::Fault> History::DrawFaults() {
  std::vector<Fault> faults = {&History::PassTime, &History::EmptyCaches, &History::CutAllPower,
                               &History::FillDisks, &History::Evict};
  if (topology_ != Topology::kServer)
    faults.insert(faults.end(), {&History::FailOver, &History::IsolateLeader});
  if (node(0).version == cluster::kOldestVersion) faults.push_back(&History::UpgradeNodes);
  if (topology_ == Topology::kShards) faults.push_back(&History::SplitHome);
  for (std::size_t i = faults.size(); i > 1; --i)
    std::swap(faults[i - 1], faults[random_.Uniform(i)]);
  if (topology_ == Topology::kShards) faults.insert(faults.begin(), &History::SplitHome);
  return faults;
}

void History::PassTime() { Pass(random_.Uniform(1500)); }

// Moves all records into tables and restarts, so that the next commands must read from the disk.
void History::EmptyCaches() {
  for (int i = 0; i < size(); ++i) {
    EXPECT_EQ(Ask(i, "BEACH.FLUSH"), "OK");
    Restart(i);
  }
  if (topology_ != Topology::kServer) AwaitVoters(size());
  const auto count_misses = [this] {
    const std::string info = Ask(0, "INFO all"), name = "block_cache_misses:";
    return std::stoull(info.substr(info.find(name) + name.size()));
  };
  const std::uint64_t before = count_misses();
  Write();
  counts_["cold_reads"] += count_misses() - before;
}

void History::CutAllPower() {
  for (int i = 0; i < size(); ++i) machine(i).CutPower(cluster_test::DrawCutPolicy(random_));
  for (int i = 0; i < size(); ++i) node(i).must_end = true;
  for (int i = 0; i < size(); ++i) Start(i);
  if (topology_ != Topology::kServer) AwaitVoters(size());
  ++counts_["power_cuts"];
}

// Expects that queries and all kinds of removal work while the disks are full.
void History::FillDisks() {
  if (topology_ == Topology::kServer) {
    // A process creates its reserve only after some writes. Once the reserve has been released, it
    // must not return, or the server would accept new data again.
    Demand(0, {"SET", "filler", cluster_test::RandomLetters(300'000)});
    machine(0).faults().Inject(
        {.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
    machine(0).faults().LimitSpace(0);
  } else {
    for (int i = 0; i < size(); ++i) machine(i).faults().LimitSpace(1u << 20);
  }
  WaitUntil("the disks are full", [this] {
    const std::string filler = cluster_test::RandomLetters(size() == 1 ? 50'000 : 1, NowMs());
    // Overwrites of one key could go on for ever in the space that compactions free.
    const std::string key = size() == 1 ? "filler" + std::to_string(NowMs()) : "filler";
    return Connect(0).AskWords({"SET", key, filler}).starts_with("-TRYAGAIN no space");
  });
  Write();
  StopWriters();
  for (int database = 0; database < kDatabases; ++database) {
    const Keys keys = checker_.ReadKeys(database);
    if (!keys.json.empty()) Demand(database, {"JSON.DEL", keys.json.begin()->first});
    if (keys.hashes.empty()) continue;
    Demand(database, {"HDEL", keys.hashes.rbegin()->first, "t", "n", "m"});
    Demand(database, {"DEL", keys.hashes.begin()->first});
    ++counts_["removals_on_full_disks"];
  }
  CompareRebuilds();
  // A backfill needs space, and a query would wait for it.
  if (CountIndexesWith(search::IndexKeys::Kind::kBackfill) == 0) {
    CompareAll();
    DropWithDocuments();
    ++counts_["drops_on_full_disks"];
  }
  for (int i = 0; i < size(); ++i) machine(i).faults().Heal();
  // Until the nodes have measured and reported their free space again, only small writes succeed.
  if (topology_ != Topology::kServer) Pass(3000);
  for (int database = 0; database < kDatabases; ++database) {
    const std::string write = fmt::format("SELECT {}\nSET filler 1", database);
    WaitUntil("writes succeed again", [&] { return Ask(0, write) == "OK, OK"; });
    CreateDocuments(database);
  }
  if (indexes_.empty()) CreateIndex();
}

void History::Evict() {
  const auto count_keys = [this] { return std::stoull(Demand(0, {"DBSIZE"}).bytes); };
  const auto set_everywhere = [this](const std::string& options) {
    for (int i = 0; i < size(); ++i) EXPECT_EQ(Ask(i, "CONFIG SET " + options), "OK");
  };
  StopWriters();
  const std::uint64_t before = count_keys();
  set_everywhere(fmt::format("maxmemory-databases 0 maxmemory-policy allkeys-lru maxmemory {}",
                             1 + before * 200));
  Pass(500);
  Write();
  set_everywhere("maxmemory 0");
  Pass(300);
  if (count_keys() < before * 3 / 4) ++counts_["evictions"];
  CompareAll();
  CreateDocuments(0);
}

cluster::ShardNumber History::HomeOf(int database) {
  for (const cluster::ShardNumber shard : Leaves()) {
    if (cluster::SlotsOf(shard).Contains(cluster::HomeSlot(database))) return shard;
  }
  return cluster::kRootShard;
}

void History::FailOver() {
  const int leader = LeaderOf(HomeOf(indexes_.rbegin()->second.database));
  CutPower(leader, cluster_test::DrawCutPolicy(random_));
  StopWriters();
  CompareAll();
  Start(leader);
  AwaitVoters(size());
  ++counts_["failovers"];
}

// The leader indexes writes that never commit, and must forget them when it returns.
void History::IsolateLeader() {
  const cluster::ShardNumber shard = HomeOf(static_cast<int>(random_.Uniform(kDatabases)));
  const int leader = LeaderOf(shard);
  Isolate(leader);
  WaitUntil("another node leads", [&] { return FindLeader(shard).value_or(leader) != leader; });
  Heal();
  AwaitVoters(size());
  ++counts_["failovers"];
}

// The indexes are compared before, during and after their upgrade to the latest format.
void History::UpgradeNodes() {
  StopWriters();
  CompareAll();
  for (int i = 0; i < size(); ++i) {
    node(i).version = cluster::kProtocolVersion;
    Restart(i);
    AwaitVoters(size());
  }
  WaitUntil("an upgrade begins", [this] {
    for (int i = 0; i < size(); ++i) {
      if (node(i).logged.find("rebuilding the search index") != std::string::npos) return true;
    }
    return false;
  });
  Write();
  ++counts_["upgrades"];
}

void History::SplitHome() {
  if (history().IsSealed(cluster::kRootShard)) {
    Split(HomeOf(indexes_.rbegin()->second.database));
  } else {
    Shard("9");  // The databases with indexes stay whole.
    Operate("BALANCE OFF");
  }
  StopWriters();
  CompareAll();
  AwaitSettled();
  ++counts_["splits"];
}

// Expects that only the home shard of a database has records of its indexes.
void History::ExpectPurgedIndexes() {
  AwaitSettled();
  for (int i = 0; i < size(); ++i) {
    std::vector<std::pair<cluster::ShardNumber, std::shared_ptr<Db>>> replicas;
    VisitReplicas(
        i, [&](service::Shard& one) { replicas.emplace_back(one.number, one.db.Current()); });
    for (const auto& [shard, db] : replicas) {
      for (int database = 0; database < kDatabases; ++database) {
        if (shard == HomeOf(database)) continue;
        const std::string prefix = search::IndexKeys::PrefixOf(database);
        Iterator at = db->NewIterator(ScanOptions{.prefix = prefix});
        at.SeekToFirst();
        EXPECT_FALSE(at.Valid()) << "shard " << shard << " has an index of database " << database;
        ++counts_["purged_replicas"];
      }
    }
  }
}

}  // namespace beachdb::search_model
