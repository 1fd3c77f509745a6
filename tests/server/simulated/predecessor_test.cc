// Tests a start beside the files of Redis. tests/server/migration has the tests with a real Redis.
#include <iterator>
#include <map>
#include <sstream>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "server_base/data_directory.h"
#include "sim/power_cut.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_test::predecessor_test {
namespace {

using Files = std::map<std::string, std::string>;
constexpr const char* kAof = "appendonly.aof";
constexpr const char* kManifest = "appendonlydir/appendonly.aof.manifest";
constexpr const char* kMarker = "/redis/beachd-loaded.txt";

// Encodes commands that are separated by '|'.
std::string Aof(const std::string& commands) {
  std::string bytes;
  std::istringstream all(commands);
  for (std::string command; std::getline(all, command, '|');) {
    std::istringstream words(command);
    bytes += RespRequest({std::istream_iterator<std::string>(words), {}});
  }
  return bytes;
}

// Returns a snapshot without a checksum, in which the key "a" is "1".
std::string Rdb(char database = 0) {
  return std::string("REDIS0009\xfe") + database + std::string("\0\1a\0011\xff", 6) +
         std::string(8, '\0');
}

service::Settings VolumeSettings() {
  service::Settings settings{.dir = "/redis/db",
                             .bind = "sim",
                             .memory = 8u << 20,
                             .write_buffer = 64u << 10,
                             .read_threads = 1};
  settings.redis_dir = "/redis";
  return settings;
}

// A machine with Redis's files in /redis, and the database in /redis/db.
struct Volume {
  explicit Volume(const DiskImage& image) : disk(image) {}
  explicit Volume(const Files& files) {
    EXPECT_TRUE(disk.CreateDirectory("/redis/appendonlydir").ok());
    for (const auto& [name, bytes] : files)
      EXPECT_TRUE(disk.WriteFileSynced("/redis/" + name, bytes).ok());
    for (const char* path : {"/", "/redis", "/redis/appendonlydir"})
      EXPECT_TRUE(disk.SyncDirectory(path).ok());
  }

  // Starts a server, and returns its replies to `lines`, or the error of the start.
  std::string Serve(const std::string& lines = "GET a") {
    SimWorld world(fs, 1, SimWorld::Threads::kInterleaved);
    SimNetwork network(world);
    StandaloneLog log(world.clock());
    std::string result;
    logged.clear();
    server::ServerContext context{
        world, network,
        log,   [this](LogLevel, std::string_view line) { logged.append(line) += '\n'; },
        [] {}, [] { return service::ProcessUsage(); }};
    context.should_stop = [&] { return during_load(world.clock()); };
    world.Run([&] {
      const auto server = std::make_unique<server::Server>(settings, context);
      const Status started = server->Start({});
      started_at = disk.Mark();
      result = started.ok() ? RespClient(network, settings.port).Ask(lines) : started.ToString();
    });
    return result;
  }

  SimDisk disk;
  FaultFileSystem fs{disk};
  service::Settings settings = VolumeSettings();
  std::function<bool(Clock&)> during_load = [](Clock& /*clock*/) { return false; };
  std::string logged;
  std::uint64_t started_at = 0;
};

TEST(PredecessorTest, TheCommandsHaveTheEffectThatTheyHadInRedis) {
  const struct {
    const char* commands;
    const char* question;
    const char* answer;
  } kCases[] = {
      {"PEXPIREAT a 5|INCR a|PERSIST a", "GET a\nTTL a", R"("2", -1)"},
      {"SET a 7 PXAT 5|PEXPIREAT a 9000000000000", "PEXPIRETIME a", "9000000000000"},
      {"PEXPIREAT a 5|INCR a", "EXISTS a", "0"},
      {"SADD s x|PEXPIREAT s 5|SUNIONSTORE t s", "EXISTS s\nSCARD t", "0, 1"},
      {"HSET h f 1 g 1|HPEXPIREAT h 5 FIELDS 2 f g|HINCRBY h f 1|HINCRBY h g 1|HPERSIST h FIELDS 1 "
       "f",
       "HGETALL h", R"(["f" "2"])"},
      {"SWAPDB 0 1|SET a 2|SWAPDB 1 2|MOVE a 3", "DBSIZE\nSELECT 2\nGET a\nSELECT 3\nGET a",
       R"(0, OK, "1", OK, "2")"},
      {"COPY a b DB 1|FLUSHDB|MULTI|SWAPDB 0 1|EXEC", "KEYS *", R"(["b"])"},
      {"MOVE a 1|SWAPDB 0 1|MULTI|SWAPDB 0 2|INCR a", "GET a", R"("1")"},
      {"SELECT 16|FLUSHALL|SCRIPT LOAD x", "DBSIZE\nSET a 1", "0, OK"},
  };
  for (const auto& c : kCases)
    EXPECT_EQ(Volume(Files{{kAof, Rdb() + Aof(c.commands)}}).Serve(c.question), c.answer)
        << c.commands;
}

TEST(PredecessorTest, AFileThatIsTornAtAnyByteKeepsItsCompleteTransactions) {
  const std::string first = "#TS:1\r\n" + Aof("INCR a"), all = first + Aof("MULTI|INCR a|EXEC");
  for (std::size_t size = 0; size <= all.size(); ++size) {
    SCOPED_TRACE(size);
    Volume volume(Files{{kAof, all.substr(0, size)}});
    EXPECT_EQ(volume.Serve("INCRBY a 0"), size == all.size()     ? "2"
                                          : size >= first.size() ? "1"
                                                                 : "0");
    EXPECT_EQ(volume.logged.find("incomplete") == std::string::npos,
              size == 0 || size == 7 || size == first.size() || size == all.size());
    EXPECT_EQ(volume.disk.Contents("/redis/appendonly.aof"), all.substr(0, size));
  }
}

TEST(PredecessorTest, OnlyTheLastFileMayBeTorn) {
  const std::string names[] = {"base", "i1", "i2", "i3"};
  for (const std::string& torn : names) {
    SCOPED_TRACE(torn);
    Files files{{kManifest,
                 "file base seq 1 type b\nfile i1 seq 1 type i\nfile i2 seq 2 type i\n"
                 "file i3 seq 3 type i\n"}};
    for (const std::string& name : names)
      files["appendonlydir/" + name] = Aof(name == torn ? "INCR a|MULTI|INCR a" : "INCR a");
    if (torn == "i3")
      EXPECT_EQ(Volume(files).Serve(), R"("4")");
    else
      EXPECT_THAT(Volume(files).Serve(), testing::ContainsRegex(torn + ": .*another file follows"));
  }
}

TEST(PredecessorTest, TheManifestGivesTheFilesAndTheirOrder) {
  Volume volume(Files{{kManifest,
                       "file \"i \\x31\" seq 1 type i\n# note\nfile old seq 1 type h\nfile base "
                       "seq 2 type b\r\ntype i file i2 seq 2 startoffset 0"},
                      {"appendonlydir/base", Rdb()},
                      {"appendonlydir/i 1", Aof("APPEND a 2|SELECT 1")},
                      {"appendonlydir/i2", Aof("APPEND a 3")},
                      {kAof, Aof("SET a outdated")}});
  EXPECT_EQ(volume.Serve(), R"("123")");
  EXPECT_EQ(Volume(Files{{kManifest, "file appendonly.aof seq 1 type b\n"}, {kAof, Rdb()}}).Serve(),
            R"("1")");
}

TEST(PredecessorTest, ALoadThatCannotBeCompleteLeavesNothing) {
  const std::string two = "file x seq 1 type i\nfile y seq 2 type i\n";
  const std::pair<Files, const char*> kCases[] = {
      {{{"dump.rdb", Rdb().substr(0, 14)}}, "dump.rdb: at offset"},
      {{{"dump.rdb", Rdb() + Aof("DEL a")}}, "follows the end of the snapshot"},
      {{{"dump.rdb", Rdb(16)}}, "a database number above 15"},
      {{{kAof, Aof("SELECT 16|SET a 1")}}, "SET a: it uses database 16"},
      {{{kAof, Aof("SET a 1|LPUSH a 1|SET b 1")}}, "at offset 27: LPUSH a: WRONGTYPE"},
      {{{kAof, Aof("SET a 1") + '\0' + Aof("DEL a")}}, "at offset 27: expected a command"},
      {{{kAof, Aof("TS.ADD a 1 1")}}, "does not have this command"},
      {{{kAof, Aof("SET a 1 FUTURE")}}, "BGREWRITEAOF"},
      {{{kAof, Aof("EVAL x 0")}}, "BGREWRITEAOF"},
      {{{kAof, Aof("SETRANGE a 100000000 x")}}, "max-value-size"},
      {{{kAof, "*1\r\n$999999999\r\n"}}, "max-request-size"},
      {{{"appendonlydir/x", ""}}, "manifest is missing"},
      {{{kAof, "*1\r$7\rFLUSHDB\r"}}, "without a line feed"},
      {{{kManifest, "file x seq 1 type b\rfile y seq 1 type i\r"}}, "names two files"},
      {{{kManifest, ""}}, "lists no file"},
      {{{kManifest, "file x.base.rdb seq 1 type b"}, {"appendonlydir/x.base.rdb", ""}},
       "x.base.rdb: the file has lost its snapshot"},
      {{{kManifest, two + "file z seq 2 type i"}}, "line 3: the numbers"},
      {{{kManifest, two + "file x seq 3 type i"}}, "line 3: the file is listed twice"},
      {{{kManifest, two + "file z seq 3"}}, "line 3: expected"},
      {{{kManifest, "file ../x seq 1 type b"}}, "not the name of a file"},
      {{{kManifest, two}, {"appendonlydir/x", ""}}, "'y', which is missing"},
      {{{kManifest, two}, {"appendonlydir/x", "*1"}, {"appendonlydir/y", ""}},
       "another file follows"},
  };
  for (const auto& [files, error] : kCases) {
    Volume volume(files);
    EXPECT_THAT(volume.Serve(), HasSubstr(error));
    for (const auto& file : files) ASSERT_TRUE(volume.disk.RemoveFile("/redis/" + file.first).ok());
    EXPECT_EQ(volume.Serve("DBSIZE"), "0") << error;
    EXPECT_THAT(*volume.disk.List("/redis"), testing::ElementsAre("appendonlydir", "db"));
  }
}

TEST(PredecessorTest, TheOptionsChooseTheFiles) {
  const auto serve = [](const Files& files, const char* option, const char* value) {
    Volume volume(files);
    EXPECT_TRUE((*service::FindSetting(option))->Set(volume.settings, value).ok());
    const std::string reply = volume.Serve();
    return reply + volume.logged;
  };
  const Files both = {{"dump.rdb", Rdb()}, {kAof, Aof("SET a 2")}};
  EXPECT_THAT(serve(both, "appendonly", "auto"), HasSubstr("--appendonly yes for the first"));
  EXPECT_THAT(serve(both, "appendonly", "no"), StartsWith(R"("1")"));
  EXPECT_THAT(serve(both, "appendonly", "yes"), StartsWith(R"("2")"));
  for (const char* wrong : {"/unmounted", "/redis/dump.rdb"})
    EXPECT_THAT(serve(both, "redis-dir", wrong), HasSubstr("is not a directory"));
  EXPECT_THAT(serve(both, "appendfilename", "x"), HasSubstr("appendonly.aof may hold Redis data"));
  EXPECT_THAT(serve({{"dump.rdb", Rdb()}}, "appendonly", "yes"), StartsWith(R"("1")"));
  EXPECT_THAT(serve({{kAof, Rdb()}}, "appendonly", "no"), HasSubstr("holds the only data"));
  EXPECT_THAT(serve({{"x", Rdb()}}, "dbfilename", "x"), StartsWith(R"("1")"));
  EXPECT_THAT(serve({{"x", Rdb()}}, "appendfilename", "x"), StartsWith(R"("1")"));
  EXPECT_THAT(serve({{"y.rdb", Rdb()}}, "dbfilename", "x"), HasSubstr("y.rdb may hold Redis data"));
  EXPECT_THAT(serve({{kAof, "*1"}}, "aof-load-truncated", "no"),
              HasSubstr("--aof-load-truncated yes"));
}

TEST(PredecessorTest, EachStartNamesTheFilesThatTheLoadLeftOut) {
  const Files both = {{"dump.rdb", Rdb()}, {kAof, Aof("SET a 2")}};
  const Files folder = {{"dump.rdb", Rdb()},
                        {kManifest, "file x seq 1 type i\n"},
                        {"appendonlydir/x", Aof("SET a 3")}};
  Files all = folder;
  all[kAof] = Aof("SET a 2");
  const struct {
    Files files;
    const char* appendonly;
    std::string skipped;
    const char* remedy;
  } kCases[] = {{both, "no", "/redis/appendonly.aof", "start again with --appendonly yes"},
                {folder, "no", "/redis/appendonlydir", "start again with --appendonly yes"},
                {both, "yes", "/redis/dump.rdb", "start again with --appendonly no"},
                {all, "yes", "/redis/appendonly.aof", "after moving /redis/appendonlydir away"}};
  for (const auto& c : kCases) {
    Volume volume(c.files);
    ASSERT_TRUE((*service::FindSetting("appendonly"))->Set(volume.settings, c.appendonly).ok());
    EXPECT_EQ(volume.Serve("DBSIZE"), "1");
    EXPECT_THAT(volume.logged, HasSubstr("leaves out " + c.skipped));
    EXPECT_THAT(volume.logged, HasSubstr(c.remedy));
    EXPECT_EQ(volume.Serve("DBSIZE"), "1");
    EXPECT_THAT(volume.logged, HasSubstr("left out " + c.skipped));
    EXPECT_THAT(volume.logged, testing::Not(HasSubstr("was loaded earlier")));
  }
}

TEST(PredecessorTest, TheFilesNeverReplaceNewerData) {
  Volume volume(Files{{kAof, Aof("SET a 1")}});
  EXPECT_EQ(volume.Serve("INCR a"), "2");
  EXPECT_EQ(volume.Serve("INCR a"), "3");
  EXPECT_THAT(volume.logged, HasSubstr("was loaded earlier"));
  volume.disk.SetContents("/redis/appendonly.aof", Aof("SET a 7"));
  EXPECT_EQ(volume.Serve("INCR a"), "4");
  EXPECT_THAT(volume.logged, HasSubstr("have changed since"));

  volume.settings.dir = "/other";
  EXPECT_THAT(volume.Serve(), HasSubstr("/other holds no database"));
  ASSERT_TRUE(volume.disk.RemoveFile(kMarker).ok());
  volume.settings.dir = "/redis/db";
  EXPECT_EQ(volume.Serve("INCR a"), "5");
  EXPECT_THAT(volume.logged, HasSubstr("an existing database does not load"));
  ASSERT_TRUE(volume.disk.Rename("/redis/db/CURRENT", "/redis/db/RESTORING.tmp").ok());
  EXPECT_THAT(volume.Serve(), HasSubstr("which may be newer"));
  ASSERT_TRUE(RemoveTree(volume.disk, "/redis/db").ok());
  EXPECT_EQ(volume.Serve("INCR a"), "8");
}

TEST(PredecessorTest, TheAdviceForChangedFilesLeavesNoOutdatedDatabaseInUse) {
  for (const auto& [directory, advice] : {std::pair{"/redis/db", "move /redis/db away"},
                                          {"/redis", "--redis-dir /redis and a new folder"},
                                          {"/redis2", "--redis-dir /redis and a new folder"}}) {
    Volume volume(Files{{kAof, Aof("SET a 1")}});
    volume.settings.dir = directory;
    EXPECT_EQ(volume.Serve(), R"("1")");
    volume.disk.SetContents("/redis/appendonly.aof", Aof("SET a 7"));
    EXPECT_EQ(volume.Serve(), R"("1")");
    EXPECT_THAT(volume.logged, HasSubstr(advice));
  }
}

TEST(PredecessorTest, ALoadIntoAnotherDirectoryDoesNotCountForThisOne) {
  Volume volume(Files{});
  EXPECT_EQ(volume.Serve("DBSIZE"), "0");
  ASSERT_TRUE(volume.disk.WriteFileSynced("/redis/dump.rdb", Rdb()).ok());
  volume.settings.dir = "/other";
  EXPECT_EQ(volume.Serve("DBSIZE"), "1");
  volume.settings.dir = "/redis/db";
  EXPECT_EQ(volume.Serve("DBSIZE"), "0");
  EXPECT_THAT(volume.logged, HasSubstr("names another path than /redis/db"));

  Volume slower(Files{{kAof, Rdb()}});
  slower.during_load = [&](Clock& /*clock*/) {
    EXPECT_TRUE(slower.disk.Has(kMarker) || slower.disk.WriteFileSynced(kMarker, "first").ok());
    return false;
  };
  EXPECT_THAT(slower.Serve(), HasSubstr("has already loaded them"));
  EXPECT_EQ(slower.disk.Contents(kMarker), "first");
}

TEST(PredecessorTest, AnInterruptedLoadStartsAgain) {
  std::string commands;
  for (int i = 0; i < 600; ++i) commands += Aof(fmt::format("INCR a|SET key{0} {0:0500}", i));
  Volume volume(Files{{kAof, commands}});
  volume.fs.LimitSpace(200'000);
  EXPECT_THAT(volume.Serve(), HasSubstr("space"));
  volume.fs.Heal();

  const auto has_begun = [&] { return volume.disk.Has("/redis/db/RESTORING.work/CURRENT"); };
  volume.during_load = [&](Clock& /*clock*/) { return has_begun(); };
  EXPECT_THAT(volume.Serve(), HasSubstr("the server was stopped"));
  volume.during_load = [&](Clock& /*clock*/) {
    volume.disk.SetContents("/redis/appendonly.aof", commands + Aof("INCR a"));
    return false;
  };
  EXPECT_THAT(volume.Serve(), HasSubstr("stop Redis first"));
  volume.during_load = [&](Clock& /*clock*/) {
    if (has_begun()) volume.fs.Freeze();
    return has_begun();
  };
  EXPECT_THAT(volume.Serve(), HasSubstr("cannot load"));
  volume.fs.Heal();
  volume.settings.redis_dir = "/unmounted";
  EXPECT_THAT(volume.Serve(), HasSubstr("a load was interrupted"));

  volume.settings.redis_dir = "/redis";
  volume.during_load = [](Clock& clock) {
    clock.SleepNanos(service::kSecond);
    return false;
  };
  const std::uint64_t syncs = volume.fs.Count(FileOp::kSync);
  EXPECT_EQ(volume.Serve("GET a\nDBSIZE"), R"("601", 601)");
  EXPECT_LT(volume.fs.Count(FileOp::kSync) - syncs, 200u);
  EXPECT_THAT(volume.logged, HasSubstr("loading Redis's files: stored"));
}

TEST(PredecessorTest, AFullDiskAtAnyChangeLosesNothing) {
  for (std::uint64_t skip = 0;; ++skip) {
    Volume volume(Files{{kAof, Rdb() + Aof("INCR a|PEXPIREAT a 9000000000000")}});
    volume.fs.Inject({.ops = {FileOp::kWrite, FileOp::kAllocate, FileOp::kLink, FileOp::kRename},
                      .skip = skip,
                      .code = Code::kNoSpace});
    volume.Serve();
    if (volume.fs.FaultCount() == 0) break;
    volume.fs.Heal();
    ASSERT_EQ(volume.Serve("GET a\nPEXPIRETIME a"), R"("2", 9000000000000)") << skip;
  }
}

// Cuts the power after each event of a first start, in which the failpoint `skipped` omits its
// sync. Returns the first wrong outcome, or an empty string.
std::string FaultAfterPowerCuts(std::uint64_t seed, const std::string& skipped = "") {
  Volume volume(Files{{kAof, Rdb() + Aof("INCR a")}});
  const std::uint64_t first = volume.disk.Mark();
  if (!skipped.empty()) {
    EXPECT_TRUE(ArmFailpoints(skipped + "=skip").ok());
  }
  EXPECT_EQ(volume.Serve(), R"("2")");
  DisarmFailpoints();
  const std::string marker = volume.disk.Contents(kMarker);
  const DiskJournal journal = volume.disk.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t event = first; event <= volume.started_at; ++event) {
    history.AdvanceTo(event);
    for (const CutPolicy policy : {CutPolicy{}, CutPolicy{DataFate::kSectors, NameFate::kSubset}}) {
      Volume after(history.Cut(policy, seed + event));
      if (event == volume.started_at && !after.disk.Has(kMarker))
        return "it served without a marker";
      const std::string reply = after.Serve();
      if (reply != R"("2")" || !after.disk.Has(kMarker) || after.disk.Contents(kMarker) != marker)
        return fmt::format("event {}, {}: {}", event, policy.ToString(), reply);
    }
  }
  return "";
}

TEST(PredecessorTest, AfterAnyPowerCutTheServerHasAllDataAndItsMarker) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();)
    EXPECT_EQ(FaultAfterPowerCuts(*seed), "") << "seed " << *seed;
}

TEST(PredecessorTest, ThePowerCutsFindAMissingSync) {
  for (const char* skipped :
       {"member_file_sync", "member_directory_sync", "archive_restore_link_sync"}) {
    // A cut keeps a random subset of the unsynced names, so one seed may miss the harmful ones.
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 20 && !is_found; ++seed)
      is_found = !FaultAfterPowerCuts(1000 * seed, skipped).empty();
    EXPECT_TRUE(is_found) << skipped;
  }
}

}  // namespace
}  // namespace beachdb::server_test::predecessor_test
