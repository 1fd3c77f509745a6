// Copies the data of a standalone server into the children of a split, and runs commands on them
// without Raft, queues or threads. The server keeps all keys, so it is the model of the children.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "service/evaluator.h"
#include "service/notify/key_events.h"
#include "service/sharded/shard_view.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {

class ChildShards {
 public:
  // Database 0 is hashed. The home slot of database 1 is in shard 3, and that of 2 in shard 2.
  explicit ChildShards(SimServer& server) : server_(server) {
    view.layout.kinds[0] = cluster::Layout::kHashed;
    view.shards = {{.number = cluster::kRootShard, .slots = {}, .observer = nullptr}};
    Split(cluster::kRootShard);
  }

  void Split(cluster::ShardNumber parent) {
    const auto at = std::ranges::find(view.shards, parent, &service::ShardRoute::number);
    Db& source = at->replica != nullptr ? *at->replica->db.Current() : server_.db();
    const std::vector<service::ShardRoute> children = {
        Child(cluster::LowerChildOf(parent), source), Child(cluster::UpperChildOf(parent), source)};
    view.shards.insert(view.shards.erase(at), children.begin(), children.end());
  }

  service::Shard& shard(cluster::ShardNumber number) {
    return *std::ranges::find(view.shards, number, &service::ShardRoute::number)->replica;
  }

  // Runs the pipeline's only command on its shard, and applies its writes.
  void Run(service::Pipeline& pipeline) {
    service::Shard& target = *pipeline.shard;
    if (pipeline.route != service::Route::kWrite) {
      while (!pipeline.done()) service::Evaluator(target, {}).RunSome(pipeline, pipeline.replies);
      return;
    }
    service::WriteSet writes(target.watches, target.service.memory);
    pipeline.evaluation.work_class = service::WorkClass::kLong;
    pipeline.evaluation.cold_tries = service::ColdRead::kTriesMax;
    service::Evaluator evaluator(target, {.writes = &writes}, target.log.NowMs());
    EXPECT_TRUE(evaluator.Run(pipeline, service::Evaluator::kUnplanned, pipeline.replies));
    for (const service::Change& change : writes.changes()) {
      if (change.what == service::Change::What::kPublish) channels.emplace_back(change.key);
    }
    WriteBatch batch;
    EXPECT_TRUE(writes.WriteTo(batch).ok());
    EXPECT_TRUE(target.db.Current()->Write(batch).ok());
  }

  // Runs a command whose keys have the prefix of their database, and returns the encoded reply.
  std::string Run(cluster::ShardNumber number, const std::vector<std::string_view>& args,
                  protocol::Dialect dialect, std::uint8_t database = 0) {
    service::Service& service = server_.service();
    service::Pipeline pipeline(0, service.memory);
    const service::CommandSpec* const spec = service.commands.Find(args[0]);
    pipeline.SetShard(shard(number).shared_from_this());
    pipeline.route = spec->route;
    pipeline.client.dialect = dialect;
    pipeline.client.login = {.user = admin_, .generation = service.users.generation()};
    pipeline.AddStored({.spec = spec, .database = database}, args);
    Run(pipeline);
    return std::move(pipeline.replies);
  }

  // Returns the reply in the format of RespClient.
  std::string Ask(cluster::ShardNumber number, const std::vector<std::string_view>& args) {
    const std::string reply = Run(number, args, protocol::Dialect::kResp2);
    std::string_view rest = reply;
    return TakeRespReply(rest).value_or("(incomplete)");
  }

  service::ShardView view;
  std::vector<std::string> channels;  // of all messages that the children have published

 private:
  service::ShardRoute Child(cluster::ShardNumber number, Db& source) {
    const std::string directory = "/shard-" + std::to_string(number);
    EXPECT_TRUE(source.Checkpoint(directory).ok());
    const auto child = std::make_shared<service::Shard>(server_.service(), number, directory,
                                                        server_.log, Logger::Sink());
    child->layout = view.layout;
    child->keyspace_events = std::uint64_t{server_.shard().keyspace_events};
    EXPECT_TRUE(child->db.Open().ok());
    EXPECT_TRUE(service::LoadKeyEventState(*child).ok());
    return {number, cluster::SlotsOf(number), nullptr, child};
  }

  SimServer& server_;
  const service::UserRef admin_ =
      std::make_shared<service::User>(service::User{.name = "test", .admin = true});
};

}  // namespace beachdb::server_test
