// Tests the commands with which a client downloads a checkpoint, and the lifetime of that
// checkpoint.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "service/session/downloads.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::download_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using service::Downloads;

constexpr std::uint64_t kRemovalMs = 2100;  // two rounds of the sweeper

std::ptrdiff_t Checkpoints(SimServer& sim) {
  const std::vector<std::string> names = *sim.fs.List("/db");
  return std::count_if(names.begin(), names.end(), [](const std::string& name) {
    return name.starts_with(Downloads::kFolderPrefix);
  });
}

// Copies the files that `opened` lists into `directory`.
void CopyDownload(SimServer& sim, Client& client, const Answer& opened,
                  const std::string& directory) {
  ASSERT_TRUE(opened.status.ok() && sim.fs.CreateDirectory(directory).ok());
  const std::vector<Answer>& files = opened.items.at(3).items;
  for (std::size_t i = 0; i < files.size(); i += 2) {
    const std::string name = files[i].bytes.value_or("");
    std::string bytes;
    for (std::size_t before = 1; before != bytes.size();) {
      before = bytes.size();
      bytes +=
          client.Call({"BEACH.PIECE", name, std::to_string(before), "99999999"}).bytes.value_or("");
    }
    EXPECT_EQ(files[i + 1].integer, static_cast<std::int64_t>(bytes.size())) << name;
    ASSERT_TRUE(sim.fs.WriteFileSynced(fmt::format("{}/{}", directory, name), bytes).ok());
  }
}

SIM_TEST(DownloadTest, TheFilesHoldTheStateAtTheStartWhateverHappensLater) {
  Client client = Native();
  Random random(1);
  std::string value(100'000, ' ');
  for (char& byte : value) byte = static_cast<char>(random.Uniform(256));
  ASSERT_TRUE(client.Put("synced", value).ok());
  ASSERT_TRUE(client.Put("buffered", "2", Durability::kBuffered).ok());
  const Answer opened = client.Call({"BEACH.DOWNLOAD"});
  EXPECT_EQ(Ask("FLUSHALL\nSET later 3\nBEACH.COMPACT"), "OK, OK, OK");
  settings.max_request_size = 16u << 10;  // The pieces must become smaller, and not fail.
  CopyDownload(*this, client, opened, "/copy");

  Result<Db> copy = Db::Open("/copy", {.environment = &world});
  ASSERT_TRUE(copy.ok()) << copy.error().ToString();
  EXPECT_EQ(*copy->Get("synced"), value);
  EXPECT_EQ(*copy->Get("buffered"), "2");
  EXPECT_EQ(*copy->Get("later"), std::nullopt);
}

SIM_TEST(DownloadTest, AConnectionReadsOnlyTheListedFilesOfItsOwnCheckpoint) {
  ASSERT_TRUE(fs.WriteFileSynced("/db/key.pem", "secret").ok());
  RespClient client = ConnectAfter(*this, "BEACH.DOWNLOAD");
  for (const char* name : {"key.pem", "../key.pem", "/db/key.pem", "../CURRENT", "./CURRENT", "..",
                           ".", "''", "CURRENT/", R"("CURRENT\x00")", "current", "LOCK"}) {
    EXPECT_THAT(client.Ask(fmt::format("BEACH.PIECE {} 0 8", name)), HasSubstr("not the name"))
        << name;
  }
  for (const char* range : {"-1 8", "0 -1", "x 8", "0", "0 8 8"})
    EXPECT_EQ(AskBrief(client, fmt::format("BEACH.PIECE CURRENT {}", range)), "-ERR") << range;
  EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 9223372036854775807 9223372036854775807"), "\"\"");
  EXPECT_THAT(Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("has no download"));
  EXPECT_EQ(Ask("BEACH.RELEASE"), "0");
  EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 0 8"), "\"MANIFEST\"");
}

TEST(DownloadTest, TheCheckpointIsRemovedHoweverTheDownloadEnds) {
  const std::pair<const char*, void (*)(SimServer&, RespClient&)> kEnds[] = {
      {"release", [](SimServer&, RespClient& client) { client.Ask("BEACH.RELEASE"); }},
      {"reset", [](SimServer&, RespClient& client) { client.Ask("RESET"); }},
      {"close", [](SimServer& sim, RespClient& client) { client = sim.Connect(); }},
      {"kill", [](SimServer& sim, RespClient&) { sim.Ask("CLIENT KILL TYPE normal"); }},
      {"stall", [](SimServer& sim, RespClient&) { sim.Pass(10'000); }},
      {"power cut", [](SimServer& sim, RespClient&) { sim.CutPower(); }},
      {"stop", [](SimServer& sim, RespClient&) { EXPECT_TRUE(sim.server->Stop().ok()); }},
  };
  for (const auto& end : kEnds) {
    SCOPED_TRACE(end.first);
    OnNewServer([&end](SimServer& sim) {
      sim.settings.scan_timeout = 10 * service::kSecond;
      RespClient client = ConnectAfter(sim, "SET a 1\nBEACH.DOWNLOAD");
      sim.Pass(kRemovalMs);
      EXPECT_EQ(Checkpoints(sim), 1);
      end.second(sim, client);
      sim.Pass(kRemovalMs);
      EXPECT_EQ(Checkpoints(sim), 0);
      EXPECT_EQ(sim.service().metrics.last_backup, 0u);
    });
  }
}

SIM_TEST(DownloadTest, ASlowDownloadLastsWhileItReads) {
  settings.scan_timeout = 5 * service::kSecond;
  RespClient client = ConnectAfter(*this, "BEACH.DOWNLOAD");
  for (int i = 0; i < 5; ++i) {
    Pass(4000);
    EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 0 8"), "\"MANIFEST\"");
  }
  Pass(5000 + kRemovalMs);
  EXPECT_THAT(client.Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("scan-timeout"));
}

SIM_TEST(DownloadTest, ADownloadEndsWhenHalfOfTheFreeSpaceIsGone) {
  fs.LimitSpace(100u << 20);
  RespClient client = ConnectAfter(*this, "SET a 1\nBEACH.DOWNLOAD");
  fs.LimitSpace(60u << 20);
  Pass(kRemovalMs);
  EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 0 8"), "\"MANIFEST\"");

  fs.LimitSpace(40u << 20);
  Pass(kRemovalMs);
  EXPECT_EQ(Checkpoints(*this), 0);
  EXPECT_THAT(client.Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("of its disk space was left"));
  EXPECT_THAT(logged, HasSubstr("has ended the download of a backup"));
  EXPECT_THAT(Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("has no download"));

  EXPECT_THAT(client.Ask("BEACH.DOWNLOAD"), HasSubstr("CURRENT"));
  Pass(kRemovalMs);
  EXPECT_EQ(client.Ask("BEACH.PIECE CURRENT 0 8\nBEACH.RELEASE"), "\"MANIFEST\", 1");
  EXPECT_THAT(client.Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("has no download"));
}

SIM_TEST(DownloadTest, TheNumberOfCheckpointsIsLimited) {
  std::vector<RespClient> clients;
  while (clients.size() < Downloads::kCheckpointsMax)
    clients.push_back(ConnectAfter(*this, "BEACH.DOWNLOAD\nBEACH.DOWNLOAD"));
  EXPECT_THAT(Ask("BEACH.DOWNLOAD"), StartsWith("-TRYAGAIN 4 clients"));
  EXPECT_EQ(Checkpoints(*this), 4);
  EXPECT_EQ(clients.back().Ask("BEACH.RELEASE"), "1");
  EXPECT_THAT(Ask("BEACH.DOWNLOAD"), HasSubstr("CURRENT"));
}

SIM_TEST(DownloadTest, OnlyASavedDownloadCountsAsABackup) {
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("BEACH.RELEASE SAVED"), "0");
  EXPECT_EQ(service().metrics.last_backup, 0u);
  Pass(5000);
  EXPECT_THAT(client.Ask("BEACH.DOWNLOAD\nBEACH.RELEASE SAVED"), testing::EndsWith(", 1"));
  EXPECT_EQ(service().metrics.last_backup, world.clock().WallMicros() / 1'000'000);
}

SIM_TEST(DownloadTest, AFailedCheckpointLeavesNothingAndTakesNoPlace) {
  RespClient client = ConnectAfter(*this, "SET a 1\nBEACH.FLUSH");
  for (const FileOp op : {FileOp::kLink, FileOp::kRename, FileOp::kLink, FileOp::kRename}) {
    fs.Inject({.ops = {op}, .name = op == FileOp::kLink ? ".sst" : "CURRENT", .times = 1});
    EXPECT_THAT(client.Ask("BEACH.DOWNLOAD"), StartsWith("-"));
    EXPECT_THAT(client.Ask("BEACH.PIECE CURRENT 0 8"), HasSubstr("has no download"));
  }
  Pass(kRemovalMs);
  EXPECT_EQ(Checkpoints(*this), 0);
  EXPECT_THAT(client.Ask("BEACH.DOWNLOAD"), HasSubstr("CURRENT"));
}

SIM_TEST(DownloadTest, ACheckpointIsNotRemovedWhileItIsBeingMade) {
  fs.Inject(
      {.ops = {FileOp::kRename}, .name = "CURRENT", .times = 1, .then = [this](const FileCall&) {
         Pass(5000);
       }});
  RespClient client = Connect();
  client.Send("BEACH.DOWNLOAD");
  Pass(100);
  EXPECT_EQ(Ask("CLIENT KILL TYPE normal"), "1");
  Pass(kRemovalMs);
  EXPECT_EQ(Checkpoints(*this), 1);
  Pass(5000);
  EXPECT_EQ(Checkpoints(*this), 0);
}

SIM_TEST(DownloadTest, ASlowDiskUnderADownloadDelaysNoOtherClient) {
  const auto hang = [this](const FileCall&) { Pass(20'000); };
  const auto others_are_served = [this] {
    const std::uint64_t start = world.clock().MonotonicNanos();
    EXPECT_EQ(Ask("SET b 2\nGET a\nBEACH.RELEASE"), "OK, \"1\", 0");
    EXPECT_LT(world.clock().MonotonicNanos() - start, service::kSecond);
  };
  settings.read_threads = 4;  // The server then has two threads for scans.
  Restart(*this);
  RespClient client = ConnectAfter(*this, "SET a 1\nBEACH.DOWNLOAD");
  fs.Inject({.ops = {FileOp::kRead}, .name = "CURRENT", .times = 1, .then = hang});
  client.Send("BEACH.PIECE CURRENT 0 8");
  Pass();
  others_are_served();
  EXPECT_THAT(client.Read(), StartsWith("-"));

  fs.Inject({.ops = {FileOp::kRemove}, .name = "CURRENT", .times = 1, .then = hang});
  EXPECT_EQ(client.Ask("BEACH.RELEASE"), "1");
  Pass(kRemovalMs);
  others_are_served();
  Pass(20'000);
  EXPECT_THAT(logged, HasSubstr("cannot remove the checkpoint of a download"));
  Restart(*this);
  EXPECT_EQ(Checkpoints(*this), 0);
}

}  // namespace
}  // namespace beachdb::server_test::download_test
