// Tests a start beside the files of Redis. tests/server/migration has the tests with a real Redis.
#include <iterator>
#include <map>
#include <optional>
#include <sstream>

#include <fmt/format.h>

#include "base/crc32c.h"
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
constexpr const char* kRequest = "/redis/beachd-load-dump.rdb.now";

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

// Returns a snapshot in which the key "a" is this digit.
std::string RdbWith(char digit) { return Rdb().replace(15, 1, 1, digit); }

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
      result = started.ToString();
      if (!started.ok()) return;
      result = Converse(network, lines);
      if (stops_gracefully) {
        EXPECT_TRUE(server->Stop().ok());
      }
    });
    return result;
  }

  // Waits for the replies before each '|', and notes the disk's state at that moment.
  std::string Converse(SimNetwork& network, const std::string& lines) {
    RespClient client(network, settings.port);
    std::vector<std::string> replies;
    std::istringstream parts(lines);
    for (std::string part; std::getline(parts, part, '|');) {
      replies.push_back(client.Ask(part));
      answered_at.push_back(disk.Mark());
    }
    return fmt::format("{}", fmt::join(replies, ", "));
  }

  Volume& AsRedis(bool appendonly) {
    settings.starts_like_redis = true;
    if (appendonly) settings.appendonly = service::kAppendOnlyYes;
    return *this;
  }

  // Replaces a file durably, as Redis or a restore does.
  void Put(const std::string& path, const std::string& bytes) {
    const std::size_t slash = path.rfind('/');
    EXPECT_TRUE(
        ReplaceFileDurably(disk, path.substr(0, slash), path.substr(slash + 1), bytes).ok());
  }
  void Remove(const std::string& path) { EXPECT_TRUE(RemoveTree(disk, path).ok()); }

  bool IsBlocked() const {
    const std::string path = std::string("/redis/") + kManifest;
    return disk.Has(path) && disk.Contents(path).starts_with("BeachDB ");
  }

  SimDisk disk;
  FaultFileSystem fs{disk};
  service::Settings settings = VolumeSettings();
  std::function<bool(Clock&)> during_load = [](Clock& /*clock*/) { return false; };
  std::string logged;
  bool stops_gracefully = false;
  std::uint64_t started_at = 0;
  std::vector<std::uint64_t> answered_at;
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
      {{{kAof, Aof("SELECT 16|SET a 1")}}, "SET 'a': it uses database 16"},
      {{{kAof, Aof("SET a 1|LPUSH a 1|SET b 1")}}, "at offset 27: LPUSH 'a': WRONGTYPE"},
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
  } kCases[] = {{both, "no", "/redis/appendonly.aof", "start with --appendonly yes"},
                {folder, "no", "/redis/appendonlydir", "start with --appendonly yes"},
                {both, "yes", "/redis/dump.rdb", "start with --appendonly no"},
                {all, "yes", "/redis/appendonly.aof", "after moving /redis/appendonlydir away"}};
  for (const auto& c : kCases) {
    Volume volume(c.files);
    ASSERT_TRUE((*service::FindSetting("appendonly"))->Set(volume.settings, c.appendonly).ok());
    EXPECT_EQ(volume.Serve("DBSIZE"), "1");
    EXPECT_THAT(volume.logged, HasSubstr("leaves out " + c.skipped));
    EXPECT_THAT(volume.logged, HasSubstr(c.remedy));
    EXPECT_EQ(volume.Serve("DBSIZE"), "1");
    if (c.files != all) {
      EXPECT_THAT(volume.logged, HasSubstr("leaves out " + c.skipped));
    }
  }
}

TEST(PredecessorTest, UnderRedissNameOnlyTheFilesThatRedisWouldReadAreLoaded) {
  const Files both = {{"dump.rdb", Rdb()}, {kAof, Aof("SET a 2")}};
  EXPECT_EQ(Volume(both).AsRedis(false).Serve(), R"("1")");
  EXPECT_EQ(Volume(both).AsRedis(true).Serve(), R"("2")");

  Volume abandoned(Files{{kAof, Rdb()}});
  EXPECT_EQ(abandoned.AsRedis(false).Serve("DBSIZE|SET a 5|SAVE"), "0, OK, OK");
  EXPECT_THAT(abandoned.logged, HasSubstr("leaves out /redis/appendonly.aof"));
  EXPECT_THAT(abandoned.AsRedis(true).Serve(), HasSubstr("neither loaded nor written"));

  Volume restored(Files{{"dump.rdb", Rdb()}});
  EXPECT_THAT(restored.AsRedis(true).Serve(), HasSubstr(std::string("`touch ") + kRequest));
  restored.Put(kRequest, "");
  EXPECT_EQ(restored.Serve(), R"("1")");
  EXPECT_EQ(restored.Serve(), R"("1")");
}

TEST(PredecessorTest, NewFilesReplaceOnlyADatabaseThatHasNothingBeyondItsSnapshot) {
  const std::pair<const char*, bool> kCases[] = {
      {"GET a", true},
      {"INCR a|SAVE", true},
      {"INCR a|SAVE|CONFIG SET maxmemory 1gb|SCRIPT LOAD return|DEL absent|PUBLISH c m", true},
      {"FT.CREATE i SCHEMA f TAG|CONFIG SET notify-keyspace-events Ex", true},
      {"INCR a", false},
      {"SAVE|INCR a|CONFIG SET maxmemory 1gb", false},
      {"SET b 1|SAVE|DEL b", false},
      {"SAVE|PEXPIRE a 9000000", false},
      {"SAVE|SELECT 3|SET b 1", false},
      {"SELECT 3|SET b 1|SAVE|FLUSHDB", false},
      {R"x(SAVE|FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() end)")x",
       false},
  };
  for (const auto& [lines, is_replaced] : kCases) {
    SCOPED_TRACE(lines);
    Volume volume(Files{{"dump.rdb", Rdb()}});
    EXPECT_THAT(volume.AsRedis(false).Serve(lines), testing::Not(HasSubstr("ERR")));
    volume.settings.job_queues_hold = 7 * service::kSecond;  // The next start stores this flag.
    volume.settings.given.insert("job-queues-hold");
    const std::string before = volume.Serve();
    volume.Put("/redis/dump.rdb", RdbWith('7'));
    if (!is_replaced) {
      EXPECT_THAT(volume.Serve(), HasSubstr("`mv /redis/dump.rdb /redis/dump.rdb.unused`"));
      volume.Put(kRequest, "");
    }
    EXPECT_EQ(volume.Serve("GET a|INCR a"), R"("7", 8)");
    EXPECT_EQ(volume.Serve(), R"("8")");
    volume.settings.dir = "/redis/db/before-load";
    EXPECT_EQ(volume.Serve(), before);
  }
}

TEST(PredecessorTest, ALoadKeepsStoredOptionsAndIndexes) {
  Volume volume(Files{});
  EXPECT_EQ(volume.AsRedis(false).Serve("FT.CREATE i SCHEMA f TAG|FT.ALIASADD j i|HSET h f x|"
                                        "CONFIG SET maxmemory 1gb|SAVE"),
            "OK, OK, 1, OK, OK");
  const std::string earlier = volume.disk.Contents("/redis/dump.rdb");
  EXPECT_EQ(volume.Serve("FT.DROPINDEX i|FT.CREATE i SCHEMA g TAG|DEL h|SET a 5|SAVE"),
            "OK, OK, 1, OK, OK");
  // An earlier snapshot of the server itself is a restore too.
  for (const std::string& snapshot : {earlier, Rdb()}) {
    volume.Put("/redis/dump.rdb", snapshot);
    EXPECT_EQ(volume.Serve("EXISTS h|CONFIG GET maxmemory"),
              fmt::format(R"({}, ["maxmemory" "1073741824"])", snapshot == earlier ? 1 : 0));
    EXPECT_THAT(volume.Serve("FT.INFO i"), testing::ContainsRegex("identifier.? .?g"));
  }
}

TEST(PredecessorTest, AFailedLoadLeavesTheDatabase) {
  Volume volume(Files{{"dump.rdb", Rdb()}});
  EXPECT_EQ(volume.AsRedis(false).Serve("INCR a|SAVE"), "2, OK");
  volume.Put("/redis/dump.rdb", Rdb(16));
  EXPECT_THAT(volume.Serve(), testing::ContainsRegex("above 15.*to keep the database instead"));
  volume.Remove("/redis/dump.rdb");
  EXPECT_EQ(volume.Serve(), R"("2")");
}

TEST(PredecessorTest, AMissingOrIncompleteDatabaseIsOfferedItsSnapshot) {
  const std::function<void(Volume&)> kDamages[] = {
      [](Volume& volume) { volume.Remove("/redis/db"); },
      [](Volume& volume) { volume.Remove("/redis/db/CURRENT"); },
      [](Volume& volume) {
        volume.Remove("/redis/db/CURRENT");
        volume.Remove("/redis/appendonlydir/appendonly.aof.1.base.rdb");
      },
      [](Volume& volume) { volume.disk.SetContents("/redis/db/CURRENT", "torn"); },
      [](Volume& volume) { volume.Put("/redis/db/REDIS-POSITION", "999\n\n\n"); }};
  for (const bool appendonly : {false, true}) {
    for (const auto& damage : kDamages) {
      Volume volume(Files{});
      EXPECT_EQ(volume.AsRedis(appendonly).Serve("INCR a|SAVE|INCR a"), "1, OK, 2");
      damage(volume);
      EXPECT_THAT(volume.Serve(), HasSubstr(std::string("`touch ") + kRequest));
      volume.Put(kRequest, "");
      EXPECT_EQ(volume.Serve("INCR a"), "2");
      EXPECT_EQ(volume.Serve("INCR a"), "3") << "the request holds for one start";
    }
  }
}

TEST(PredecessorTest, AVolumeOfRelease050StartsWithItsDatabase) {
  for (const bool appendonly : {false, true}) {
    Volume volume(Files{});
    EXPECT_EQ(volume.Serve("SET a 5"), "OK");
    std::string marker = "# beachd has loaded Redis's data into /redis/db, and does not update\n";
    for (const auto& [name, bytes] : Files{{"dump.rdb", Rdb()}, {kAof, Aof("SET a 2")}}) {
      volume.Put("/redis/" + name, bytes);
      marker += fmt::format("{:08x} {} {}\n", crc32c::Extend(0, bytes + bytes), bytes.size(), name);
    }
    volume.Put(kMarker, marker);
    volume.AsRedis(appendonly);
    for (int start = 0; start < 2; ++start) EXPECT_EQ(volume.Serve(), R"("5")");
    EXPECT_EQ(volume.IsBlocked(), appendonly);
    volume.Put(appendonly ? "/redis/appendonly.aof" : "/redis/dump.rdb", RdbWith('7'));
    EXPECT_THAT(volume.Serve(), HasSubstr("neither loaded nor written"));
  }
}

TEST(PredecessorTest, TheAppendOnlyFilesAreBlockedWhileTheyMayLackWrites) {
  Volume volume(Files{{kAof, Aof("SET a 1")}});
  EXPECT_EQ(volume.AsRedis(true).Serve("INCR a|SAVE"), "2, OK");
  EXPECT_TRUE(volume.IsBlocked());
  volume.stops_gracefully = true;
  EXPECT_EQ(volume.Serve("INCR a"), "3");
  EXPECT_FALSE(volume.IsBlocked());
  EXPECT_FALSE(volume.disk.Has("/redis/appendonly.aof"));

  // A start of Redis adds an empty file, and its stop rewrites the snapshot.
  const std::string manifest = std::string("/redis/") + kManifest;
  volume.Put("/redis/appendonlydir/appendonly.aof.1.incr.aof", "");
  volume.Put(manifest,
             volume.disk.Contents(manifest) + "file appendonly.aof.1.incr.aof seq 1 type i\n");
  volume.Put("/redis/dump.rdb", RdbWith('3'));
  EXPECT_EQ(volume.Serve("BF.ADD filter x"), "1");
  EXPECT_FALSE(volume.disk.Has("/redis/db/before-load"));
  EXPECT_TRUE(volume.IsBlocked()) << "the filter cannot go back";

  // Redis checks the manifest even without appendonly.
  volume.settings.appendonly = service::kAppendOnlyNo;
  volume.Remove("/redis/dump.rdb");
  EXPECT_EQ(volume.Serve(), R"("3")");
  EXPECT_FALSE(volume.IsBlocked());
}

TEST(PredecessorTest, AServerThatIsNotStartedAsRedisLeavesItsFilesAlone) {
  const Files files = {{kManifest, "file x seq 1 type i\n"}, {"appendonlydir/x", Aof("SET a 1")}};
  Volume volume(files);
  volume.settings.appendonly = service::kAppendOnlyYes;
  volume.stops_gracefully = true;
  EXPECT_EQ(volume.Serve("INCR a"), "2");
  for (const auto& [name, bytes] : files) EXPECT_EQ(volume.disk.Contents("/redis/" + name), bytes);
  EXPECT_FALSE(volume.disk.Has("/redis/dump.rdb"));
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
  EXPECT_THAT(slower.Serve(), HasSubstr("another server has loaded them"));
  EXPECT_EQ(slower.disk.Contents(kMarker), "first");
}

TEST(PredecessorTest, AServerRefusesTheUsualFolderOnceAnotherOneHasTakenIt) {
  const std::string owner = "/redis/beachd-data/DBFILENAME";
  Volume volume(Files{{"dump.rdb", Rdb()}});
  volume.settings.dir = "/redis/beachd-data";
  EXPECT_EQ(volume.Serve(), R"("1")");
  volume.settings.dbfilename = "wiki.rdb";
  EXPECT_THAT(volume.Serve(), HasSubstr("belongs to a server with another dbfilename"));

  volume.settings.dbfilename = "dump.rdb";
  volume.Put(owner, "D" + volume.disk.Contents(owner).substr(1));
  EXPECT_THAT(volume.Serve(), HasSubstr("DBFILENAME is damaged"));
  volume.Remove(owner);
  EXPECT_EQ(volume.Serve(), R"("1")");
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

// Calls `check` with the disks that a power cut after each event since `first` can leave.
// Returns the first text that it reports.
std::string CheckEachCrash(
    Volume& volume, std::uint64_t first, std::uint64_t seed,
    const std::function<std::string(const DiskImage&, std::uint64_t)>& check) {
  const std::uint64_t last = volume.disk.Mark();
  const DiskJournal journal = volume.disk.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t event = first; event <= last; ++event) {
    history.AdvanceTo(event);
    for (const CutPolicy policy : {CutPolicy{}, CutPolicy{DataFate::kSectors, NameFate::kSubset}}) {
      const std::string fault = check(history.Cut(policy, seed + event), event);
      if (!fault.empty()) return fmt::format("event {}, {}: {}", event, policy.ToString(), fault);
    }
  }
  return "";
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
  return CheckEachCrash(volume, first, seed, [&](const DiskImage& image, std::uint64_t event) {
    Volume after(image);
    if (event >= volume.started_at && !after.disk.Has(kMarker))
      return std::string("it served without a marker");
    const std::string reply = after.Serve();
    const bool has_marker = after.disk.Has(kMarker) && after.disk.Contents(kMarker) == marker;
    return reply == R"("2")" && has_marker ? "" : reply;
  });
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

// Returns the value of "a" in the files that Redis would read, or nullopt if it would refuse them.
std::optional<std::string> ValueInRedis(const DiskImage& image, bool appendonly) {
  Volume volume(image);
  if (volume.IsBlocked()) return std::nullopt;
  volume.Remove("/redis/db");
  volume.Remove(kMarker);
  return volume.AsRedis(appendonly).Serve("INCRBY a 0");
}

// Crashes a server that starts, writes, saves twice and stops.
std::string FaultAroundSaves(bool appendonly, std::uint64_t seed, const std::string& skipped = "") {
  Volume volume(Files{{appendonly ? kAof : "dump.rdb", Rdb()}});
  volume.Remove("/redis/appendonlydir");
  EXPECT_EQ(volume.Serve(), R"("1")");
  volume.answered_at.clear();
  volume.AsRedis(appendonly).stops_gracefully = true;
  const std::uint64_t first = volume.disk.Mark();
  EXPECT_TRUE(skipped.empty() || ArmFailpoints(skipped + "=skip").ok());
  EXPECT_EQ(volume.Serve("INCR a|SAVE|INCR a|SAVE"), "2, OK, 3, OK");
  DisarmFailpoints();
  EXPECT_FALSE(volume.IsBlocked());
  const std::vector<std::uint64_t>& at = volume.answered_at;
  return CheckEachCrash(volume, first, seed, [&](const DiskImage& image, std::uint64_t event) {
    const char written = static_cast<char>('1' + (event >= at[0]) + (event >= at[2]));
    const char saved = static_cast<char>('1' + (event >= at[1]) + (event >= at[3]));
    const auto reaches = [](const std::string& value, char least) {
      return value.size() == 1 && value[0] >= least;
    };
    const std::string served = Volume(image).AsRedis(appendonly).Serve("INCRBY a 0");
    if (!reaches(served, written)) return "the server has " + served;
    if (const auto value = ValueInRedis(image, appendonly))
      return reaches(*value, appendonly ? written : saved) ? "" : "Redis has " + *value;
    Volume copy(image);
    copy.Put(kRequest, "");
    const std::string restored = copy.AsRedis(appendonly).Serve("INCRBY a 0");
    return reaches(restored, saved) ? "" : "the base has " + restored;
  });
}

// Crashes a start that replaces the database. The new file is then either kept or taken away.
std::string FaultAroundReplacement(std::uint64_t seed, const std::string& skipped = "") {
  Volume volume(Files{});
  EXPECT_EQ(volume.AsRedis(false).Serve("SET a 5|CONFIG SET maxmemory 1gb|SAVE"), "OK, OK, OK");
  volume.Put("/redis/dump.rdb", RdbWith('7'));
  const std::uint64_t first = volume.disk.Mark();
  EXPECT_TRUE(skipped.empty() || ArmFailpoints(skipped + "=skip").ok());
  EXPECT_EQ(volume.Serve(), R"("7")");
  DisarmFailpoints();
  return CheckEachCrash(volume, first, seed, [&](const DiskImage& image, std::uint64_t event) {
    Volume after(image);
    if ((event + seed) % 2 == 0) {
      after.Remove("/redis/dump.rdb");
      const std::string reply = after.AsRedis(false).Serve();
      if (reply != R"("7")") return reply == R"("5")" ? "" : "without the file: " + reply;
    }
    const std::string reply = after.AsRedis(false).Serve("GET a|CONFIG GET maxmemory");
    if (reply != R"("7", ["maxmemory" "1073741824"])") return reply;
    after.settings.dir = "/redis/db/before-load";
    const std::string earlier = after.Serve();
    return earlier == R"("5")" ? "" : "the earlier database: " + earlier;
  });
}

TEST(PredecessorTest, AfterAnyPowerCutBothServersHaveTheNewestDataOrRefuse) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    for (const bool appendonly : {false, true})
      EXPECT_EQ(FaultAroundSaves(appendonly, *seed), "") << "seed " << *seed;
  }
}

TEST(PredecessorTest, AReplacementThatInheritsUsersKeepsOlderReleasesOut) {
  for (const bool has_users : {false, true}) {
    Volume volume(Files{{"dump.rdb", Rdb()}});
    volume.AsRedis(false).Serve(has_users ? "ACL SETUSER u" : "PING");
    volume.Put("/redis/dump.rdb", RdbWith('7'));
    EXPECT_EQ(volume.Serve("GET a|ACL USERS"),
              has_users ? R"("7", ["default" "u"])" : R"("7", ["default"])");
    const std::string current = volume.disk.Contents("/redis/db/CURRENT");
    const std::string manifest = current.substr(current.find("MANIFEST-"), 15);
    constexpr std::size_t kFeaturesAt = 12;
    EXPECT_EQ((volume.disk.Contents("/redis/db/" + manifest).at(kFeaturesAt) & 0x20) != 0,
              has_users);
  }
}

TEST(PredecessorTest, AfterAnyPowerCutAReplacementIsCompleteOrUndone) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();)
    EXPECT_EQ(FaultAroundReplacement(*seed), "") << "seed " << *seed;
}

TEST(PredecessorTest, ThePowerCutsFindAMissingSyncOfASaveOrAReplacement) {
  EXPECT_NE(FaultAroundSaves(false, 1, "redis_snapshot_sync"), "");
  EXPECT_NE(FaultAroundSaves(false, 1, "redis_directory_sync"), "");
  EXPECT_NE(FaultAroundSaves(true, 1, "append_only_folder_sync"), "");
  EXPECT_NE(FaultAroundReplacement(1, "earlier_database_sync"), "");
  bool is_found = false;
  for (std::uint64_t seed = 1; seed <= 20 && !is_found; ++seed)
    is_found = !FaultAroundSaves(true, 1000 * seed, "append_only_base_sync").empty();
  EXPECT_TRUE(is_found);
}

TEST(PredecessorTest, AFullDiskAtAnyChangeOfAReplacementLosesNothing) {
  for (std::uint64_t skip = 0;; ++skip) {
    Volume volume(Files{{"dump.rdb", Rdb()}});
    ASSERT_EQ(volume.AsRedis(false).Serve("CONFIG SET maxmemory 1gb"), "OK");
    volume.Put("/redis/dump.rdb", RdbWith('7'));
    volume.fs.Inject({.ops = {FileOp::kWrite, FileOp::kAllocate, FileOp::kLink, FileOp::kRename},
                      .skip = skip,
                      .code = Code::kNoSpace});
    volume.Serve();
    if (volume.fs.FaultCount() == 0) break;
    volume.fs.Heal();
    ASSERT_EQ(volume.Serve("GET a|CONFIG GET maxmemory"), R"("7", ["maxmemory" "1073741824"])")
        << skip;
  }
}

}  // namespace
}  // namespace beachdb::server_test::predecessor_test
