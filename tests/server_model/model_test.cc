// Sends the same random commands to a simulated BeachDB server and to a real Redis. Compares the
// replies, the published messages, and all keys with their expiry times.
#include <algorithm>
#include <cstdio>
#include <deque>
#include <map>
#include <set>

#include "base/strings.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "tests/server/sim_server.h"
#include "tests/server_model/peer.h"
#include "tests/server_model/rows.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_model {
namespace {

// A commit log whose time moves only when the test moves it, and which can hold back turns.
struct ModelLog final : LocalCommitLog {
  using LocalCommitLog::LocalCommitLog;
  void OnProgress(std::function<void()> callback) override { wake = std::move(callback); }
  std::size_t depth() const override { return turns_max; }
  std::uint64_t BeginTurn() override { return now_ms; }
  std::uint64_t NowMs() override { return now_ms; }
  std::optional<ProposalResult> TakeResult() override {
    if (held) return std::nullopt;
    if (!std::exchange(replaces, false)) return ProposalResult();
    return ProposalResult{.outcome = ProposalOutcome::kReplaced,
                          .why = Error(Code::kBusy, "another leader")};
  }

  // The time is in 2096, so that Redis never expires a key by itself.
  std::uint64_t now_ms = 4'000'000'000'000;
  std::size_t turns_max = 1;
  bool held = false;
  bool replaces = false;  // If set, the next proposal is lost, and its commands run again.
  std::function<void()> wake;
};

// A Lua script that deletes the keys that have expired by the time ARGV[1], and returns the
// remaining keys of each database.
constexpr const char* kStateScript = R"(local all = {}
  for db = 0, 15 do
    redis.call('SELECT', db)
    local keys, records = redis.call('KEYS', '*'), {}
    table.sort(keys)
    for _, key in ipairs(keys) do
      local at = redis.call('PEXPIRETIME', key)
      if at > 0 and at <= tonumber(ARGV[1]) then redis.call('DEL', key)
      elseif at ~= -2 then records[#records + 1] = {key, redis.call('GET', key), math.max(at, 0)} end
    end
    all[db + 1] = records
  end return all)";

Drawn Plain(const Words& words) { return {words, words}; }

class ModelRun {
 public:
  ModelRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : sim_(seed), random_(seed), peer_(peer), succeeded_(succeeded) {}

  void Run(int steps) {
    sim_.settings.reactors = 1 + random_.Uniform(2);
    referee_.Ask({"FLUSHALL"});
    for (const std::string& value : Words{"", "-7", "300", "70000", std::string(500, 'z')}) {
      referee_.Ask({"SET", "a", value});
      generator_.dumps.push_back(referee_.Ask({"DUMP", "a"}).bytes);
    }
    generator_.dumps.push_back("no payload at all");
    referee_.Ask({"FLUSHALL"});
    sim_.world.Run([&] {
      Start();
      for (int i = 0; i < steps && !testing::Test::HasFailure(); ++i) Step();
      if (!testing::Test::HasFailure()) UseLargeValues();
      sim_.server.reset();
    });
  }

 private:
  // A connection to BeachDB and a matching connection to Redis.
  struct Pair {
    Wire ours;
    Wire peers;
  };

  void Step() {
    Pair& client = clients_[random_.Uniform(clients_.size())];
    const std::uint64_t kind = random_.Uniform(100);
    if (kind < 25)
      Exchange(client, {AnyCommand(false)});
    else if (kind < 50)
      Pipeline(client);
    else if (kind < 68)
      Exchange(client, Transaction());
    else if (kind < 76)
      MeetInTurns();
    else if (kind < 84)
      Subscribe();
    else if (kind < 90)
      PassTime();
    else if (kind < 93)
      Reset(client);
    else if (kind < 97)
      ExchangeDump(client);
    else if (kind < 99)
      Note({"BEACH.FLUSH"}, client.ours.Ask({"BEACH.FLUSH"}));
    else
      Restart();
    CompareMessages();
    if (random_.OneIn(4)) CompareState();
  }

  // ---- comparing

  void Note(const Words& words, const Response& reply) {
    if (!reply.failed() && reply.text != "+QUEUED") succeeded_.insert(protocol::Lower(words[0]));
    std::string line;
    for (const std::string& word : words) line += "'" + EscapeBytes(word, 24) + "' ";
    trace_.push_back(line + "=> " + EscapeBytes(reply.text, 100));
    if (trace_.size() > 25) trace_.pop_front();
  }

  void Expect(const std::string& ours, const std::string& expected) {
    if (ours == expected || testing::Test::HasFailure()) return;
    std::string trace;
    for (const std::string& line : trace_) trace += line + "\n";
    ADD_FAILURE() << trace << "BeachDB:  " << EscapeBytes(ours, 600)
                  << "\nexpected: " << EscapeBytes(expected, 600);
  }

  Response Ask(Wire& wire, const Words& words) {
    Response reply = wire.Ask(words);
    Note(words, reply);
    return reply;
  }

  static void Send(Wire& wire, const std::vector<Drawn>& commands, Words Drawn::*side) {
    std::vector<Words> all;
    for (const Drawn& command : commands) {
      if (!(command.*side).empty()) all.push_back(command.*side);
    }
    wire.Send(all);
  }

  void CompareReplies(Pair& client, const std::vector<Drawn>& commands) {
    Send(client.peers, commands, &Drawn::peers);
    for (const Drawn& command : commands) {
      const Response reply = client.ours.Read();
      Note(command.ours, reply);
      if (command.pattern.empty()) {
        Expect(reply.text, client.peers.Read().text);
      } else if (!testing::Value(reply.text, testing::MatchesRegex(command.pattern))) {
        Expect(reply.text, command.pattern);
      }
    }
  }

  void Exchange(Pair& client, const std::vector<Drawn>& commands) {
    Send(client.ours, commands, &Drawn::ours);
    CompareReplies(client, commands);
  }

  // Reads every database in pages of a random size, and in a random direction.
  void CompareState() {
    const Response state = PeerState();
    ASSERT_EQ(state.items.size(), 16u) << state.bytes;
    Wire reader = Connect(Wire::Framing::kResp);
    for (std::size_t db = 0; db < 16; ++db) {
      std::vector<Response> records = state.items[db].items;
      if (records.empty() && db > 1 && !random_.OneIn(8)) continue;
      reader.Send({{"SELECT", std::to_string(db)}});
      reader.Read();
      const std::string page_size = std::to_string(1 + random_.Uniform(records.size() + 2));
      if (random_.OneIn(3)) CompareKeys(reader, records, page_size);
      Words open = {"BEACH.OPEN", "", ""};
      if (random_.OneIn(2)) {
        open.emplace_back("REV");
        std::reverse(records.begin(), records.end());
      }
      const std::string scan = Ask(reader, open).bytes;
      std::string ours, expected;
      for (std::size_t pages = 0; pages <= records.size(); ++pages) {
        const Response page = Ask(reader, {"BEACH.NEXT", scan, page_size});
        if (page.items.size() > std::stoul(page_size)) Expect(page.text, "a shorter page");
        for (const Response& record : page.items) ours += record.text;
        if (page.items.empty()) break;
      }
      for (const Response& record : records) expected += record.text;
      Expect(ours, expected);
      if (records.empty()) Expect(Ask(reader, {"BEACH.CLOSE", scan}).text, ":0");
    }
  }

  void CompareKeys(Wire& reader, const std::vector<Response>& records, const std::string& count) {
    std::string ours, expected, cursor = "0";
    for (const Response& record : records) expected += record.items[0].text;
    for (int pages = 0; pages == 0 || (cursor != "0" && pages < 1000); ++pages) {
      const Response page = Ask(reader, {"SCAN", cursor, "COUNT", count});
      ASSERT_EQ(page.items.size(), 2u) << page.bytes;
      cursor = page.items[0].bytes;
      for (const Response& key : page.items[1].items) ours += key.text;
    }
    Expect(ours, expected);
    const std::string any = Ask(reader, {"RANDOMKEY"}).text;
    if (expected.find(any) == std::string::npos) Expect(any, records.empty() ? "$nil" : "a key");
  }

  Response PeerState() {
    return referee_.Ask({"EVAL", kStateScript, "0", std::to_string(log_.now_ms)});
  }

  // Returns the messages that a subscriber has received. Their order is only defined within one
  // subscription.
  static std::string MessagesOf(Wire& subscriber) {
    std::map<std::string, std::string> by_subscription;
    subscriber.Send({{"PING"}});
    for (Response reply; (reply = subscriber.Read()).items.size() > 2;)
      by_subscription[reply.items[0].text + reply.items[1].text] += reply.text;
    std::string all;
    for (const auto& [subscription, messages] : by_subscription) all += messages;
    return all;
  }

  void CompareMessages() {
    for (Pair& pair : subscribers_) Expect(MessagesOf(pair.ours), MessagesOf(pair.peers));
  }

  // ---- scenarios

  Drawn AnyCommand(bool in_transaction) {
    for (;;) {
      const Row& row = AllRows()[random_.Uniform(AllRows().size())];
      const service::CommandSpec& spec = *service::BuiltinCommands().Find(row.command());
      const bool rare = row.oracle == Row::Oracle::kPattern || spec.name.starts_with("flush");
      if (row.oracle == Row::Oracle::kScenario || (rare && !random_.OneIn(6))) continue;
      const bool may_be_queued = spec.route <= service::Route::kWrite || spec.name == "select";
      if (in_transaction && (!may_be_queued || row.oracle == Row::Oracle::kPattern)) continue;
      return generator_.Draw(row);
    }
  }

  std::vector<Drawn> Transaction() {
    std::vector<Drawn> commands = {Plain({"MULTI"})};
    for (std::uint64_t left = random_.Uniform(8); left > 0; --left)
      commands.push_back(AnyCommand(true));
    commands.push_back(Plain({random_.OneIn(10) ? "DISCARD" : "EXEC"}));
    return commands;
  }

  void Pipeline(Pair& client) {
    std::vector<Drawn> commands;
    for (std::uint64_t left = 2 + random_.Uniform(20); left > 0; --left) {
      if (random_.OneIn(12)) {  // The watched key is changed by SET or not at all.
        const std::string key = generator_.Fill("<key>").ours[0];
        commands.push_back(Plain({"WATCH", key}));
        commands.push_back(generator_.Draw({"SET <key> <value> NX|XX?"}));
        for (const Drawn& command : Transaction()) commands.push_back(command);
      }
      commands.push_back(AnyCommand(false));
    }
    Exchange(client, commands);
  }

  // The clients send commands in a known order while commits are held back. Their writes therefore
  // share a turn, or depend on turns that are not committed yet.
  void MeetInTurns() {
    log_.held = true;
    log_.turns_max = 1 + random_.Uniform(3);
    std::vector<std::vector<Drawn>> sent;
    for (Pair& client : clients_) {
      const Drawn one = AnyCommand(true);
      const service::CommandSpec* spec = service::BuiltinCommands().Find(one.ours[0]);
      sent.push_back(spec != nullptr && spec->writes() ? std::vector{one} : Transaction());
      Send(client.ours, sent.back(), &Drawn::ours);
      sim_.Pass(5);
    }
    log_.held = false;
    log_.replaces = random_.OneIn(3);
    log_.wake();
    for (std::size_t i = 0; i < sent.size(); ++i) CompareReplies(clients_[i], sent[i]);
    log_.replaces = false;
    log_.turns_max = 1;
  }

  void Subscribe() {
    const Row row{random_.OneIn(2) ? "SUBSCRIBE|SUBSCRIBE|UNSUBSCRIBE <channel>"
                                   : "PSUBSCRIBE|PSUBSCRIBE|PUNSUBSCRIBE a*|*b|[ab]",
                  Row::Oracle::kPattern};
    Exchange(subscribers_[random_.Uniform(2)], {Plain(generator_.Draw(row).ours)});
  }

  void PassTime() {
    const std::uint64_t steps[] = {1, 498, 499, 500, 999, 1000};
    log_.now_ms += steps[random_.Uniform(std::size(steps))];
    CompareState();
  }

  // Sends RESET. Afterwards the connection must behave like a new one, whatever its state was.
  void Reset(Pair& client) {
    Exchange(client, {Plain({"SELECT", "3"}), Plain({"WATCH", "a"}), Plain({"SET", "a", "1"})});
    if (random_.OneIn(2)) Exchange(client, {Plain({"MULTI"}), Plain({"DEL", "a"})});
    Exchange(client, {Plain({"RESET"})});
    Expect(Ask(client.ours, {"BEACH.DURABILITY"}).text, "+SYNC");
    ChooseProtocol(client, random_.OneIn(2));
    Exchange(client, {Plain({"CLIENT", "GETNAME"}), Plain({"MULTI"}), Plain({"INCR", "a"}),
                      Plain({"EXEC"})});
  }

  void ExchangeDump(Pair& client) {
    const std::string key = generator_.Fill("<key>").ours[0];
    const Response dump = Ask(client.ours, {"DUMP", key});
    if (!dump.text.starts_with('"')) return Expect(dump.text, client.peers.Ask({"DUMP", key}).text);
    Exchange(client, {Plain({"GET", key}), Plain({"RESTORE", "copy", "0", dump.bytes, "REPLACE"})});
    Expect(client.peers.Ask({"GET", "copy"}).text, client.peers.Ask({"GET", key}).text);
  }

  void UseLargeValues() {
    Words set = {"MSET"}, get = {"MGET"};
    for (int i = 0; i < 1500; ++i) {
      get.push_back("many" + std::to_string(i));
      set.insert(set.end(), {get.back(), std::to_string(random_.Next())});
    }
    Exchange(clients_[random_.Uniform(clients_.size())],
             {Plain({"SETRANGE", "large", "2500000", "x"}),
              Plain({"APPEND", "large", "y"}),
              Plain({"INCR", "once"}),
              Plain(set),
              {{"BEACH.FLUSH"}, {}, ".OK"},
              Plain(get),
              Plain({"MULTI"}),
              Plain({"INCR", "once"}),
              Plain({"COPY", "large", "other"}),
              Plain({"STRLEN", "other"}),
              Plain(get),
              Plain({"EXEC"}),
              Plain({"GETRANGE", "other", "-5", "-1"}),
              Plain({"DEL", "large", "other"}),
              Plain({"GET", "once"})});
  }

  // ---- connections and restarts

  Wire Connect(Wire::Framing framing) {
    return {sim_.network, {"sim", static_cast<std::uint16_t>(sim_.settings.port)}, framing};
  }

  void ChooseProtocol(Pair& pair, bool resp3) {
    if (resp3 || pair.ours.native()) pair.peers.Ask({"HELLO", "3"});
    if (resp3 && !pair.ours.native()) Expect(Ask(pair.ours, {"HELLO", "3"}).text.substr(0, 1), "{");
  }

  void Start() {
    sim_.server.emplace(
        sim_.settings,
        server::ServerContext{sim_.world, sim_.network, log_, [](LogLevel, std::string_view) {},
                              [] {}, [] { return service::ProcessUsage(); }});
    ASSERT_TRUE(sim_.server->Start({}).ok());
    for (int i = 0; i < 6; ++i) {
      std::vector<Pair>& pairs = i < 4 ? clients_ : subscribers_;
      pairs.push_back(
          {Connect(i < 1 ? Wire::Framing::kNative : Wire::Framing::kResp), peer_.Connect()});
      ChooseProtocol(pairs.back(), i % 2 == 1);
    }
  }

  // Restarts the server, either cleanly or with a power cut after a sync. Both must keep every
  // write.
  void Restart() {
    const bool cuts_power = random_.OneIn(2);
    if (cuts_power) Expect(Ask(clients_[0].ours, {"SAVE"}).text, "+OK");
    for (Pair& pair : subscribers_) Exchange(pair, {Plain({"RESET"}), Plain({"QUIT"})});
    if (!cuts_power) Expect(Ask(clients_[0].ours, {"SHUTDOWN"}).text, "+OK");
    clients_.clear();
    subscribers_.clear();
    if (!cuts_power) Expect(sim_.server->Stop().ToString(), "ok");
    sim_.fs.Freeze();
    sim_.server.reset();
    sim_.fs.Heal();
    sim_.disk.CutPower({}, 1);
    Start();
    CompareState();
  }

  server_test::SimServer sim_;
  ModelLog log_{sim_.world.clock()};
  Random random_;
  Generator generator_{random_, log_.now_ms};
  const Peer& peer_;
  Wire referee_ = peer_.Connect();
  std::vector<Pair> clients_;
  std::vector<Pair> subscribers_;
  std::set<std::string>& succeeded_;
  std::deque<std::string> trace_;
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
  CampaignSeeds seeds(5);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    ModelRun(*seed, peer, succeeded).Run(400);
  }
  if (HasFailure() || seeds.given() == 1) return;
  // These commands always fail on a standalone server.
  succeeded.insert({"asking", "beach.cluster", "cluster"});
  for (const Row& row : AllRows())
    EXPECT_TRUE(succeeded.contains(row.command())) << row.form << " has never succeeded";
}

}  // namespace
}  // namespace beachdb::server_model
