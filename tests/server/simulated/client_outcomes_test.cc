// Tests every method of the C++ client under network and disk faults. A write that returns OK must
// be applied exactly once, a write with an unknown outcome at most once, and a write that returns
// any other error not at all.
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::client_outcomes_test {
namespace {

using server_test::SimServer;

enum class Method : std::uint8_t { kPut, kDelete, kDeleteRange, kWrite, kCommit, kCall, kPipeline };
constexpr const char* kMethodNames[] = {"Put",    "Delete", "DeleteRange", "Write",
                                        "Commit", "Call",   "Pipeline"};
// The database is not 0, so that the test fails if a reconnect omits SELECT.
constexpr int kDatabase = 3;

// Counts the outcomes of each method. A key has the form "METHOD OUTCOME".
using Outcomes = std::map<std::string, int>;

// Calls the client's methods with faults, and inspects the keys through a second, healthy client.
class Trial {
 public:
  Trial(SimServer& sim, std::uint64_t seed, Outcomes& outcomes)
      : sim_(sim),
        random_(seed),
        outcomes_(outcomes),
        client_(sim.Native({.database = kDatabase, .deadline_ms = 50, .retries = 2})),
        observer_(sim.Native({.database = kDatabase, .retries = 100})) {}

  void Write(Method method) {
    const std::string name = kMethodNames[static_cast<int>(method)];
    SCOPED_TRACE(name);
    ASSERT_TRUE(observer_.Call({"MSET", "a", "old", "b", "old", "n", "0"}).status.ok());
    must_fail_ = false;
    const std::uint64_t before = Written();
    const std::vector<Status> results = WithFaults([&] { return Send(method); });
    const std::uint64_t written = Written() - before;

    const auto values = observer_.MultiGet({"a", "b", "n"});
    ASSERT_TRUE(values.ok()) << values.error().ToString();
    const bool applied = (*values)[0] != "old";
    const bool in_batch = method == Method::kWrite || method == Method::kCommit;
    if (in_batch || method == Method::kDeleteRange) {
      EXPECT_EQ((*values)[0], (*values)[1]) << "a part of an atomic write was applied";
    }
    EXPECT_FALSE(must_fail_ && applied) << "a batch that must fail was applied";
    Judge(name, results[0], applied);
    std::uint64_t operations = applied ? (in_batch ? 2 : 1) : 0;
    if (method == Method::kPipeline) {
      Judge(name, results[1], (*values)[2] != "0");
      EXPECT_THAT((*values)[2], testing::AnyOf("0", "1"));
      EXPECT_FALSE(results[2].ok()) << "INCR of a word succeeded";
      operations += (*values)[2] != "0" ? 1 : 0;
    }
    // Skip this check if a WAL append failed, because that consumes sequence numbers without
    // applying anything.
    if (!append_fails_) {
      EXPECT_LE(written, operations) << "a write was applied twice";
    }
  }

  // Checks that a read returns either the correct data or an error, and never an incomplete result.
  void Read(const std::vector<std::string>& keys) {
    sim_.network.BreakOneIn(6);
    const auto value = client_.Get(keys[7]);
    EXPECT_TRUE(!value.ok() || *value == keys[7]);
    const auto values = client_.MultiGet({keys[1], "absent", keys[2]});
    if (values.ok()) {
      EXPECT_THAT(*values, testing::ElementsAre(keys[1], std::nullopt, keys[2]));
    }
    std::size_t count = 0;
    ClientScan scan = client_.Scan({.prefix = "record"});
    for (; scan.Valid() && count < keys.size(); scan.Next()) EXPECT_EQ(scan.key(), keys[count++]);
    EXPECT_FALSE(scan.Valid());
    EXPECT_TRUE(!scan.status().ok() || count == keys.size()) << count;
    ++outcomes_[scan.status().ok() ? "Scan ok" : "Scan failed"];
    sim_.network.BreakOneIn(0);
  }

  Client& observer() { return observer_; }

 private:
  // Returns the number of operations that the database has applied. Each operation consumes a
  // sequence number, so this also detects a repeated Put or Delete, which would leave the same
  // value.
  std::uint64_t Written() { return sim_.db().GetStats().last_seqno; }

  std::vector<Status> WithFaults(const std::function<std::vector<Status>()>& send) {
    const std::uint64_t fault = random_.Uniform(8);
    const std::uint64_t connections_max = sim_.settings.max_connections;
    append_fails_ = fault == 0;
    if (append_fails_) sim_.fs.Inject({.ops = {FileOp::kWrite}, .name = ".wal", .times = 1});
    if (fault == 1) sim_.log.HoldTurns();  // Let the deadline pass while the write is in progress.
    if (fault == 2) {
      EXPECT_TRUE(observer_.Call({"CLIENT", "KILL", "USER", "default"}).status.ok());
      sim_.settings.max_connections = 1;
      sim_.Pass();
    }
    if (fault >= 3 && fault <= 6) sim_.network.BreakOneIn(fault - 1);
    std::vector<Status> results = send();
    sim_.network.BreakOneIn(0);
    sim_.settings.max_connections = connections_max;
    sim_.log.Release();
    sim_.Pass(100);  // A write with an unknown outcome may still be in progress.
    sim_.fs.Heal();
    return results;
  }

  // Returns a batch that sets "a" and "b". Some batches fail after their first write.
  WriteBatch Batch() {
    BatchBuilder batch;
    batch.Put("a", "new").Put("b", "new");
    const std::uint64_t flaw = random_.Uniform(8);
    if (flaw == 0) batch.RequireAbsent("n");
    if (flaw == 1) batch.RequireEqual("n", "1");
    if (flaw == 2) batch.Put("c", std::string(sim_.settings.max_value_size + 1, 'x'));
    if (flaw == 3) batch.RequireEqual("n", "0");
    must_fail_ = flaw <= 2;
    return batch.batch();
  }

  std::vector<Status> Send(Method method) {
    const Durability durability = random_.OneIn(4) ? Durability::kBuffered : Durability::kSync;
    switch (method) {
      case Method::kPut:
        return {client_.Put("a", "new", durability)};
      case Method::kDelete:
        return {client_.Delete("a", durability)};
      case Method::kDeleteRange:
        return {client_.DeleteRange("a", "c", durability)};
      case Method::kWrite:
        return {client_.Write(Batch(), durability)};
      case Method::kCommit:
        // Ignore a failed Watch, because Commit must keep its guarantees without one.
        static_cast<void>(client_.Watch({"n"}));
        return {client_.Commit(Batch(), durability)};
      case Method::kCall:
        return {client_.Call({"APPEND", "a", "!"}, durability).status};
      case Method::kPipeline:
        break;
    }
    const Client::Words requests[] = {{"APPEND", "a", "!"}, {"INCR", "n"}, {"INCR", "b"}};
    const std::vector<Answer> answers = client_.Pipeline(requests, durability);
    return {answers.at(0).status, answers.at(1).status, answers.at(2).status};
  }

  void Judge(const std::string& method, const Status& status, bool applied) {
    if (Client::IsUnknown(status)) {
      ++outcomes_[method + (applied ? " unknown, applied" : " unknown, not applied")];
      return;
    }
    EXPECT_EQ(applied, status.ok()) << status.ToString();
    ++outcomes_[method + (status.ok() ? " ok" : " refused")];
  }

  SimServer& sim_;
  Random random_;
  Outcomes& outcomes_;
  Client client_;
  Client observer_;
  bool must_fail_ = false;
  bool append_fails_ = false;
};

void RunSeed(std::uint64_t seed, Outcomes& outcomes) {
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed));
  SimServer sim(seed);
  sim.settings.max_value_size = 1000;
  sim.Run([&] {
    Trial trial(sim, seed, outcomes);
    std::vector<std::string> keys;
    BatchBuilder records;
    for (int i = 100; i < 200; ++i) {  // more than one page of a scan
      keys.push_back("record" + std::to_string(i));
      records.Put(keys.back(), keys.back());
    }
    ASSERT_TRUE(trial.observer().Write(records.batch()).ok());
    for (int round = 0; round < 20 && !testing::Test::HasFailure(); ++round) {
      for (std::size_t method = 0; method < std::size(kMethodNames); ++method)
        trial.Write(static_cast<Method>(method));
      trial.Read(keys);
    }
  });
}

TEST(ClientOutcomesTest, OkIsOnceUnknownIsAtMostOnceAndAnyOtherErrorIsNever) {
  CampaignSeeds seeds(16);
  Outcomes outcomes;
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) RunSeed(*seed, outcomes);
  if (HasFailure() || seeds.given() == 1) return;
  for (const std::string method : kMethodNames) {
    for (const char* outcome : {" ok", " refused", " unknown, applied", " unknown, not applied"})
      EXPECT_GT(outcomes[method + outcome], 0) << "never reached: " << method << outcome;
  }
  EXPECT_GT(outcomes["Scan ok"], 0);
  EXPECT_GT(outcomes["Scan failed"], 0);
}

}  // namespace
}  // namespace beachdb::client_outcomes_test
