// Tests the Sentinel port against a cluster that the test describes.
#include <string>

#include "daemon/sentinel_server.h"
#include "tests/server/simulated/fake_cluster.h"

namespace beachdb::server_test::sentinel_test {
namespace {

constexpr const char* kAskMaster = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";

struct Sentinel {
  explicit Sentinel(SimServer& its_sim) : sim(its_sim), port(sim.service(), sim.network) {
    sim.settings.cluster = service::kClusterInit;
    sim.settings.sentinel_port = 26379;
    auto listeners = server::ListenOn(sim.network, sim.settings, sim.settings.sentinel_port);
    EXPECT_EQ(port.Start(*std::move(listeners), std::nullopt).ToString(), "ok");
  }
  RespClient Connect() { return {sim.network, sim.settings.sentinel_port}; }
  std::string Ask(const std::string& lines) { return Connect().Ask(lines); }

  SimServer& sim;
  server::SentinelServer port;
};

FAKE_CLUSTER_TEST(SentinelTest, ItDescribesTheLeaderAsTheMaster) {
  Sentinel sentinel(*this);
  fake.view.members[2].live = false;
  const std::pair<const char*, const char*> cases[] = {
      {kAskMaster, R"(["node2" "6379"])"},
      {"SENTINEL GET-MASTER-ADDR-BY-NAME other", "nil"},
      {"SENTINEL MASTERS", R"([["name" "mymaster" "ip" "node2" "port" "6379" "runid")"},
      {"SENTINEL MASTER mymaster", R"("num-slaves" "1" "num-other-sentinels" "1" "quorum" "2")"},
      {"HELLO 3\nSENTINEL MASTER mymaster", R"("mode" "sentinel" "modules" []}, {"name")"},
      {"SENTINEL MASTER other", "-ERR No such master with that name"},
      {"SENTINEL SENTINELS mymaster", R"("ip" "node2" "port" "26379")"},
      {"SENTINEL REPLICAS mymaster", R"([["name" "node1:6379" "ip" "node1" "port" "6379" "runid")"},
      {"SENTINEL SLAVES mymaster", R"("flags" "slave")"},
      {"SENTINEL SLAVES mymaster", R"("ok" "master-host" "node2" "master-port" "6379")"},
      {"SENTINEL REPLICAS other", "-ERR No such master with that name"},
      {"SENTINEL MYID", "0000000000000001000000000000000000000000"},
      {"SENTINEL CKQUORUM mymaster", "OK 2 usable Sentinels"},
      {"SENTINEL MASTER", "-ERR wrong number of arguments"},
      {"SENTINEL", "-ERR wrong number of arguments"},
      {"SENTINEL FAILOVER mymaster", "-ERR unknown subcommand"},
      {"ROLE\nPING\nPING a", R"(["sentinel" ["mymaster"]], PONG, "a")"},
      {"INFO", "master0:name=mymaster,status=ok,address=node2:6379,slaves=1,sentinels=2"},
      {"CLIENT SETNAME a\nCLIENT SETINFO LIB-NAME b\nCLIENT GETNAME", R"(OK, OK, "a")"},
      {"AUTH x\nAUTH default x", "default user., OK"},
      {"HELLO 3", R"({"server" "beachdb")"},
      {"HELLO 4", "-NOPROTO"},
      {"GET a", "data is served on port 6379"}};
  for (const auto& [lines, want] : cases)
    EXPECT_THAT(sentinel.Ask(lines), HasSubstr(want)) << lines;
  RespClient leaving = sentinel.Connect();
  EXPECT_EQ(leaving.Ask("QUIT"), "OK");
  EXPECT_EQ(leaving.Read(), RespClient::kClosed);
  fake.view.members[1].live = false;
  EXPECT_THAT(sentinel.Ask("SENTINEL CKQUORUM mymaster"), StartsWith("-NOQUORUM 1 usable"));
  fake.view = {.self = 1};
  EXPECT_EQ(sentinel.Ask(std::string(kAskMaster) + "\nSENTINEL MASTERS"), "nil, []");
}

FAKE_CLUSTER_TEST(SentinelTest, SubscribersLearnOfEachNewMasterWithin20Ms) {
  Sentinel sentinel(*this);
  RespClient channel = sentinel.Connect(), pattern = sentinel.Connect();
  EXPECT_EQ(channel.Ask("SUBSCRIBE +switch-master\nPING"),
            R"(["subscribe" "+switch-master" 1], ["pong" ""])");
  EXPECT_THAT(channel.Ask("ROLE"), StartsWith("-ERR Can't execute"));
  pattern.Ask("HELLO 3\nPSUBSCRIBE *");

  fake.view.leader = 0;
  Pass(20);
  EXPECT_FALSE(channel.HasReply()) << "the old master is still live";
  fake.view.leader = 3;
  Pass(20);
  ASSERT_TRUE(channel.HasReply());
  EXPECT_EQ(channel.Read(), R"(["message" "+switch-master" "mymaster node2 6379 node3 6379"])");
  EXPECT_EQ(pattern.Read(),
            R"(>["pmessage" "*" "+switch-master" "mymaster node2 6379 node3 6379"])");
  EXPECT_THAT(pattern.Read(),
              HasSubstr(R"("+slave" "slave node2:6379 node2 6379 @ mymaster node3 6379")"));

  EXPECT_EQ(pattern.Ask("PUNSUBSCRIBE\nUNSUBSCRIBE"),
            R"(>["punsubscribe" "*" 0], >["unsubscribe" nil 0])");
  fake.view.leader = 0;
  fake.view.members[2].live = false;
  EXPECT_THAT(channel.Read(), HasSubstr("mymaster node3 6379 node1 6379"));
  EXPECT_EQ(pattern.Ask(kAskMaster), R"(["node1" "6379"])");
}

FAKE_CLUSTER_TEST(SentinelTest, TheOtherLiveMembersAreReplicasAndEachChangeIsPublished) {
  constexpr const char* kAskReplicas = "SENTINEL REPLICAS mymaster";
  Sentinel sentinel(*this);
  RespClient events = sentinel.Connect();
  events.Ask("PSUBSCRIBE *");
  EXPECT_THAT(sentinel.Ask(kAskReplicas),
              testing::AllOf(HasSubstr("node1:6379"), HasSubstr("node3:6379"),
                             testing::Not(HasSubstr("node2:6379"))));

  fake.view.members[2].live = false;
  EXPECT_THAT(events.Read(),
              HasSubstr(R"("+sdown" "slave node3:6379 node3 6379 @ mymaster node2 6379")"));
  EXPECT_THAT(sentinel.Ask(kAskReplicas), testing::Not(HasSubstr("node3")));
  fake.view.members[2].live = true;
  EXPECT_THAT(events.Read(), HasSubstr(R"("+slave" "slave node3:6379)"));

  fake.view.leader = 3;
  EXPECT_THAT(events.Read(), HasSubstr("+switch-master"));
  EXPECT_THAT(events.Read(), HasSubstr(R"("+slave" "slave node2:6379)"));
  EXPECT_THAT(sentinel.Ask(kAskReplicas),
              testing::AllOf(HasSubstr("node2:6379"), testing::Not(HasSubstr("node3:6379"))));
  EXPECT_FALSE(events.HasReply()) << "the new master is not down";

  fake.view.members[0].live = fake.view.members[1].live = false;
  EXPECT_THAT(events.Read(2), HasSubstr("+sdown"));
  EXPECT_EQ(sentinel.Ask(kAskReplicas), "[]");
}

FAKE_CLUSTER_TEST(SentinelTest, APasswordGuardsThePortAndCanBeReplaced) {
  settings.sentinel_password_hash = *service::HashPassword("tide", 1);
  Sentinel sentinel(*this);
  for (const char* line : {kAskMaster, "PING", "INFO", "HELLO 3", "SUBSCRIBE a"})
    EXPECT_THAT(sentinel.Ask(line), StartsWith("-NOAUTH")) << line;
  EXPECT_THAT(sentinel.Ask("HELLO 3 AUTH other tide\nPING"),
              testing::MatchesRegex("-WRONGPASS.*, -NOAUTH.*"));
  RespClient client = sentinel.Connect(), subscriber = sentinel.Connect();
  EXPECT_EQ(client.Ask("AUTH tide\nPING"), "OK, PONG");
  EXPECT_THAT(subscriber.Ask("HELLO 3 AUTH default tide\nPSUBSCRIBE *"), HasSubstr(">[\"psub"));
  RespClient forgetful = sentinel.Connect();
  for (int i = 0; i < 10; ++i) EXPECT_THAT(forgetful.Ask("AUTH ebb"), StartsWith("-WRONGPASS"));
  EXPECT_EQ(forgetful.Read(), RespClient::kClosed);

  sentinel.port.ReplacePassword(*service::HashPassword("ebb", 1));
  EXPECT_EQ(client.Ask("PING\nAUTH ebb\nPING"), "-NOAUTH Authentication required., OK, PONG");
  fake.view.leader = 3;
  EXPECT_EQ(subscriber.Read(), RespClient::kClosed);
}

FAKE_CLUSTER_TEST(SentinelTest, RequestsSubscriptionsAndUnreadRepliesAreLimited) {
  Sentinel sentinel(*this);
  EXPECT_THAT(sentinel.Connect().SendBytes(std::string(5000, 'a')).Read(2),
              testing::MatchesRegex("-ERR.*, .closed."));
  EXPECT_THAT(sentinel.Connect().SendBytes("*1\r\n$99999\r\n").Read(2),
              testing::MatchesRegex("-ERR.*, .closed."));
  std::string channels;
  for (int i = 0; i < 65; ++i) channels += " c" + std::to_string(i);
  EXPECT_THAT(sentinel.Ask("SUBSCRIBE" + channels + "\nPING"),
              testing::MatchesRegex("-ERR too many.*, PONG"));

  std::string requests;
  for (int i = 0; i < 1000; ++i) requests += "INFO\n";
  RespClient late_reader = sentinel.Connect();
  late_reader.SendBytes(requests + "PING\n");
  Pass(20);
  EXPECT_LT(service().memory.used(), 64u << 10);
  for (int i = 0; i < 1000; ++i) ASSERT_THAT(late_reader.Read(), StartsWith("\"# Server"));
  EXPECT_EQ(late_reader.Read(), "PONG");
}

FAKE_CLUSTER_TEST(SentinelTest, SubscribersOutlastTheTimeoutsAndTheConnectionLimit) {
  settings.stall_timeout = 100 * service::kMillisecond;
  settings.max_connections = 2;
  Sentinel sentinel(*this);
  RespClient subscriber = sentinel.Connect();
  subscriber.Ask("SUBSCRIBE a");
  EXPECT_EQ(sentinel.Connect().SendBytes("PIN").Read(), RespClient::kClosed);
  settings.idle_timeout = 100 * service::kMillisecond;
  EXPECT_EQ(sentinel.Connect().Read(), RespClient::kClosed);
  settings.idle_timeout = 0;

  RespClient replaced = sentinel.Connect();
  EXPECT_EQ(replaced.Ask("PING"), "PONG");
  RespClient second = sentinel.Connect();
  second.Ask("SUBSCRIBE a");
  EXPECT_EQ(replaced.Read(), RespClient::kClosed);
  EXPECT_EQ(sentinel.Connect().Read(), "-ERR max number of clients reached");
  EXPECT_EQ(subscriber.Ask("PING"), R"(["pong" ""])");
}

}  // namespace
}  // namespace beachdb::server_test::sentinel_test
