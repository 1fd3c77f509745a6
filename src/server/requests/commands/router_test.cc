// Tests the router with the real commands. The test plays the observers. Each shard is a standalone
// database with a sequencer, and a split gives both children a copy of the parent's keys.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/random.h"
#include "commands/table.h"
#include "protocol/reply_size.h"
#include "routing/shard_router.h"
#include "server_base/standalone_log.h"
#include "service/dispatch/dispatcher.h"
#include "service/session/session.h"
#include "service/write/sequencer.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::service::router_test {
namespace {

using cluster::ShardNumber;
using testing::ElementsAre;
using testing::StartsWith;
using Words = std::vector<std::string>;

class QuietHost final : public Host {
  void Deliver(const std::shared_ptr<Broadcast>& /*broadcast*/) override {}
  void Disconnect(std::uint64_t /*connection*/) override {}
  void EndWaits(std::uint64_t /*connection*/, WaitEnd /*why*/) override {}
  void WakeConnection(std::uint64_t /*connection*/) override {}
  void RedirectInvalidations(std::uint64_t /*connection*/, Words /*encoded*/) override {}
  void ResumePausedClients() override {}
  void Prefetch(PipelineRef /*pipeline*/) override { FAIL() << "all data is in memory"; }
  void Submit(PipelineRef /*pipeline*/) override { FAIL() << "all pipelines have a connection"; }
  void WakeSequencer(Shard& /*shard*/) override {}
  void AskToStop() override {}
  ProcessUsage Usage() override { return {}; }
};

// Database 0 is hashed. The slots of the keys "b" and "f" are in shard 2, and that of "a" is in 3.
class Node {
 public:
  Node() {
    layout_.kinds[0] = cluster::Layout::kHashed;
    service.routers = &routers;
    CHECK(service.shard().db.Open().ok());
    AddShard(2);
    AddShard(3);
    Publish();
  }

  // Sends the requests as one packet, and routes them as far as possible.
  void Send(const std::vector<Words>& requests) {
    requests_.insert(requests_.end(), requests.begin(), requests.end());
    Iterate();
  }
  std::vector<std::string> Ask(const std::vector<Words>& requests) {
    Send(requests);
    while (!submitted.empty()) Complete(0);
    return std::exchange(replies, {});
  }
  // Lets the shard of a submitted pipeline run it, or return it if the shard has split.
  void Complete(std::size_t i) {
    const PipelineRef pipeline = submitted[i];
    submitted.erase(submitted.begin() + static_cast<std::ptrdiff_t>(i));
    Shard* const observer = pipeline->shard;
    if (observer->sealed) {
      CHECK(pipeline->Take());
    } else {
      pipeline->shard = shards_.at(observer->number).replica.get();
      for (const Command& command : pipeline->commands()) watches_.push_back(command.watch);
      Sequencer sequencer(*pipeline->shard, log_);
      FairQueue waiting;
      waiting.Push(pipeline);
      for (std::vector<PipelineRef> answered; answered.empty();)
        CHECK(sequencer.Step(waiting, answered));
    }
    Iterate(dispatcher.OnComplete(*pipeline));
  }
  // Seals the shard. The router learns of the children with the next Publish.
  void Split(ShardNumber parent) {
    const ShardRoute& route = shards_.at(parent);
    route.observer->sealed = route.replica->sealed = true;
    route.replica->serves_reads = false;
    const std::shared_ptr<Db> from = route.replica->db.Current();
    for (const ShardNumber child : {cluster::LowerChildOf(parent), cluster::UpperChildOf(parent)}) {
      const std::shared_ptr<Db> to = AddShard(child).db.Current();
      Iterator record = from->NewIterator();
      for (record.SeekToFirst(); record.Valid(); record.Next())
        CHECK(to->Put(record.key(), record.value()).ok());
    }
  }
  void Publish() {
    auto view = std::make_shared<ShardView>(ShardView{.layout = layout_, .is_ready = true});
    for (const auto& [number, route] : shards_) {
      if (!route.observer->sealed) view->shards.push_back(route);
    }
    std::ranges::sort(view->shards, {}, [](const ShardRoute& route) { return route.slots.first; });
    service.PublishShardView(std::move(view));
    Iterate();
  }
  void Pass(std::uint64_t nanos) {
    loop_.now += nanos;
    Iterate();
  }

 private:
  Shard& AddShard(ShardNumber number) {
    const auto make = [&] {
      auto shard = std::make_shared<Shard>(service, number, "/shard" + std::to_string(number), log_,
                                           Logger::Sink());
      shard->layout = layout_;
      return shard;
    };
    ShardRoute& route = shards_[number] = {number, cluster::SlotsOf(number), make(), make()};
    route.observer->is_observer = true;
    route.readable = route.replica;
    CHECK(route.replica->db.Open().ok());
    return *route.replica;
  }

  // Does what a connection does in one iteration of its reactor.
  void Iterate(PipelineRef pipeline = nullptr) {
    if (dispatcher.Expire()) pipeline = dispatcher.Poll();
    while (!dispatcher.has_ordered_run()) {
      if (pipeline == nullptr || pipeline->done()) pipeline = NextPipeline();
      if (pipeline->done()) break;
      pipeline = dispatcher.Begin(std::move(pipeline));
    }
    ReadReplies();
    submitted.insert(submitted.end(), loop_.outgoing.begin(), loop_.outgoing.end());
    loop_.outgoing.clear();
    loop_.EndIteration();
  }
  PipelineRef NextPipeline() {
    auto pipeline = std::make_shared<Pipeline>(1, service.memory, session.memory());
    for (; !requests_.empty() && !pipeline->closed; requests_.pop_front()) {
      const Words& words = requests_.front();
      if (!session.Admit({{words.begin(), words.end()}}, *pipeline)) break;
    }
    return pipeline;
  }

  void ReadReplies() {
    std::string bytes = out_.TakeAll();
    while (const auto size = protocol::SizeOfFirstReply(bytes, session.dialect)) {
      replies.push_back(bytes.substr(0, *size - 2));
      bytes.erase(0, *size);
    }
    EXPECT_EQ(bytes, "");
    EXPECT_FALSE(dispatcher.closes_when_answered());
  }

  SimDisk files_;
  SimWorld world_{files_, 1, SimWorld::Threads::kInline};
  Settings settings_{.dir = "/db"};
  StandaloneLog log_{world_.clock()};
  QuietHost host_;

 public:
  Service service{BuiltinCommands(), settings_, world_, log_, host_, {}};
  ShardRouters routers{service.memory};
  Session session{service, 1, "client"};
  std::vector<PipelineRef> submitted;
  std::vector<std::string> replies;  // without their final line breaks

 private:
  cluster::Layout layout_;
  std::map<ShardNumber, ShardRoute> shards_;
  // A real leader begins a watch of its own. Here, its table refers to the client's, which must
  // therefore stay alive.
  std::vector<std::shared_ptr<Watch>> watches_;
  std::deque<Words> requests_;
  DispatchLoop loop_;
  ReplyQueue out_;

 public:
  Dispatcher dispatcher{service, session, loop_, out_};
};

std::string Bulk(const std::string& value) {
  return "$" + std::to_string(value.size()) + "\r\n" + value;
}

// Appends a random request, and the reply that a single server would give.
void AddRandomRequest(Random& random, std::map<std::string, std::string>& model,
                      std::vector<Words>& requests, Words& expected) {
  const auto random_key = [&] { return "k" + std::to_string(random.Uniform(12)); };
  const auto value_of = [&](const std::string& key) {
    return model.contains(key) ? Bulk(model[key]) : "$-1";
  };
  const std::string key = random_key();
  const std::string other = random_key();
  const std::string text = std::to_string(requests.size());
  const std::uint64_t kind = random.Uniform(10);
  if (kind < 4) {
    requests.push_back({"APPEND", key, text});
    expected.push_back(":" + std::to_string((model[key] += text).size()));
  } else if (kind < 7) {
    requests.push_back({"GET", key});
    expected.push_back(value_of(key));
  } else if (kind == 7) {
    requests.push_back({"ECHO", text});
    expected.push_back(Bulk(text));
  } else if (kind == 8) {
    requests.push_back({"MGET", key, other});
    expected.push_back("*2\r\n" + value_of(key) + "\r\n" + value_of(other));
  } else {
    requests.push_back({"MSET", key, text, other, text});
    model[key] = model[other] = text;
    expected.emplace_back("+OK");
  }
}

TEST(RouterTest, RepliesAreThoseOfOneServerWhileShardsSplit) {
  for (CampaignSeeds seeds(20); const auto seed = seeds.Next();) {
    SCOPED_TRACE("seed " + std::to_string(*seed));
    Random random(*seed);
    Node node;
    const bool in_slot_order = random.OneIn(2);
    node.session.order = in_slot_order ? Session::Order::kSlot : Session::Order::kConnection;
    std::map<std::string, std::string> model;
    std::vector<Words> requests;
    Words expected;
    while (requests.size() < 200) AddRandomRequest(random, model, requests, expected);
    node.Send(requests);
    for (int splits = 0; node.dispatcher.runs() > 0;) {
      if (node.submitted.empty() || random.OneIn(4)) node.Publish();
      if (node.submitted.empty()) continue;
      const Pipeline& first = *node.submitted.front();
      const bool is_spanning = first.client.dialect == protocol::Dialect::kUnframed;
      ASSERT_TRUE(in_slot_order || is_spanning || node.submitted.size() == 1);
      if (splits < 4 && !first.shard->sealed && random.OneIn(8)) {
        node.Split(first.shard->number);
        ++splits;
      }
      node.Complete(random.Uniform(node.submitted.size()));
    }
    ASSERT_EQ(node.replies, expected);
  }
}

TEST(RouterTest, SlotOrderWritesTogetherButPublishWaits) {
  Node node;
  node.session.order = Session::Order::kSlot;
  node.Send({{"SET", "a", "1"}, {"SET", "b", "2"}, {"SET", "f", "3"}, {"PUBLISH", "c", "m"}});
  ASSERT_EQ(node.submitted.size(), 2U);
  EXPECT_EQ(node.submitted[1]->commands().size(), 2U);
  node.Complete(1);
  EXPECT_TRUE(node.replies.empty());
  EXPECT_THAT(node.Ask({}), ElementsAre("+OK", "+OK", "+OK", ":0"));
}

TEST(RouterTest, EachPartHasItsOwnOutcomeAtTheDeadline) {
  Node node;
  node.session.order = Session::Order::kSlot;
  node.Split(3);
  node.Publish();
  node.Send({{"SET", "a", "1"}, {"SET", "b", "2"}, {"SET", "d", "3"}, {"PUBLISH", "c", "m"}});
  ASSERT_EQ(node.submitted.size(), 3U);
  ASSERT_TRUE(node.submitted[0]->Take());
  node.Complete(1);
  node.Pass(node.service.settings.deadline);
  EXPECT_THAT(node.replies, ElementsAre(StartsWith("-UNKNOWN"), "+OK", StartsWith("-TRYAGAIN"),
                                        StartsWith("-TRYAGAIN")));
}

TEST(RouterTest, ABlockedCommandKeepsItsTimeoutAndMemoAcrossASplit) {
  Node node;
  node.Send({{"BLPOP", "b", "10"}});
  node.submitted.at(0)->wait.has_begun = true;
  node.submitted[0]->wait.wanted.memo = "memo";
  node.Pass(6 * kSecond);
  node.Split(2);
  node.Complete(0);
  EXPECT_TRUE(node.submitted.empty());
  node.Publish();
  EXPECT_EQ(node.submitted.at(0)->wait.wanted.memo, "memo");
  EXPECT_EQ(node.dispatcher.due(), 10 * kSecond);
  node.Pass(4 * kSecond);
  node.submitted[0]->shard->waiters.TakeInterrupted();
  EXPECT_THAT(node.Ask({}), ElementsAre("*-1"));
  EXPECT_EQ(std::uint64_t{node.session.activity().waits}, 0U);
}

TEST(RouterTest, AWatchIsBoundToItsSlot) {
  Node node;
  EXPECT_THAT(node.Ask({{"WATCH", "b"}, {"MULTI"}, {"SET", "f", "1"}, {"EXEC"}}).back(),
              StartsWith("-CROSSSLOT"));
  EXPECT_THAT(node.Ask({{"WATCH", "b"}, {"WATCH", "f"}, {"MULTI"}, {"EXEC"}}),
              ElementsAre("+OK", StartsWith("-CROSSSLOT"), "+OK", StartsWith("-CROSSSLOT")));
}

TEST(RouterTest, ASelectInATransactionDecidesWhereLaterCommandsGo) {
  Node node;
  node.Ask({{"SET", "a", "0"}, {"MULTI"}, {"SELECT", "2"}, {"SET", "a", "2"}, {"EXEC"}});
  EXPECT_THAT(node.Ask({{"GET", "a"}, {"SELECT", "0"}, {"GET", "a"}}),
              ElementsAre(Bulk("2"), "+OK", Bulk("0")));
}

TEST(RouterTest, AScriptThatLeavesItsSlotIsUndoneEvenWithinOneShard) {
  Node node;
  for (const char* step :
       {"redis.pcall('GET', 'f')", "redis.pcall('SET', 'f', 1)", "redis.pcall('MGET', 'b', 'f')",
        "redis.pcall('KEYS', '*')", "redis.pcall('FLUSHALL')", "redis.pcall('MOVE', 'b', 2)",
        "redis.pcall('SPUBLISH', 'f', 1)", "redis.call('SELECT', 2) redis.pcall('GET', 'b')",
        "redis.call('RPUSH', '{b}l', 1) redis.pcall('SORT', '{b}l', 'STORE', 'f')",
        "redis.call('RPUSH', '{b}l', 1) redis.pcall('SORT', '{b}l', 'GET', 'f*')"}) {
    const std::string script = std::string("redis.call('SET', 'b', 1) ") + step;
    EXPECT_THAT(node.Ask({{"EVAL", script, "1", "b"}, {"GET", "b"}}),
                ElementsAre(StartsWith("-CROSSSLOT"), "$-1"))
        << step;
  }
  const char* const allowed = "redis.call('PUBLISH', 'f', 1) return redis.call('INCR', '{b}n')";
  EXPECT_THAT(node.Ask({{"EVAL", allowed, "1", "b"}}), ElementsAre(":1"));
}

TEST(RouterTest, EvalshaFindsAScriptThatAnotherShardHasRun) {
  Node node;
  const std::string digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  EXPECT_THAT(node.Ask({{"EVALSHA", digest, "1", "a"},
                        {"EVAL", "return 1", "1", "b"},
                        {"EVALSHA", digest, "1", "a"}}),
              ElementsAre(StartsWith("-NOSCRIPT"), ":1", ":1"));
  EXPECT_FALSE(node.routers.script_texts().MissingOn(3, digest));
  EXPECT_TRUE(node.routers.script_texts().MissingOn(6, digest));
}

TEST(RouterTest, EvalshaFindsAScriptOfItsOwnPipelineInSlotOrderAndAcrossASplit) {
  Node node;
  node.session.order = Session::Order::kSlot;
  const Words evalsha = {"EVALSHA", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "1", "a"};
  node.Send({{"EVAL", "return 1", "1", "b"}, evalsha, evalsha});
  node.Complete(0);
  node.Split(2);
  node.Complete(0);
  node.Publish();
  EXPECT_THAT(node.Ask({}), ElementsAre(":1", ":1", ":1"));
}

TEST(RouterTest, AReplicaThatServesNoReadsReturnsThem) {
  Node node;
  const std::shared_ptr<Shard> replica = node.service.shard_view()->shards[0].replica;
  Pipeline pipeline(1, node.service.memory);
  ASSERT_TRUE(node.session.Admit({{"PING"}}, pipeline));
  ASSERT_TRUE(node.session.Admit({{"GET", "b"}}, pipeline));
  pipeline.SetShard(replica);
  replica->serves_reads = false;
  EXPECT_FALSE(Evaluator(*replica, {}).RunSome(pipeline, pipeline.replies));
  EXPECT_EQ(pipeline.replies, "+PONG\r\n");
  node.Send({{"GET", "b"}});
  EXPECT_TRUE(node.submitted.at(0)->shard->is_observer);
}

}  // namespace
}  // namespace beachdb::service::router_test
