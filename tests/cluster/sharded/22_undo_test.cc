// Undoes random accidents under faults, while an application writes between any two requests of the
// recovery. The model judges the keys by ordinary commands, which share no code with the digests.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/hash.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/past_keys.h"
#include "undo/archive_guard.h"

namespace beachdb::cluster_test::undo_test {
namespace {

using undo::KeyOutcome;
using undo::Request;

constexpr const char* kTypes[] = {"string", "hash", "list", "set", "zset", "stream"};

// A node that installs a snapshot cannot tell the application the outcome of its write.
constexpr std::uint64_t kLogWithoutSnapshots = 32u << 20;

Client ConnectToAll(SimCluster& sim) {
  std::string addresses;
  for (int i = sim.size() - 1; i >= 0; --i)
    addresses += fmt::format("127.0.0.1:{}{}", SimCluster::Port(i), i > 0 ? "," : "");
  return *Client::Connect(addresses, {.network = &sim.clients});
}

std::string TextOf(const Answer& answer) {
  std::string text = answer.integer ? std::to_string(*answer.integer) : answer.bytes.value_or("");
  for (const Answer& item : answer.items) text += "(" + TextOf(item) + ")";
  return text;
}

class UndoModel {
 public:
  // `disturb` causes the nth fault of the servers, and returns when they serve again.
  UndoModel(SimCluster& sim, std::function<void(int nth)> disturb)
      : sim_(sim), disturb_(std::move(disturb)) {
    std::printf("BEACHDB_SEED=%lu\n", SeedFromEnvironment(1));
  }

  void Run() {
    for (std::size_t i = 0; i < 66; ++i) HaveAccident(fmt::format("k{}", i), kTypes[i % 6], i < 6);
    while (!Recover().ok()) ASSERT_LT(++interruptions_, 3);
    has_faults_ = false;
    ExpectRecovered();
    ASSERT_TRUE(Recover().ok());
    ExpectRecovered();
    for (const auto& [name, key] : keys_) {
      EXPECT_EQ(key.outcome, key.latest ? KeyOutcome::kConflict : KeyOutcome::kAlreadyRecovered)
          << name;
    }
    EXPECT_GT(interruptions_, 0);
    EXPECT_GT(disturbances_, 1);
  }

 private:
  struct Key {
    undo::KeyChange change;
    std::string before = {};
    std::string after = {};
    std::optional<std::string> latest = {};  // set once the application has written the key
    std::optional<KeyOutcome> outcome = {};
  };

  Answer Ask(const Request& request) {
    Answer answer = application_.Call({request.begin(), request.end()});
    EXPECT_TRUE(answer.status.ok()) << request[0] << ": " << answer.status.ToString();
    return answer;
  }

  std::string Picture(const std::string& key) {
    const std::string type = TextOf(Ask({"TYPE", key}));
    std::string text;
    if (type == "string") text = TextOf(Ask({"GET", key}));
    if (type == "list") text = TextOf(Ask({"LRANGE", key, "0", "-1"}));
    if (type == "set") text = TextOf(Ask({"SORT_RO", key, "ALPHA"}));
    if (type == "zset") text = TextOf(Ask({"ZRANGE", key, "0", "-1", "WITHSCORES"}));
    if (type == "stream") text = TextOf(Ask({"XINFO", "STREAM", key, "FULL", "COUNT", "0"}));
    if (type == "hash") {
      const Answer all = Ask({"HGETALL", key});
      std::set<std::string> pairs;
      for (std::size_t i = 0; i < all.items.size(); i += 2)
        pairs.insert(TextOf(all.items[i]) + "=" + TextOf(all.items[i + 1]));
      for (const std::string& pair : pairs) text += pair;
      text += TextOf(Ask({"HPEXPIRETIME", key, "FIELDS", "1", "ttl"}));
    }
    return fmt::format("{} {:x} until {}", type, Hash64(text), TextOf(Ask({"PEXPIRETIME", key})));
  }

  void Add(const std::string& key, const std::string& type, std::size_t padding = 0) {
    const std::string number = std::to_string(++unique_);
    const std::string element = number + std::string(padding, '.');
    if (type == "string" || type == "none") Ask({"APPEND", key, element});
    if (type == "hash") Ask({"HSET", key, number, element});
    if (type == "list") Ask({"RPUSH", key, element});
    if (type == "set") Ask({"SADD", key, element});
    if (type == "zset") Ask({"ZADD", key, number + ".1", element});
    if (type == "stream") Ask({"XADD", key, "*", "field", element});
  }

  // Gives the key a state that it has never had.
  void Change(const std::string& key) {
    const std::string type = TextOf(Ask({"TYPE", key}));
    const std::string unique = std::to_string(1000 * ++unique_ + 100'000);
    if (type != "none" && random_.OneIn(4)) {
      Ask({"EXPIRE", key, unique});
    } else if (type == "hash" && random_.OneIn(2)) {
      Ask({"HSETEX", key, "EX", unique, "FIELDS", "1", "ttl", "value"});
    } else if (type == "stream" && random_.OneIn(2)) {
      Ask({"XGROUP", "CREATE", key, unique, "0"});
      Ask({"XREADGROUP", "GROUP", unique, "worker", "COUNT", "2", "STREAMS", key, ">"});
    } else {
      Add(key, type);
    }
  }

  void HaveAccident(const std::string& name, const std::string& type, bool is_large) {
    Key& key = keys_.emplace(name, Key{{0, name}}).first->second;
    const bool exists = is_large || !random_.OneIn(6);
    for (int i = 0; exists && i < (is_large ? 20 : 2); ++i)
      Add(name, type, is_large ? 60'000 : random_.Uniform(4000));
    for (int i = 0; exists && i < 3; ++i) Change(name);
    key.before = Picture(name);
    key.change.before = CopyOfKey(application_, name);
    const std::uint64_t accident = exists ? random_.Uniform(4) : 1;
    if (accident <= 1) Ask({"DEL", name});
    if (accident == 1) Add(name, kTypes[random_.Uniform(6)]);
    if (accident >= 2) Change(name);
    key.after = Picture(name);
    key.change.after = CopyOfKey(application_, name);
  }

  // The application prefers the keys that the recovery is about to use.
  void RunApplication(std::span<const Client::Words> requests) {
    for (const Client::Words& words : requests) {
      const auto key = words.size() > 1 ? keys_.find(std::string(words[1])) : keys_.end();
      if (key == keys_.end() || !random_.OneIn(words[0] == "BEACH.REPLACE" ? 6 : 100)) continue;
      ExpectWhole(key->first);
      Change(key->first);
      key->second.latest = Picture(key->first);
    }
  }

  std::vector<Answer> SendWithFaults(Client& client, std::span<const Client::Words> requests) {
    if (!has_faults_) return client.Pipeline(requests);
    RunApplication(requests);
    const Client::Words& last = requests.back();
    const bool writes = last[0] == "BEACH.STAGE" || last[0] == "BEACH.REPLACE" || last[0] == "EXEC";
    if (writes && ++writes_ == 4)
      return std::vector<Answer>(requests.size(), {Error(Code::kShutDown, "interrupted")});
    const int odds = writes ? 5 : 60;
    if (random_.OneIn(odds)) client = ConnectToAll(sim_);
    std::unique_ptr<net::Thread> fault;
    if (writes && writes_ % 3 == 2 && disturbances_ < 4)
      fault = sim_.Spawn([this] { disturb_(disturbances_++); });
    const bool loses_replies = random_.OneIn(odds);
    const bool is_cut = loses_replies && random_.OneIn(2);
    std::vector<Answer> answers =
        client.Pipeline(is_cut ? requests.first(random_.Uniform(requests.size())) : requests);
    fault.reset();
    if (last[0] == "BEACH.STAGE") ExpectWhole(std::string(last[1]));
    if (!loses_replies) return answers;
    client = ConnectToAll(sim_);
    return std::vector<Answer>(requests.size(), {Error(Code::kIoError, "lost")});
  }

  Status Recover() {
    undo::LiveServer server(
        [this](int /*database*/) {
          return HookedConnection::Make(ConnectToAll(sim_), [this](Client& client, auto requests) {
            return SendWithFaults(client, requests);
          });
        },
        sim_.world.clock());
    const auto report = [this](const undo::KeyChange& change, const undo::KeyResult& result) {
      Key& key = keys_.at(change.key);
      EXPECT_FALSE(std::exchange(key.outcome, result.outcome)) << change.key;
      EXPECT_NE(result.outcome, KeyOutcome::kFailed) << change.key << ": " << result.detail;
    };
    undo::KeyRecovery recovery(server,
                               {.is_dry_run = false, .seed = random_.Next(), .report = report});
    for (auto& [name, key] : keys_) {
      key.outcome.reset();
      RETURN_IF_ERROR(recovery.Add(key.change));
      if (random_.OneIn(15)) RETURN_IF_ERROR(recovery.Flush());
    }
    return recovery.Flush();
  }

  void ExpectWhole(const std::string& name) {
    const Key& key = keys_.at(name);
    EXPECT_THAT(Picture(name),
                testing::AnyOf(key.latest.value_or(key.before), key.latest.value_or(key.after)))
        << name;
  }

  void ExpectRecovered() {
    std::size_t present = 0;
    for (const auto& [name, key] : keys_) {
      const std::string picture = Picture(name);
      EXPECT_EQ(picture, key.latest.value_or(key.before)) << name;
      EXPECT_TRUE(key.outcome && (key.latest || key.outcome != KeyOutcome::kConflict)) << name;
      present += picture.starts_with("none") ? 0 : 1;
    }
    EXPECT_EQ(Ask({"KEYS", "*"}).items.size(), present);
  }

  SimCluster& sim_;
  const std::function<void(int)> disturb_;
  Random random_{SeedFromEnvironment(1)};
  Client application_ = ConnectToAll(sim_);
  std::map<std::string, Key> keys_;
  std::uint64_t unique_ = 0;
  bool has_faults_ = true;
  int writes_ = 0;
  int interruptions_ = 0;
  int disturbances_ = 0;
};

CLUSTER_TEST(UndoModelTest, AServerCrashes) {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  UndoModel(*this, [this](int /*nth*/) {
    Crash(0);
    Start(0);
  }).Run();
}

CLUSTER_TEST(UndoModelTest, TheLeaderOfAClusterCrashes) {
  settings.raft_log_size = kLogWithoutSnapshots;
  Form(3);
  UndoModel(*this, [this](int /*nth*/) {
    const int leader = Leader();
    Crash(leader);
    LeaderOtherThan(leader);
    Start(leader);
    AwaitVoters(3);
  }).Run();
}

SHARDED_TEST(UndoModelTest, ShardsSplitAndLoseTheirLeaders) {
  settings.raft_log_size = kLogWithoutSnapshots;
  FormFixed();
  UndoModel(*this, [this](int nth) {
    if (nth == 0) {
      for (const ShardNumber shard : Leaves()) Split(shard);
    } else {
      Crash(nth % 3);
      Start(nth % 3);
    }
    AwaitSettled();
  }).Run();
}

}  // namespace
}  // namespace beachdb::cluster_test::undo_test
