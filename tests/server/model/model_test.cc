// Runs the model of model_run.h against a standalone server.
#include <set>
#include <string>

#include "commands/table.h"
#include "tests/server/model/model_run.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_model {
namespace {

// A log whose time moves only when the test moves it.
struct ModelLog final : server_test::ScriptedLog {
  using ScriptedLog::ScriptedLog;
  std::uint64_t BeginTurn() override { return now_ms; }
  std::uint64_t NowMs() override { return now_ms; }

  std::uint64_t now_ms = 0;
};

class StandaloneRun final : public ModelRun {
 public:
  StandaloneRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : ModelRun(seed, peer, succeeded), sim_(seed) {}

  void Run(int steps) {
    sim_.settings.reactors = 1 + random_.Uniform(2);
    log_.now_ms = now_ms_;
    sim_.world.Run([&] {
      Start();
      RunSteps(steps, {seed_ % kCollectionTypes});
      if (!testing::Test::HasFailure()) TryRemainingCommands();
      clients_.clear();
      subscribers_.clear();
      sim_.server.reset();
    });
  }

 private:
  Wire Connect(Wire::Framing framing) override {
    return {sim_.network, {"sim", static_cast<std::uint16_t>(sim_.settings.port)}, framing};
  }

  void AdvanceTime(std::uint64_t ms) override { log_.now_ms = now_ms_ += ms; }

  void LetClientWait() override { sim_.Pass(5); }

  void Configure(const std::string& options) override {
    Expect(sim_.Ask("CONFIG SET " + options), "OK");
  }

  // The clients send commands in a known order while commits are held back. Their writes therefore
  // share a turn. Sometimes the disk fails a batch, so that its commands run again.
  void DisturbCommits() override {
    log_.HoldTurns();
    std::vector<std::vector<Drawn>> sent;
    for (Pair& client : clients_) {
      const Drawn one = AnyCommand(true);
      const service::CommandSpec* spec = service::BuiltinCommands().Find(one.ours[0]);
      // A later client could serve a blocking command, which would change the order.
      const bool keeps_order =
          spec != nullptr && spec->writes() && spec->timeout == service::Timeout::kNone;
      sent.push_back(keeps_order ? std::vector{one} : Transaction());
      // The sequencer would put off a large request, and run the next client's first.
      const auto is_large = [](const Drawn& command) { return command.ours.size() > 100; };
      std::erase_if(sent.back(), is_large);
      if (sent.back().empty()) sent.back().push_back(ForBoth({"PING"}));
      Send(client, sent.back());
      sim_.Pass(5);
      // It also puts off a short request that does much work, such as a union of huge sets.
      if (HasHugeCollections()) break;
    }
    if (random_.OneIn(2)) {
      log_.PassOneTurn();  // That turn has only the first client's commands.
      sim_.Pass(5);
    }
    if (random_.OneIn(3)) sim_.FailBatches();
    log_.Release();
    for (std::size_t i = 0; i < sent.size(); ++i) CompareReplies(clients_[i], sent[i]);
    sim_.fs.Heal();
  }

  void Start() {
    sim_.server.emplace(
        sim_.settings,
        server::ServerContext{sim_.world, sim_.network, log_, [](LogLevel, std::string_view) {},
                              [] {}, [] { return service::ProcessUsage(); }});
    ASSERT_TRUE(sim_.server->Start({}).ok());
  }

  // Restarts the server, either cleanly or with a power cut after a sync. Both must keep every
  // write.
  void Restart() override {
    const bool cuts_power = random_.OneIn(2);
    if (cuts_power) Expect(Ask(clients_[0].ours, {"SAVE"}).text, "+OK");
    for (Pair& pair : subscribers_) Exchange(pair, {ForBoth({"RESET"}), ForBoth({"QUIT"})});
    if (!cuts_power) Expect(Ask(clients_[0].ours, {"SHUTDOWN"}).text, "+OK");
    clients_.clear();
    subscribers_.clear();
    if (!cuts_power) Expect(sim_.server->Stop().ToString(), "ok");
    sim_.fs.Freeze();
    sim_.server.reset();
    sim_.fs.Heal();
    sim_.disk.CutPower({}, 1);
    Start();
    ConnectAll();
    CompareState(Depth::kEverything);
  }

  server_test::SimServer sim_;
  ModelLog log_{sim_.world, sim_.server};
};

TEST(ModelTest, EveryCommandHasARow) {
  std::set<std::string> rows, commands;
  for (const Row& row : AllRows()) rows.insert(row.command());
  for (const service::CommandSpec& spec : service::BuiltinCommands().all())
    commands.emplace(spec.name);
  EXPECT_THAT(rows, testing::ContainerEq(commands));
}

TEST(ModelTest, RepliesAndKeysEqualThoseOfRedis) {
  const Peer peer;
  std::set<std::string> succeeded;
  CampaignSeeds seeds(kCollectionTypes);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    StandaloneRun(*seed, peer, succeeded).Run(250);
  }
  // Other seeds than the usual ones may miss a command that needs an earlier one to succeed.
  if (HasFailure() || seeds.first() != 1 || seeds.given() < kCollectionTypes) return;
  // These commands always fail on a standalone server, or in the forms of their rows.
  succeeded.insert({"asking", "beach.cluster", "cluster", "beach.stored", "beach.import"});
  succeeded.insert({"sync", "psync", "beach.page", "beach.confirm", "beach.return"});
  succeeded.insert({"beach.function", "beach.shared", "beach.stage", "beach.users"});
  succeeded.insert("beach.inspect");
  succeeded.insert("beach.archive");  // The model's server has no archive.
  succeeded.insert("bgrewriteaof");   // It has no append-only files either.
  const int version = peer.Version();
  for (const Row& row : AllRows()) {
    EXPECT_TRUE(row.since > version || succeeded.contains(row.command()))
        << row.form << " has never succeeded";
  }
}

}  // namespace
}  // namespace beachdb::server_model
