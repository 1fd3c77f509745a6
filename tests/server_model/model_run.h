// Sends the same random commands to a simulated BeachDB and to a real Redis. Compares the replies,
// the published messages, and all keys with their expiry times. A subclass provides the BeachDB,
// which is a standalone server or a cluster.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "tests/server_model/peer.h"
#include "tests/server_model/rows.h"

namespace beachdb::server_model {

// A Lua script that deletes the keys that have expired by the time ARGV[1], and returns the
// remaining keys of each database.
inline constexpr const char* kStateScript = R"(local all = {}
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

inline Drawn Plain(const Words& words) { return {words, words}; }

class ModelRun {
 public:
  ModelRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : random_(seed), peer_(peer), succeeded_(succeeded) {}
  virtual ~ModelRun() = default;

 protected:
  // A connection to BeachDB and a matching connection to Redis.
  struct Pair {
    Wire ours;
    Wire peers;
  };

  virtual Wire Connect(Wire::Framing framing) = 0;
  // Advances BeachDB's time by about `ms`, and updates now_ms_. The time stands still otherwise.
  virtual void AdvanceTime(std::uint64_t ms) = 0;
  // Exchanges some commands whose commit is delayed or lost.
  virtual void DisturbCommits() = 0;
  virtual void Restart() = 0;
  // Returns the row that replaces `row` for this BeachDB, or nullptr if it must not be sent.
  virtual const Row* Adapt(const Row& row, bool /*in_transaction*/) { return &row; }
  // Waits until the published messages have been sent to the subscribers.
  virtual void AwaitMessages() {}

  // REQUIRES: BeachDB is running, and the caller is a thread of its simulation.
  void RunSteps(int steps) {
    referee_.Ask({"FLUSHALL"});
    for (const std::string& value : Words{"", "-7", "300", "70000", std::string(500, 'z')}) {
      referee_.Ask({"SET", "a", value});
      generator_.dumps.push_back(referee_.Ask({"DUMP", "a"}).bytes);
    }
    generator_.dumps.push_back("no payload at all");
    referee_.Ask({"FLUSHALL"});
    ConnectAll();
    for (int i = 0; i < steps && !testing::Test::HasFailure(); ++i) Step();
    if (!testing::Test::HasFailure()) UseLargeValues();
  }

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
      DisturbCommits();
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
      const std::string expected = command.peers.empty() ? "" : client.peers.Read().text;
      if (command.pattern.empty()) {
        Expect(reply.text, expected);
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
    return referee_.Ask({"EVAL", kStateScript, "0", std::to_string(now_ms_)});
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
    AwaitMessages();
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
      if (const Row* adapted = Adapt(row, in_transaction)) return generator_.Draw(*adapted);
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

  void Subscribe() {
    const Row row{random_.OneIn(2) ? "SUBSCRIBE|SUBSCRIBE|UNSUBSCRIBE <channel>"
                                   : "PSUBSCRIBE|PSUBSCRIBE|PUNSUBSCRIBE a*|*b|[ab]",
                  Row::Oracle::kPattern};
    Exchange(subscribers_[random_.Uniform(2)], {Plain(generator_.Draw(row).ours)});
  }

  void PassTime() {
    const std::uint64_t steps[] = {1, 498, 499, 500, 999, 1000};
    AdvanceTime(steps[random_.Uniform(std::size(steps))]);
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

  // ---- connections

  void ChooseProtocol(Pair& pair, bool resp3) {
    if (resp3 || pair.ours.native()) pair.peers.Ask({"HELLO", "3"});
    if (resp3 && !pair.ours.native()) Expect(Ask(pair.ours, {"HELLO", "3"}).text.substr(0, 1), "{");
  }

  void ConnectAll() {
    for (int i = 0; i < 6; ++i) {
      std::vector<Pair>& pairs = i < 4 ? clients_ : subscribers_;
      pairs.push_back(
          {Connect(i < 1 ? Wire::Framing::kNative : Wire::Framing::kResp), peer_.Connect()});
      ChooseProtocol(pairs.back(), i % 2 == 1);
    }
  }

  Random random_;
  // BeachDB's time is in 2096, so that Redis never expires a key by itself.
  std::uint64_t now_ms_ = 4'000'000'000'000;
  Generator generator_{random_, now_ms_};
  const Peer& peer_;
  Wire referee_ = peer_.Connect();
  std::vector<Pair> clients_;
  std::vector<Pair> subscribers_;
  std::set<std::string>& succeeded_;
  std::deque<std::string> trace_;
};

}  // namespace beachdb::server_model
