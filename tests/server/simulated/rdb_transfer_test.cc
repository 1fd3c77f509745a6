// SYNC sends one snapshot at the pace of its client, and a transfer that cannot finish releases its
// thread. rdb_test.sh loads the files into real servers.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/rdb_sender.h"
#include "rdb/reader.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::rdb_transfer_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

constexpr const char* kHandshake = "REPLCONF capa eof rdb-only 1";
constexpr int kLargeKeys = 12;
constexpr std::size_t kLargeBytes = 200'000;

// Stores far more than the buffers of a connection hold.
void Fill(SimServer& sim) {
  std::string lines = "RPUSH z a b\nSET \"\" empty";
  for (int i = 0; i < kLargeKeys; ++i)
    lines += "\nSETRANGE large" + std::to_string(i) + " " + std::to_string(kLargeBytes - 1) + " x";
  ConnectAfter(sim, lines + "\nSELECT 15\nSET last old");
}

// Returns a client that has sent SYNC and has not read anything of the file.
RespClient StartSync(SimServer& sim, const std::string& before = "PING") {
  RespClient client = ConnectAfter(sim, before + "\n" + kHandshake);
  client.Send("SYNC");
  sim.Pass();
  return client;
}

std::string ReadUntilClosed(SimServer& sim, RespClient& client) {
  std::string received;
  std::vector<char> buffer(256u << 10);
  while (true) {
    const Result<std::size_t> got = client.stream().Read(buffer);
    if (!got.ok()) return received;
    received.append(buffer.data(), *got);
    if (*got == 0) sim.Pass();
  }
}

// Returns the last string of each key, or only the key "error" if the transfer is not complete.
std::map<std::string, std::string> Receive(SimServer& sim, RespClient& client) {
  const std::string received = ReadUntilClosed(sim, client);
  if (!received.starts_with("$EOF:")) return {{"error", received}};
  std::string_view file = std::string_view(received).substr(5 + 40 + 2);
  rdb::Reader reader([&]() -> Result<std::string_view> { return std::exchange(file, {}); }, {});
  std::map<std::string, std::string> keys;
  Result<const rdb::Key*> key = reader.NextKey();
  for (; key.ok() && *key != nullptr; key = reader.NextKey()) {
    std::string& last = keys[std::to_string((*key)->database) + "/" + std::string((*key)->name)];
    Result<rdb::Row> row = reader.NextRow();
    for (; row.ok() && !row->empty(); row = reader.NextRow()) last = row->back();
    if (!row.ok()) return {{"error", row.error().message()}};
  }
  if (!key.ok()) return {{"error", key.error().message()}};
  EXPECT_EQ(reader.unread(), received.substr(5, 40));
  return keys;
}

SIM_TEST(RdbTransferTest, ASlowClientGetsOneSnapshotAndDelaysNoOtherClient) {
  Fill(*this);
  const std::uint64_t memory_before = service().memory.used();
  RespClient slow = StartSync(*this);
  EXPECT_LT(service().memory.used(), memory_before + kLargeKeys * kLargeBytes / 2);
  EXPECT_EQ(Ask("RPUSH z c\nDEL large9\nSELECT 15\nSET last new\nSET later 1"), "3, 1, OK, OK, OK");
  std::map<std::string, std::string> keys = Receive(*this, slow);
  EXPECT_EQ(keys.size(), kLargeKeys + 3u) << keys["error"];
  EXPECT_EQ(keys["0/"] + keys["0/z"] + keys["15/last"], "emptybold");
  EXPECT_EQ(keys["0/large9"].size(), kLargeBytes);
}

SIM_TEST(RdbTransferTest, NeitherPushesNorLaterRepliesGetIntoTheFile) {
  Fill(*this);
  RespClient client = StartSync(*this, "HELLO 3\nCLIENT TRACKING ON\nGET a\nSUBSCRIBE c");
  client.Send("PING");
  EXPECT_EQ(Ask("PUBLISH c message\nSET a 1"), "1, OK");
  EXPECT_EQ(Receive(*this, client).size(), kLargeKeys + 3u);
}

SIM_TEST(RdbTransferTest, TheSnapshotWaitsForAReadBarrier) {
  log.HoldBarriers();
  RespClient client = StartSync(*this);
  EXPECT_EQ(Ask("SET a 1"), "OK");
  log.Release();
  EXPECT_EQ(Receive(*this, client)["0/a"], "1");
}

SIM_TEST(RdbTransferTest, TransfersAreLimitedAndThoseThatEndEarlyFreeTheirPlace) {
  settings.stall_timeout = 2 * service::kSecond;
  Fill(*this);
  std::vector<RespClient> clients;
  for (std::size_t i = 0; i < server::RdbSender::kTransfersMax; ++i)
    clients.push_back(StartSync(*this));
  EXPECT_THAT(StartSync(*this).Read(), StartsWith("-TRYAGAIN"));
  clients.pop_back();
  Pass();
  clients.push_back(StartSync(*this));
  EXPECT_THAT(StartSync(*this).Read(), StartsWith("-TRYAGAIN")) << "the place was taken again";

  Pass(5000);
  EXPECT_THAT(Receive(*this, clients.back())["error"], HasSubstr("truncated")) << "it has stalled";
  RespClient next = StartSync(*this);
  EXPECT_EQ(Receive(*this, next).size(), kLargeKeys + 3u);
}

SIM_TEST(RdbTransferTest, ATransferEndsWhenTheUserLosesTheRightOrTheServerStops) {
  Fill(*this);
  SetShopRights(*this, {""}, {});
  RespClient shop = StartSync(*this, "AUTH shop till"), admin = StartSync(*this, "AUTH root");
  SetShopRights(*this, {"large"}, {});
  EXPECT_THAT(Receive(*this, shop)["error"], HasSubstr("truncated"));
  EXPECT_THAT(logged, HasSubstr("may no longer read all keys"));
  EXPECT_TRUE(server->Stop().ok());
  EXPECT_THAT(Receive(*this, admin)["error"], HasSubstr("truncated"));
}

SIM_TEST(RdbTransferTest, AReplicaIsRefusedAlsoWhenItFallsBackToSync) {
  RespClient replica = ConnectAfter(*this, "REPLCONF listening-port 1\nREPLCONF capa eof capa x");
  for (const char* line : {"PSYNC ? -1", "SYNC"})
    EXPECT_THAT(replica.Ask(line), StartsWith("-ERR BeachDB cannot be the primary"));
  EXPECT_EQ(AskBrief(replica, kHandshake + std::string("\nRESET\nSYNC")), "OK, RESET, -ERR");
  EXPECT_EQ(AskBrief(replica, "REPLCONF rdb-only 1\nSYNC"), "OK, -ERR") << "without capa eof";
}

}  // namespace
}  // namespace beachdb::server_test::rdb_transfer_test
