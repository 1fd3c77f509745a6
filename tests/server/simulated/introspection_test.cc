// Tests what INFO, CLIENT, COMMAND and SLOWLOG report about a server whose state is known.
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "commands/table.h"
#include "reports/metric_export.h"
#include "service/command_docs.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// Parses a quoted reply into a map. Each word of the reply consists of a name, a separator and a
// value.
std::map<std::string, std::string> ReportedFields(const std::string& reply, char separator) {
  std::map<std::string, std::string> fields;
  std::istringstream words(reply.substr(1));
  for (std::string word; words >> word;) {
    const std::size_t at = word.find(separator);
    if (at != std::string::npos) fields[word.substr(0, at)] = word.substr(at + 1);
  }
  return fields;
}

// Returns the names of the connections in a reply of CLIENT LIST, each followed by a space.
std::string ListedNames(const std::string& reply) {
  std::string names;
  std::istringstream lines(reply);
  for (std::string line; std::getline(lines, line) && !line.ends_with('"');)
    names += ReportedFields(line, '=')["name"] + " ";
  return names;
}

SIM_TEST(IntrospectionTest, EveryCommandIsDescribedAsItBehaves) {
  RespClient client = Connect();
  std::size_t subcommands = 0;
  for (const service::CommandSpec& spec : service::BuiltinCommands().all()) {
    const std::string name(spec.name);
    SCOPED_TRACE(name);
    const service::CommandDoc& doc = service::DocOf(spec);
    ASSERT_NE(doc.summary, nullptr) << "add the description to the command's row";
    // As in Redis, scripts have no flag for writes, and XGROUP has it on its subcommands.
    const bool writes_keys = spec.writes() && !spec.has(service::kScripting) && name != "exec" &&
                             name != "xgroup" && name != "function" && !name.ends_with("publish");
    EXPECT_EQ((doc.flags & service::kDocWrites) != 0, writes_keys);
    const auto its_subcommands = service::SubcommandsOf(spec);
    const bool has_keys = spec.keys.first != 0 && its_subcommands.empty();
    EXPECT_EQ(!doc.key_flags.empty(), has_keys);
    if (has_keys && spec.route == service::Route::kRead) {
      EXPECT_NE(doc.flags & service::kDocReads, 0u);
    }
    EXPECT_THAT(client.Ask("COMMAND DOCS " + name), HasSubstr(doc.summary));
    subcommands += its_subcommands.size();
    if (service::FindSubcommand(spec, "help") == nullptr) continue;
    for (const service::SubcommandDoc& subcommand : its_subcommands) {
      EXPECT_THAT(client.Ask(name + " HELP"), HasSubstr(subcommand.summary));
      if (subcommand.arity < 0) continue;
      EXPECT_EQ(
          client.Ask(fmt::format("{} {} a b c d", name, subcommand.name)),
          fmt::format("-ERR wrong number of arguments for '{}|{}' command", name, subcommand.name));
    }
  }
  EXPECT_EQ(subcommands, service::AllSubcommands().size());
}

SIM_TEST(IntrospectionTest, ClientListShowsTheStateOfEachConnection) {
  RespClient admin = Connect();
  admin.Ask("CLIENT SETNAME admin");
  RespClient listener = Connect();
  listener.Ask("CLIENT SETNAME listener\nSUBSCRIBE a\nSUBSCRIBE b\nPSUBSCRIBE c*");
  Pass(3000);
  RespClient writer = Connect();
  writer.Ask("CLIENT SETNAME writer\nCLIENT NO-EVICT on\nSELECT 3\nMULTI\nSET a 1\nINCR a");
  Pass(2000);
  const auto line = [&](int id) { return admin.Ask(fmt::format("CLIENT LIST ID {}", id)); };
  EXPECT_THAT(line(1), HasSubstr("age=5 idle=0 flags=N db=0 sub=0 psub=0 ssub=0 multi=-1"));
  EXPECT_THAT(line(1), HasSubstr("cmd=client|list user=default"));
  EXPECT_THAT(line(2), HasSubstr("age=5 idle=5 flags=P db=0 sub=2 psub=1 ssub=0 multi=-1"));
  EXPECT_THAT(line(3), HasSubstr("age=2 idle=2 flags=xe db=3 sub=0 psub=0 ssub=0 multi=2"));
  EXPECT_THAT(line(3), HasSubstr("cmd=incr"));
  writer.SendBytes("GET half");
  Pass();
  EXPECT_EQ(ReportedFields(line(3), '=')["qbuf"], "8");
  EXPECT_GT(std::stoul(ReportedFields(line(3), '=')["tot-mem"]), 0u);

  const std::pair<std::string, std::string> filters[] = {
      {"", "admin listener writer "},
      {"TYPE normal", "admin writer "},
      {"TYPE pubsub", "listener "},
      {"TYPE replica", ""},
      {"ID 3 1 9", "admin writer "},
      {"ID 1 2 TYPE normal", "admin "},
      {"MAXAGE 4 SKIPME yes", "listener "},
      {"LADDR sim:0 USER default", "admin listener writer "},
      {"LADDR elsewhere:1", ""},
      {"ADDR " + ReportedFields(line(3), '=')["addr"], "writer "}};
  for (const auto& [filter, names] : filters)
    EXPECT_EQ(ListedNames(admin.Ask("CLIENT LIST " + filter)), names) << filter;

  EXPECT_EQ(admin.Ask("CLIENT KILL TYPE normal"), "1");
  EXPECT_EQ(writer.Read(), RespClient::kClosed);
  EXPECT_EQ(listener.Ask("PING\nRESET"), R"(["pong" ""], RESET)");
  EXPECT_THAT(line(2), testing::AllOf(HasSubstr("laddr=sim:0"), HasSubstr("N db=0 sub=0 psub=0")));
  const RespClient silent = Connect();
  Pass();
  EXPECT_EQ(admin.Ask("CLIENT KILL USER default SKIPME no"), "3");
  EXPECT_EQ(admin.Read(), RespClient::kClosed);
}

SIM_TEST(IntrospectionTest, ClientListCountsTheCommandsAndBytesOfEachConnection) {
  RespClient admin = Connect(), busy = Connect();
  busy.SendBytes("PING\r\nGET a\r\nRESET\r\n");
  Pass();
  EXPECT_THAT(admin.Ask("CLIENT LIST ID 2"), HasSubstr(" tot-net-in=20 tot-net-out=20 tot-cmds=3"));
  EXPECT_THAT(admin.Ask("CLIENT INFO"), HasSubstr(" tot-cmds=2"));
}

SIM_TEST(IntrospectionTest, ALongClientListIsWholeOrRefused) {
  std::vector<RespClient> clients;
  std::string names;
  for (int i = 0; i < 130; ++i) {
    clients.emplace_back(Connect()).Ask(fmt::format("CLIENT SETNAME c{}", i));
    names += fmt::format("c{} ", i);
  }
  EXPECT_EQ(ListedNames(clients[0].Ask("CLIENT LIST")), names);
  settings.max_request_size = 16u << 10;
  EXPECT_THAT(clients[0].Ask("CLIENT LIST"), HasSubstr("add a filter"));
}

SIM_TEST(IntrospectionTest, HitsAndMissesCountEachReadOnceAndNoWrite) {
  KeepStringsWhole();
  RespClient client = Connect();
  const auto counts = [&] {
    auto info = ReportedFields(client.Ask("INFO"), ':');
    return info["keyspace_hits"] + " " + info["keyspace_misses"];
  };
  client.Ask("SET a 1 NX\nINCR a\nINCR b\nDEL c\nSETNX a 2\nAPPEND a 0\nEXPIRE c 5");
  EXPECT_EQ(counts(), "0 0");
  client.Ask("GET a\nMGET a b c\nMULTI\nTTL c\nGETSET a 3\nGETDEL c\nEXEC");
  EXPECT_EQ(counts(), "4 3");
  // The read of `cold` starts on the reactor, and runs again in the pool because it needs the disk.
  client.Ask("SETRANGE cold 5000 x\nBEACH.FLUSH\nSET warm 1");
  EXPECT_EQ(client.Ask("EXISTS warm cold"), "2");
  EXPECT_EQ(counts(), "6 3");

  EXPECT_EQ(client.Ask("CONFIG RESETSTAT\nGET c"), "OK, nil");
  EXPECT_EQ(counts(), "0 1");
  auto info = ReportedFields(client.Ask("INFO all"), ':');
  EXPECT_EQ(info["total_connections_received"], "0");
  EXPECT_EQ(info["connected_clients"], "1");
  EXPECT_THAT(info["cmdstat_get"], StartsWith("calls=1,"));
  EXPECT_FALSE(info.contains("cmdstat_incr"));
  EXPECT_THAT(service::MetricsText(service()), HasSubstr("beachd_keys_found_total 6\n"));
}

SIM_TEST(IntrospectionTest, InfoFollowsTheServer) {
  RespClient client = Connect(), listener = Connect();
  const auto field = [&](const char* name) {
    return ReportedFields(client.Ask("INFO"), ':')[name];
  };
  listener.Ask("SUBSCRIBE a\nSUBSCRIBE b\nPSUBSCRIBE c*\nPSUBSCRIBE d*\nPUNSUBSCRIBE c*");
  EXPECT_EQ(field("pubsub_channels") + " " + field("pubsub_patterns"), "2 1");
  client.Ask("BEACH.DURABILITY BUFFERED\nMSET a 1 b 2\nPEXPIREAT a 1\nGETEX b PXAT 1\nEXPIRE c 0");
  EXPECT_EQ(field("expired_keys"), "2");
  EXPECT_NE(field("rdb_changes_since_last_save"), "0");
  client.Ask("SAVE");
  EXPECT_EQ(field("rdb_changes_since_last_save"), "0");
  EXPECT_THAT(field("used_memory_human"), testing::MatchesRegex("[0-9]+\\.[0-9][0-9][KM]"));

  for (int i = 0; i < 150; ++i) {
    client.Ask("PING");
    Pass(20);
  }
  EXPECT_NEAR(std::stod(field("instantaneous_ops_per_sec")), 50, 3);
  Pass(3000);
  EXPECT_LE(std::stod(field("instantaneous_ops_per_sec")), 1);

  EXPECT_EQ(field("aof_last_write_status") + " " + field("rdb_last_bgsave_status"), "ok ok");
  shard().health.NoteWrite(Error(Code::kNoSpace, "the disk is full"));
  EXPECT_EQ(field("aof_last_write_status") + " " + field("rdb_last_bgsave_status"), "err ok");
  shard().health.Halt({Code::kShutDown, "a sync has failed"});
  EXPECT_EQ(field("rdb_last_bgsave_status"), "err");
}

SIM_TEST(IntrospectionTest, TheSlowLogNamesTheCommandItsTimeAndItsClient) {
  RespClient client = Connect();
  client.Ask("CLIENT SETNAME crab\nSELECT 2");
  log.HoldTurns();
  client.Send("SET conch " + std::string(130, 'x'));
  Pass(500);
  log.Release();
  EXPECT_EQ(client.Read(), "OK");
  const std::string entry = client.Ask("SLOWLOG GET -1");
  EXPECT_THAT(entry, testing::ContainsRegex("^..0 17[0-9]{8} (49|50)[0-9]{4} "));
  EXPECT_THAT(entry, HasSubstr("[\"SET\" \"conch\" \"" + std::string(128, 'x') + "... (2 more"));
  EXPECT_THAT(entry, testing::ContainsRegex(" \"sim:[0-9]+\" \"crab\"]]$"));
  EXPECT_EQ(client.Ask("SLOWLOG GET 0\nLATENCY RESET fork\nSLOWLOG LEN"), "[], 0, 1");
  EXPECT_EQ(client.Ask("LATENCY RESET command\nSLOWLOG LEN"), "1, 0");
}

SIM_TEST(IntrospectionTest, AHelloThatFailsChangesNothing) {
  service().users.Replace({{.name = "crab", .password_hash = *service::HashPassword("sand")}});
  RespClient client = Connect();
  EXPECT_THAT(client.Ask("HELLO 3 AUTH crab sand SETNAME \"a b\""),
              StartsWith("-ERR Client names"));
  EXPECT_THAT(client.Ask("PING"), StartsWith("-NOAUTH"));
  EXPECT_EQ(client.Ask("AUTH crab sand\nCONFIG GET requirepass"), "OK, []");
}

}  // namespace
}  // namespace beachdb::server_test
