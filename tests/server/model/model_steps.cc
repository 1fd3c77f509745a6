// Chooses the random steps of the model, and defines the scenarios that need several commands.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "commands/table.h"
#include "tests/server/model/model_run.h"

namespace beachdb::server_model {

void ModelRun::RunSteps(int steps, const std::vector<std::size_t>& favoured) {
  for (const std::size_t index : favoured) {
    favoured_.push_back(&AllFamilies()[index]);
    generator_.favoured_keys.push_back(favoured_.back()->type.key);
  }
  second_family_ = &AllFamilies()[random_.Uniform(AllFamilies().size())];
  generator_.ids_follow_clock = random_.OneIn(2);
  if (HasHugeCollections()) generator_.growth_max = 7000;
  PreparePeer();
  ConnectAll();
  ChangeInlineLimits();
  for (int i = 0; i < steps && !testing::Test::HasFailure(); ++i) {
    Step();
    if (i == steps / 2) UseLargeCollection(AnyClient(), AnyFavouredFamily());
  }
  if (testing::Test::HasFailure()) return;
  if (peer_version_ >= kRedis88) UseReliableQueue(AnyClient());
  CompareState(Depth::kEverything);
  Exchange(AnyClient(), {{{"BEACH.VERIFY", "DEEP"}, {}, R"(.*"problems" \[\].)"}});
  if (seed_ % 2 == 1) UseLargeValues();
  Monitor();
  SuppressReplies();
  // Random commands rarely load a function that only reads and then call it.
  Exchange(AnyClient(), {ForBoth({"FUNCTION", "LOAD",
                                  "#!lua name=reader\nredis.register_function{function_name = "
                                  "'read', flags = {'no-writes'}, callback = function(KEYS) "
                                  "return redis.call('TYPE', KEYS[1]) end}"}),
                         ForBoth({"FCALL_RO", "read", "1", "a"})});
}

// Lets Redis compute the arguments that the generator needs, and then empties it.
void ModelRun::PreparePeer() {
  referee_.Ask({"FLUSHALL"});
  for (const std::string& value : Words{"", "-7", "300", "70000", std::string(500, 'z')}) {
    referee_.Ask({"SET", "a", value});
    generator_.dumps.push_back(referee_.Ask({"DUMP", "a"}).bytes);
  }
  for (const Words& fill : std::vector<Words>{{"RPUSH", "a", "a", "1", "a"},
                                              {"SADD", "a", "1", "300"},
                                              {"HSET", "a", "a", "1", "b", std::string(70, 'z')},
                                              {"ZADD", "a", "1", "a", "-2.5", "b"},
                                              {"XADD", "a", "1-1", "a", "1"}}) {
    referee_.Ask({"DEL", "a"});
    referee_.Ask(fill);
    generator_.dumps.push_back(referee_.Ask({"DUMP", "a"}).bytes);
  }
  generator_.dumps.push_back("no payload at all");
  for (const std::string& script : SampleScripts())
    generator_.digests.push_back(referee_.Ask({"SCRIPT", "LOAD", script}).bytes);
  referee_.Ask({"SCRIPT", "FLUSH"});
  referee_.Ask({"FUNCTION", "FLUSH"});
  referee_.Ask({"FLUSHALL"});
}

void ModelRun::Step() {
  Pair& client = AnyClient();
  const std::uint64_t kind = random_.Uniform(400);
  if (kind < 90)
    Exchange(client, {AnyCommand(false)});
  else if (kind < 195)
    Pipeline(client);
  else if (kind < 267)
    Exchange(client, Transaction());
  else if (kind < 299)
    DisturbCommits();
  else if (kind < 327)
    Subscribe();
  else if (kind < 351)
    PassTime();
  else if (kind < 363)
    Reset(client);
  else if (kind < 373)
    ExchangeDump(client, generator_.Fill("<key>").ours[0]);
  else if (kind < 381)
    ServeBlockedClient();
  else if (kind < 387)
    ChangeInlineLimits();
  else if (kind < 388)
    UseLargeCollection(client, AnyFavouredFamily());
  else if (kind < 396)
    Ask(client.ours, {"BEACH.FLUSH"});
  else
    Restart();
  CompareMessages();
  if (random_.OneIn(5)) CompareState(Depth::kSample);
}

// ---- commands

const Row* ModelRun::Usable(const Row& row, bool in_transaction) {
  if (row.oracle == Row::Oracle::kScenario || row.since > peer_version_) return nullptr;
  const service::CommandSpec& spec = *service::BuiltinCommands().Find(row.command());
  const bool may_be_queued = spec.route <= service::Route::kWrite || spec.name == "select" ||
                             spec.name == "keys" || spec.name == "scan" || spec.name == "dbsize";
  if (in_transaction && (!may_be_queued || row.oracle == Row::Oracle::kPattern)) return nullptr;
  return Adapt(row, in_transaction);
}

// Returns a command of the family, or of any family if it is nullptr.
Drawn ModelRun::CommandOf(const Family* family, bool in_transaction) {
  const std::vector<Row>& rows = family != nullptr ? family->rows : AllRows();
  // The model's Redis has no modules, so it may be unable to run any row of a family.
  constexpr int kTriesMax = 1000;
  for (int tries = 0;; ++tries) {
    if (family != nullptr && tries == kTriesMax) return CommandOf(nullptr, in_transaction);
    const Row* row = &rows[random_.Uniform(rows.size())];
    const bool rare = row->oracle == Row::Oracle::kPattern || row->form.starts_with("FLUSH");
    if ((rare && !random_.OneIn(6)) || (row = Usable(*row, in_transaction)) == nullptr) continue;
    // A command for a collection sometimes runs in a script. Lua would round a large integer, and
    // Redis refuses BLOCK there. Redis 7.0 refuses the other blocking commands too.
    const bool fits_script = family != nullptr && !family->type.name.empty() &&
                             row->oracle == Row::Oracle::kSame &&
                             row->form.find("<integer>") == std::string::npos &&
                             row->form.find("BLOCK") == std::string::npos &&
                             (!row->form.starts_with('B') || peer_version_ >= kRedis72);
    if (!fits_script || !random_.OneIn(12)) return generator_.DrawOrSpoil(*row);
    Drawn drawn = ForBoth({"EVAL", "return redis.call(unpack(ARGV))", "0"});
    Append(drawn, generator_.Draw(*row));
    drawn.match = row->match;
    return drawn;
  }
}

Drawn ModelRun::AnyCommand(bool in_transaction) {
  const std::uint64_t share = random_.Uniform(10);
  return CommandOf(share < 4   ? &AnyFavouredFamily()
                   : share < 5 ? second_family_
                               : nullptr,
                   in_transaction);
}

void ModelRun::TryRemainingCommands() {
  const auto send = [&](Pair& client, const Row& row) {
    if (const Row* usable = Usable(row, false)) Exchange(client, {generator_.Draw(*usable)});
  };
  const Row* previous = nullptr;
  for (const Row& row : AllRows()) {
    for (int tries = 0; tries < 20 && !succeeded_.contains(row.command()); ++tries) {
      Pair& client = AnyClient();
      // A command such as BEACH.PIECE needs the row before it on the same connection.
      if (tries >= 10 && previous != nullptr) send(client, *previous);
      send(client, row);
    }
    previous = &row;
  }
}

// ---- scenarios

std::vector<Drawn> ModelRun::Transaction() {
  std::vector<Drawn> commands = {ForBoth({"MULTI"})};
  for (std::uint64_t left = random_.Uniform(8); left > 0; --left)
    commands.push_back(AnyCommand(true));
  commands.push_back(ForBoth({random_.OneIn(10) ? "DISCARD" : "EXEC"}));
  return commands;
}

void ModelRun::Pipeline(Pair& client) {
  std::vector<Drawn> commands;
  for (std::uint64_t left = 2 + random_.Uniform(20); left > 0; --left) {
    if (random_.OneIn(12)) {  // The watched key is changed by SET or not at all.
      const std::string key = generator_.Fill("<key>").ours[0];
      commands.push_back(ForBoth({"WATCH", key}));
      commands.push_back(generator_.Draw({"SET <key> <value> NX|XX?"}));
      for (const Drawn& command : Transaction()) commands.push_back(command);
    }
    commands.push_back(AnyCommand(false));
  }
  Exchange(client, commands);
}

void ModelRun::Subscribe() {
  const Row row{OneOf(random_, {"SUBSCRIBE|SUBSCRIBE|UNSUBSCRIBE <channel>",
                                "SSUBSCRIBE|SSUBSCRIBE|SUNSUBSCRIBE <channel>",
                                "PSUBSCRIBE|PSUBSCRIBE|PUNSUBSCRIBE a*|*b|[ab]"})};
  Pair& subscriber = subscribers_[random_.Uniform(2)];
  Exchange(subscriber, {generator_.Draw(row)});
  const Row publish{random_.OneIn(2) ? "PUBLISH <channel> <value>" : "SPUBLISH <channel> <value>"};
  Exchange(AnyClient(), {generator_.Draw(*Adapt(publish, false))});
}

void ModelRun::PassTime() {
  const std::uint64_t steps[] = {1, 498, 499, 500, 999, 1000};
  AdvanceTime(steps[random_.Uniform(std::size(steps))]);
  CompareState(Depth::kSample);
}

// Sends RESET. Afterwards the connection must behave like a new one, whatever its state was.
void ModelRun::Reset(Pair& client) {
  Exchange(client, {ForBoth({"SELECT", "3"}), ForBoth({"WATCH", "a"}), ForBoth({"SET", "a", "1"})});
  if (random_.OneIn(2)) Exchange(client, {ForBoth({"MULTI"}), ForBoth({"DEL", "a"})});
  Exchange(client, {ForBoth({"RESET"})});
  Expect(Ask(client.ours, {"BEACH.DURABILITY"}).text, "+SYNC");
  ChooseProtocol(client, random_.OneIn(2));
  Exchange(client, {ForBoth({"CLIENT", "GETNAME"}), ForBoth({"MULTI"}), ForBoth({"INCR", "a"}),
                    ForBoth({"EXEC"})});
}

void ModelRun::ExchangeDump(Pair& client, const std::string& key) {
  const Response dump = Ask(client.ours, {"DUMP", key});
  const std::string type = client.peers.Ask({"TYPE", key}).bytes;
  if (type == "none")
    return CompareReply(client, ForBoth({"DUMP", key}), dump, client.peers.Ask({"DUMP", key}));
  // Redis 7.0 cannot read the payload of a stream with groups.
  if (type == "stream" && peer_version_ < kRedis72) return;
  // Each server restores the payload of the other, and the two copies must then be equal.
  const std::string theirs = client.peers.Ask({"DUMP", key}).bytes;
  Exchange(client, {{{"RESTORE", "copy", "0", theirs, "REPLACE"},
                     {"RESTORE", "copy", "0", dump.bytes, "REPLACE"}}});
  Row contents = {"GET KEY"};
  for (const Family& family : AllFamilies()) {
    if (family.type.name == type) contents = family.type.contents;
  }
  Exchange(client, {generator_.Draw(contents, "copy")});
}

void ModelRun::ChangeInlineLimits() {
  Configure(
      OneOf(random_, {"inline-elements 0 inline-size 4096", "inline-elements 128 inline-size 0",
                      "inline-elements 4 inline-size 4096", "inline-elements 9 inline-size 4096",
                      "inline-elements 128 inline-size 40", "inline-elements 128 inline-size 4096",
                      "inline-elements 128 inline-size 4096"}));
}

// Grows a collection until its buckets or runs split, and then runs many commands of its family.
void ModelRun::UseLargeCollection(Pair& client, const Family& family) {
  const CollectionType& type = family.type;
  std::vector<Drawn> commands;
  if (client.peers.Ask({"TYPE", type.key}).bytes != type.name)
    commands.push_back(ForBoth({"DEL", type.key}));
  for (int i = 0; i < type.growth_commands; ++i)
    commands.push_back(generator_.Draw(type.growth, type.key));
  // This cuts a list into more runs than its head can hold.
  if (type.name == "list") commands.push_back(ForBoth({"LREM", type.key, "0", "a"}));
  Exchange(client, commands);
  for (int round = 0; round < 4 && !testing::Test::HasFailure(); ++round) {
    commands.clear();
    for (int i = 0; i < 10; ++i) commands.push_back(CommandOf(&family, false));
    Exchange(client, commands);
  }
  ExchangeDump(client, type.key);
  CompareState(Depth::kEverything);
}

// Blocks a client until another client adds an element. Redis runs the two commands in the opposite
// order, which must give the same replies.
void ModelRun::ServeBlockedClient() {
  const CollectionType* type = &AnyFavouredFamily().type;
  while (type->waits.empty()) type = &AllFamilies()[random_.Uniform(kCollectionTypes)].type;
  const std::size_t first = random_.Uniform(clients_.size());
  Pair &waiter = clients_[first], &writer = clients_[(first + 1) % clients_.size()];
  const std::string key = "queue";
  const Drawn select = ForBoth({"SELECT", random_.OneIn(4) ? "1" : "0"});
  Exchange(waiter, {select});
  Exchange(writer,
           {select, ForBoth({"DEL", key, "moved"}), generator_.Draw(type->wait_setup, key)});
  const std::vector<Drawn> waiting = {
      generator_.Draw(type->waits[random_.Uniform(type->waits.size())], key),
      generator_.Draw(type->length, key)};
  Send(waiter, waiting);
  LetClientWait();
  Exchange(writer, {generator_.Draw(type->wake, key)});
  CompareReplies(waiter, waiting);
}

// The IDs of this stream are in the future, so both servers choose the same ones, and no message
// expires. The first claim precedes all deliveries, so their order does not depend on the clocks.
void ModelRun::UseReliableQueue(Pair& client) {
  const auto send = [&](const char* form, const char* key) {
    Exchange(client, {generator_.Draw(Matching(Match::kQueueState, {form}), key)});
  };
  for (const char* form :
       {"XADD KEY 9000000000000-0 a 1", "XGROUP CREATE KEY g 0",
        "XIDMPRECORD KEY p a 9000000000000-0", "XREADGROUP GROUP g first CLAIM 0 STREAMS KEY >"})
    send(form, "reliable");
  const std::vector<Row> rows = ReliableQueueRows();
  for (int round = 0; round < 8 && !testing::Test::HasFailure(); ++round) {
    std::vector<Drawn> commands(25);
    for (Drawn& command : commands)
      command = generator_.Draw(rows[random_.Uniform(rows.size())], "reliable");
    Exchange(client, commands);
    if (random_.OneIn(3)) {
      send("COPY KEY copy REPLACE", "reliable");
    } else {
      ExchangeDump(client, "reliable");
    }
    for (const char* form : {"XADD KEY IDMPAUTO p|q * b 2 a 1", "XADD KEY IDMP p|q a|b * f v",
                             "XINFO STREAM KEY FULL COUNT 0"})
      send(form, "copy");
  }
}

// Compares the line that MONITOR shows for a command, without its time and the client's address.
void ModelRun::Monitor() {
  Pair monitor{Connect(Wire::Framing::kResp), peer_.Connect()};
  Exchange(monitor, {ForBoth({"MONITOR"})});
  Exchange(AnyClient(), {ForBoth({"HSET", "h1", "a \"b\"\\", {"\0\xff\r\n\t", 5}})});
  const auto next_line = [](Wire& wire) {
    std::string line = wire.Read().text;
    const std::size_t database = line.find('['), end = line.find(']');
    if (end == std::string::npos) return line;
    return line.substr(database, line.find(' ', database) - database) + line.substr(end);
  };
  Expect(next_line(monitor.ours), next_line(monitor.peers));
}

void ModelRun::SuppressReplies() {
  Pair client{Connect(Wire::Framing::kResp), peer_.Connect()};
  const std::vector<Words> commands = {
      {"CLIENT", "REPLY", "SKIP"}, {"RPUSH", "quiet", "1"}, {"RPUSH", "quiet", "2"},
      {"CLIENT", "REPLY", "OFF"},  {"GET", "quiet"},        {"RPUSH", "quiet", "3"},
      {"CLIENT", "REPLY", "ON"},   {"LLEN", "quiet"}};
  client.ours.Send(commands);
  client.peers.Send(commands);
  for (int i = 0; i < 3; ++i) Expect(client.ours.Read().text, client.peers.Read().text);
}

void ModelRun::UseLargeValues() {
  Words set = {"MSET"}, get = {"MGET"};
  for (int i = 0; i < 1500; ++i) {
    get.push_back("many" + std::to_string(i));
    set.insert(set.end(), {get.back(), std::to_string(random_.Next())});
  }
  Exchange(AnyClient(), {ForBoth({"SETRANGE", "large", "2500000", "x"}),
                         ForBoth({"APPEND", "large", "y"}),
                         ForBoth({"INCR", "once"}),
                         ForBoth(set),
                         {{"BEACH.FLUSH"}, {}, ".OK"},
                         ForBoth(get),
                         ForBoth({"MULTI"}),
                         ForBoth({"INCR", "once"}),
                         ForBoth({"COPY", "large", "other"}),
                         ForBoth({"STRLEN", "other"}),
                         ForBoth(get),
                         ForBoth({"EXEC"}),
                         ForBoth({"GETRANGE", "other", "-5", "-1"}),
                         ForBoth({"DEL", "large", "other"}),
                         ForBoth({"GET", "once"})});
}

// ---- connections

void ModelRun::ChooseProtocol(Pair& pair, bool resp3) {
  pair.resp3 = resp3 && !pair.ours.native();
  if (!pair.resp3) return;
  pair.peers.Ask({"HELLO", "3"});
  Expect(Ask(pair.ours, {"HELLO", "3"}).text.substr(0, 1), "{");
}

void ModelRun::ConnectAll() {
  for (int i = 0; i < 6; ++i) {
    std::vector<Pair>& pairs = i < 4 ? clients_ : subscribers_;
    pairs.push_back(
        {Connect(i < 1 ? Wire::Framing::kNative : Wire::Framing::kResp), peer_.Connect()});
    ChooseProtocol(pairs.back(), i % 2 == 1);
  }
}

}  // namespace beachdb::server_model
