// Tests how beachd reads redis.conf, the flags of Redis and the defaults of an image. No test opens
// a socket.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "daemon/access/load_access.h"
#include "predecessor/folder_owner.h"
#include "service/auth/access_directives.h"
#include "service/directives/directive_values.h"
#include "tests/server/simulated/config_fixture.h"

namespace beachdb::server_test::config_test {
namespace {

using service::DirectiveSpec;
using testing::HasSubstr;
using testing::Not;

class RedisConfTest : public ConfigTest {
 protected:
  std::string FromFile(const std::string& text, const char* option) const {
    return Loaded({Write("redis.conf", text)}, option);
  }
  void MakeDatabase(const std::string& folder) const {
    std::filesystem::create_directories(directory_ + "/" + folder);
    Write(folder + "/CURRENT", "");
    Write(folder + "/IDENTITY", "beachdb-identity 1");
  }
};

TEST_F(RedisConfTest, EveryRowIsFoundAndAcceptsTheValueThatItShows) {
  for (const DirectiveSpec& spec : service::AllDirectives()) {
    SCOPED_TRACE(spec.name);
    EXPECT_EQ(service::FindDirective(spec.name), &spec);
    EXPECT_TRUE(spec.alias.empty() || service::FindDirective(spec.alias) == &spec);
    const bool has_effect = spec.option != nullptr || service::IsAccessDirective(spec.name) ||
                            spec.name == "include" || spec.name == "save";
    EXPECT_EQ(has_effect, spec.treatment == DirectiveSpec::Class::kHonoured);
    EXPECT_TRUE(!service::FindSetting(spec.name).ok() ||
                (spec.option != nullptr && spec.name == spec.option))
        << "a directive must not hide an option";
    service::Settings settings;
    const std::optional<std::string> value = DirectiveValue(settings, spec);
    if (!value) continue;
    EXPECT_TRUE(ApplyDirective(settings, spec, std::vector{*value}).ok());
    EXPECT_EQ(DirectiveValue(settings, spec), value);
    EXPECT_THAT(settings.warnings, testing::IsEmpty());
  }
}

TEST_F(RedisConfTest, SavePointsAddUpAndDefaultToThoseOfRedis) {
  const auto points = [](const Words& words) { return Load(words)->save_points.ToString(); };
  EXPECT_EQ(points({}), "");
  EXPECT_EQ(points({Write("redis.conf", "")}), "3600 1 300 100 60 10000");
  const std::string file = Write("redis.conf", "save 900 1\nsave 300 10");
  EXPECT_EQ(points({file, "--save", "60", "5"}), "900 1 300 10 60 5");
  EXPECT_EQ(points({file, "--save", ""}), "");
}

TEST_F(RedisConfTest, ValuesHaveTheMeaningThatRedisGivesThem) {
  const struct {
    const char* text;
    const char* option;
    const char* outcome;
  } rows[] = {
      {"maxmemory 1k", "maxmemory", "=1000"},
      {"MaxMemory\t1KB ", "maxmemory", "=1024"},
      {"maxmemory ''", "maxmemory", "=0"},
      {"client-query-buffer-limit 2m", "max-request-size", "=2000000"},
      {"memory 8m", "memory", "=8mb"},
      {"proto-max-bulk-len 1gb", "max-value-size", "=512mb"},
      {"proto-max-bulk-len 256mb", "max-request-size", "=257mb"},
      {"timeout 1\ntimeout 120", "idle-timeout", "=2m"},
      {"timeout 9223372036854775807", "idle-timeout", "=1000h"},
      {"slowlog-log-slower-than -1", "slow-request", "=1000h"},
      {"commandlog-execution-slower-than 2000", "slow-request", "=2ms"},
      {"lua-time-limit 1", "script-time", "=5s"},
      {"loglevel VERBOSE", "log-level", "=info"},
      {"loglevel nothing", "log-level", "=error"},
      {"log-format legacy", "log-format", "=text"},
      {"port 0\nunixsocket s", "port", "=off"},
      {"bind 127.0.0.1 -::1", "bind", "=127.0.0.1 -::1"},
      {"replicaof NO ONE\ncluster-enabled no\ndatabases 1\nsearch-timeout 5", "http-port", "=off"},
      {"tls-protocols 'TLSv1 TLSv1.2 TLSv1.1'", "port", "=6379"},
      {"http-port 7", "http-port", "=7"},
      {R"(dbfilename "a \"b\"\x41\t#")", "dbfilename", "=a \"b\"A\t#"},
      {R"(dbfilename 'a\'\n')", "dbfilename", R"(=a'\n)"},
      {"\xef\xbb\xbf# it's a comment\r\n \r\n  maxclients 7\r\n", "max-connections", "=7"},
      {"# comment\rmaxclients 7\r", "max-connections", "=7"}};
  for (const auto& row : rows) EXPECT_EQ(FromFile(row.text, row.option), row.outcome) << row.text;
}

TEST_F(RedisConfTest, AnErrorNamesTheLineAndTheRemedyButNoPassword) {
  for (const auto& [line, reason] : {std::pair{"maxclient 5", "no such directive: maxclient"},
                                     {"requirepass \"whelk", "unbalanced quotes"},
                                     {"requirepass whelk whelk", "in quotes"},
                                     {"requirepass=whelk", "no '='"},
                                     {"requirepass:whelk x", "expected the name"},
                                     {"whelk", "expected the name"},
                                     {"requirpass whelk", "no such directive"},
                                     {"masterauth whelk whelk", "in quotes"},
                                     {"bind ::1 # whelk", "a comment"},
                                     {"timeout", "missing"},
                                     {"timeout 5m", "seconds"},
                                     {"hz often", "number"},
                                     {"maxmemory 1.5gb", "expected"},
                                     {"databases 17", "key prefixes"},
                                     {"maxmemory-databases 1 2", "with commas"},
                                     {"job-queues celery sidekiq", "with commas"},
                                     {"user u on >whelk ~* +select|0", "first argument"},
                                     {"user u on >whelk (~a +get)", "no selectors"},
                                     {"slaveof whelk 1", "beach follow"},
                                     {"cluster-enabled yes", "redis-cluster-mode"},
                                     {"loadmodule a.so whelk", "cannot load modules"},
                                     {"sentinel auth-pass a whelk", "sentinel-port"},
                                     {"include absent.conf", "absent.conf"}}) {
    EXPECT_THAT(
        FromFile(std::string("# first\r\n\n") + line, "dir"),
        testing::AllOf(HasSubstr("redis.conf:3: "), HasSubstr(reason), Not(HasSubstr("whelk"))));
  }
  EXPECT_THAT(FromFile(std::string("p\0o\0", 4), "dir"), HasSubstr("save it as UTF-8"));
}

TEST_F(RedisConfTest, APathAsTheNameOfARedisFileIsRefused) {
  for (const char* flag : {"--dbfilename", "--appendfilename", "--appenddirname"})
    EXPECT_THAT(Loaded({flag, "backup/x"}, "dir"), HasSubstr("a name without '/'")) << flag;
}

TEST_F(RedisConfTest, IgnoringMoreThanTuningCausesAWarning) {
  for (const char* flag : {"--syslog-enabled yes", "--locale-collate de_DE.UTF-8"})
    EXPECT_THAT(Load({flag})->warnings, testing::Contains(HasSubstr("is ignored"))) << flag;
}

TEST_F(RedisConfTest, FlagsTakeTheirValuesAsInRedis) {
  const auto password = [](const Words& words) -> std::string {
    const Result<service::Settings> settings = Load(words);
    return settings.ok() ? "=" + settings->access.Get("requirepass") : "refused";
  };
  const std::pair<Words, const char*> rows[] = {
      {{"--save", "60", "1", "--save", "300 5", "--requirepass", "a b"}, "=a b"},
      {{"--save 60 1", "--requirepass 'a b'"}, "=a b"},
      {{"--save", "--requirepass", "\"a\"", "--save", "", "--save"}, "=\"a\""},
      {{"--requirepass a=b"}, "=a=b"},
      {{"--requirepass=a b"}, "=a b"},
      {{"--requirepass", "--a"}, "=--a"},
      {{"--requirepass", "-v"}, "=-v"},
      {{"--requirepass", "a", "--REQUIREPASS", ""}, "="},
      {{"--requirepass"}, "refused"},
      {{"--requirepass "}, "refused"},
      {{"--requirepass", "--appendonly", "yes"}, "refused"},
      {{"--sentinel"}, "refused"}};
  for (const auto& [words, outcome] : rows)
    EXPECT_EQ(password(words), outcome) << testing::PrintToString(words);
  EXPECT_EQ(server::ParseInvocation(Words{"-v"})->action, server::Invocation::Action::kVersion);
}

TEST_F(RedisConfTest, AValueFromAnUnsetVariableGetsAdvice) {
  for (const char* flag : {"--requirepass", "--masterauth", "--maxmemory"})
    EXPECT_THAT(Loaded({flag, "--appendonly", "yes"}, "dir"), HasSubstr("unset variable")) << flag;
  EXPECT_THAT(Loaded({"--requirepass", "--whelk", "yes"}, "dir"), HasSubstr("in quotes"));
}

TEST_F(RedisConfTest, OnlyAClusterAcceptsARequiredReplica) {
  EXPECT_THAT(FromFile("min-slaves-to-write 1", "cluster"), HasSubstr("a second copy"));
  EXPECT_EQ(FromFile("min-replicas-to-write 1\nmin-replicas-to-write 0", "cluster"), "=off");
  EXPECT_EQ(FromFile("min-replicas-to-write 1\nmin-replicas-max-lag 0", "cluster"), "=off");
  EXPECT_EQ(Loaded({"--min-replicas-to-write", "1", "--cluster", "init"}, "cluster"), "=init");
}

TEST_F(RedisConfTest, TheDirectivesOfRedis810AreKnown) {
  EXPECT_EQ(FromFile("backupdirname \"backupdir\"\nbackup-sealed-ttl 0\npreload-file \"\"\n"
                     "hash-min-template-entries 0\nhash-rdb-load-max-template-entries 0",
                     "cluster"),
            "=off");
  EXPECT_THAT(FromFile("preload-file rdb:/a.rdb", "cluster"), HasSubstr("Copy the backup"));
}

TEST_F(RedisConfTest, NoDirectiveSwallowsOrQuotesAPasswordFlag) {
  for (const DirectiveSpec& spec : service::AllDirectives()) {
    if ((spec.flags & DirectiveSpec::kSecret) != 0) continue;
    const std::string flag = fmt::format("--{}", spec.name),
                      whole = flag + " 1 --requirepass whelk";
    for (Words words : {Words{whole}, {flag, "1 --requirepass whelk"}}) {
      words.insert(words.begin(), "redis-server");
      const Result<service::Settings> settings = Load(words);
      ASSERT_FALSE(settings.ok()) << flag;
      EXPECT_THAT(settings.error().message(), Not(HasSubstr("whelk")));
    }
  }
}

TEST_F(RedisConfTest, AFlagWithAWrongSeparatorIsNotQuoted) {
  for (const char* flag :
       {"--requirepass:whelk", "--requirepass,whelk", "--requirepass\u00a0whelk"})
    EXPECT_EQ(Loaded({flag}, "dir"), "--requirepass: expected a plain space or '=' after the name");
}

TEST_F(RedisConfTest, OnlyTheNameOfRedisChangesTheMeaningOfOurFlags) {
  const std::string file = Write("redis.conf", "unixsocket s");
  EXPECT_EQ(Loaded({file, "--port", "0"}, "port"), "=0");
  EXPECT_EQ(Loaded({file, "--dir", directory_}, "dir"), "=" + directory_);
  EXPECT_EQ(Loaded({file, "--dir", directory_}, "unix-socket"), "=s");
  EXPECT_EQ(Loaded({"--save", ""}, "http-port"), "=8379");
  for (const char* name : {"redis-server", "/usr/bin/valkey-server"}) {
    EXPECT_EQ(Loaded({name, file, "--port", "0"}, "port"), "=off");
    EXPECT_EQ(Loaded({name, "--dir", directory_}, "dir"), "=" + directory_ + "/beachd-data");
    EXPECT_EQ(Loaded({name}, "http-port"), "=off");
  }
  EXPECT_EQ(Load({file})->config_file, file);
}

TEST_F(RedisConfTest, IncludesApplyInOrderAndEnd) {
  std::filesystem::create_directory(directory_ + "/[a]");
  const std::string start = "dir '" + directory_ + "/[a]'\n";
  Write("[a]/2.part", "port 2");
  Write("[a]/1.part", "port 1");
  EXPECT_EQ(FromFile(start + "port 9\ninclude *.part\ninclude absent/*", "port"), "=2");
  EXPECT_EQ(FromFile(start + "include *.part\ninclude 1.part", "port"), "=1");
  EXPECT_EQ(FromFile(start + "include *.part\nport 9", "port"), "=9");
  Write("[a]/3.part", "\ninclude ../redis.conf");
  EXPECT_THAT(FromFile(start + "include *.part", "port"),
              testing::ContainsRegex("redis.conf:2: .*3.part:2: .*includes itself"));
  for (int i = 0; i < 30; ++i)
    Write(fmt::format("[a]/{}", i), fmt::format("include {0}\ninclude {0}", i + 1));
  Write("[a]/30", "");
  EXPECT_THAT(FromFile(start + "include 0", "port"), HasSubstr("too large"));
  EXPECT_THAT(Loaded({directory_}, "port"), HasSubstr("cannot read"));
}

TEST_F(RedisConfTest, TheDirectiveDirHoldsRelativePathsAndAnExistingDatabase) {
  const std::string text = "logfile a.log\ndir '" + directory_ + "'";
  EXPECT_EQ(FromFile(text, "log-file"), "=" + directory_ + "/a.log");
  EXPECT_EQ(FromFile(text + "\nlogfile ''", "log-file"), "=");
  EXPECT_EQ(FromFile(text, "redis-dir"), "=" + directory_);
  EXPECT_THAT(FromFile(text + "\ndir absent", "dir"), HasSubstr("/absent is not an accessible"));
  MakeDatabase(".");
  EXPECT_EQ(FromFile(text, "dir"), "=" + directory_);
  MakeDatabase("other/beachd-data");
  EXPECT_THAT(Loaded({"--dir", directory_ + "/other"}, "dir"), HasSubstr("beachd-data has one"));
  EXPECT_EQ(Loaded({"--dir", directory_ + "/other/new"}, "dir"), "=" + directory_ + "/other/new");
}

TEST_F(RedisConfTest, NoStartCreatesADatabaseBesideTheOneInItsDirectory) {
  const std::string volume = directory_ + "/volume", own = directory_ + "/own";
  const std::string conf = Write("redis.conf", "dir '" + volume + "'"), inner = volume + "/db";
  MakeDatabase("own");
  const std::pair<std::string, Words> starts[] = {
      {"", {conf}}, {"", {"--dir", volume}}, {"", {conf, "--dir", own}},
      {inner, {}},  {inner, {conf}},         {inner, {"--dir", own}}};
  for (const auto& [image_dir, words] : starts) {
    SCOPED_TRACE(image_dir + testing::PrintToString(words));
    const Variable image("BEACHD_DEFAULT_DIR", image_dir);
    for (const std::string place : {"", "/db", "/beachd-data"}) {
      std::filesystem::remove_all(volume);
      MakeDatabase("volume" + place);
      Write("volume/dump.rdb", "");
      const Result<service::Settings> loaded = Load(words);
      if (!loaded.ok()) {
        EXPECT_NE(words.empty() ? "" : words.back(), own) << place;
        EXPECT_THAT(loaded.error().message(),
                    HasSubstr(fmt::format("BEACHD_DIR={}{};", volume, place)));
        continue;
      }
      const service::Settings& settings = *loaded;
      EXPECT_THAT(settings.dir, testing::AnyOf(volume + place, own)) << "it would be empty";
      const std::string said = testing::PrintToString(settings.warnings);
      EXPECT_EQ(said.find(volume + place + " has one") == std::string::npos,
                settings.dir == volume + place)
          << place;
      EXPECT_EQ(said.find("dump.rdb") == std::string::npos,
                settings.dir == volume || settings.redis_dir == volume)
          << place;
    }
  }
  EXPECT_THAT(Load({"--dir", inner})->warnings,
              testing::Contains(HasSubstr("--redis-dir " + volume)));
  Write("volume/beachd-loaded.txt", "");
  EXPECT_THAT(Load({"--dir", inner})->warnings,
              testing::Contains(HasSubstr("loaded.txt names one")));
}

TEST_F(RedisConfTest, TheCheckReportsTheChoiceAmongTheFilesOfRedis) {
  const std::string conf = Write("redis.conf", "dir '" + directory_ + "'");
  Write("dump.rdb", "");
  Write("appendonly.aof", "");
  EXPECT_THAT(Loaded({"--dir", directory_, "--check-config"}, "port"),
              HasSubstr("may be outdated"));
  EXPECT_THAT(Load({conf, "--check-config"}).value().warnings,
              testing::Contains(HasSubstr("leaves out " + directory_ + "/appendonly.aof")));
  MakeDatabase("beachd-data");
  EXPECT_EQ(Loaded({conf, "--check-config"}, "port"), "=6379");
}

TEST_F(RedisConfTest, EachSourceOverridesThoseBeforeIt) {
  const std::string toml = Write("a.toml", "port = 2"), conf = Write("redis.conf", "port 3");
  const Variable image("BEACHD_DEFAULT_PORT", "1"), mode("BEACHD_DEFAULT_PROTECTED_MODE", "no");
  EXPECT_EQ(Loaded({}, "port"), "=1");
  EXPECT_EQ(Load({conf})->access.protected_mode, false);
  EXPECT_EQ(Load({"--protected-mode", "yes"})->access.protected_mode, true);
  EXPECT_THAT(server::ConfigWarnings(*Load({})), Not(testing::Contains(HasSubstr("_DEFAULT_"))));
  EXPECT_EQ(Loaded({"--config", toml}, "port"), "=2");
  EXPECT_EQ(Loaded({conf, "--config", toml}, "port"), "=3");
  const Variable variable("BEACHD_PORT", "4");
  EXPECT_EQ(Loaded({conf}, "port"), "=4");
  EXPECT_EQ(Loaded({conf, "--port", "5"}, "port"), "=5");
}

TEST_F(RedisConfTest, TheDefaultImageDemandsAPasswordWithACommandOfRedis) {
  const Variable dir("BEACHD_DEFAULT_DIR", directory_ + "/db");
  const Variable bind("BEACHD_DEFAULT_BIND", "0.0.0.0");
  const std::string conf = Write("redis.conf", "appendonly yes");
  for (const Words& words : {Words{"redis-server"}, Words{conf}}) {
    const Result<server::Access> access = server::LoadAccess(Load(words).value());
    ASSERT_FALSE(access.ok());
    EXPECT_THAT(access.error().message(), HasSubstr("without authentication"));
  }
  EXPECT_TRUE(server::LoadAccess(Load({"redis-server", "--requirepass", "whelk"}).value()).ok());
}

TEST_F(RedisConfTest, AnImageUsesTheFolderDbOnlyIfItHoldsItsDatabase) {
  const Variable image("BEACHD_DEFAULT_DIR", directory_ + "/beachd-data");
  const auto folders = [&] {
    return std::vector{Loaded({}, "dir"), Loaded({"redis-server", "--dir", directory_}, "dir")};
  };
  MakeDatabase("db");
  EXPECT_THAT(folders(), testing::Each("=" + directory_ + "/db"));
  Write("db/IDENTITY", "the UUID of a RocksDB");
  EXPECT_THAT(folders(), testing::Each("=" + directory_ + "/beachd-data"));
}

TEST_F(RedisConfTest, EachDbfilenameHasItsOwnFolder) {
  const std::string usual = "=" + directory_ + "/beachd-data";
  const auto folder = [&](const std::string& name) {
    return Loaded({"redis-server", "--dir", directory_, "--dbfilename", name}, "dir");
  };
  EXPECT_EQ(folder("dump.rdb"), usual);
  EXPECT_EQ(folder("shop.rdb"), usual);
  Write("dump.rdb", "the snapshot of a server that may start at the same time");
  EXPECT_EQ(folder("shop.rdb"), usual + "-shop.rdb");

  // Release 0.5.0 has loaded shop.rdb. Its folder is expected even while it is not mounted.
  Write("beachd-loaded.txt", "# beachd has loaded\n0123abcd 20 shop.rdb\n");
  EXPECT_EQ(folder("shop.rdb"), usual);
  MakeDatabase("beachd-data");
  EXPECT_EQ(folder("shop.rdb"), usual);
  EXPECT_THAT(folder("wiki.rdb"), HasSubstr("beachd-data has one"));
  Write("beachd-data/DBFILENAME", predecessor::OwnerLine("shop.rdb"));
  EXPECT_EQ(folder("shop.rdb"), usual);
  EXPECT_EQ(folder("wiki.rdb"), usual + "-wiki.rdb");
  EXPECT_EQ(folder("dump.rdb"), usual + "-dump.rdb");
}

TEST_F(RedisConfTest, AFileCannotSilentlyLeaveTheDatabaseOfAnImage) {
  const std::string usual = directory_ + "/db", toml = Write("a.toml", "dir = 'elsewhere'");
  const Variable image("BEACHD_DEFAULT_DIR", directory_ + "/beachd-data");
  EXPECT_EQ(Loaded({}, "redis-dir"), "=" + directory_);
  EXPECT_EQ(Loaded({"--config", toml}, "dir"), "=elsewhere");
  MakeDatabase("db");
  EXPECT_THAT(Loaded({"--config", toml}, "dir"), HasSubstr(usual + " holds a database"));
  EXPECT_EQ(Loaded({"--config", Write("b.toml", "dir = '" + usual + "/'")}, "dir"),
            "=" + usual + "/");
  const Variable confirmed("BEACHD_DIR", "elsewhere");
  EXPECT_EQ(Loaded({"--config", toml}, "dir"), "=elsewhere");
}

}  // namespace
}  // namespace beachdb::server_test::config_test
