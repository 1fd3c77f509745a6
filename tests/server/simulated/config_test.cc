// Tests how beachd reads its options and users from flags, variables and files.
#include "daemon/config.h"

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "daemon/access/load_access.h"
#include "service/flag_rules.h"
#include "tests/server/simulated/config_fixture.h"

namespace beachdb::server_test::config_test {
namespace {

using service::Setting;
using service::Settings;
using testing::HasSubstr;

TEST_F(ConfigTest, EveryNumericOptionAcceptsItsBoundsAndChangesOnlyItself) {
  for (const Setting& option : service::AllSettings()) {
    if (option.type == Setting::Type::kText || option.type == Setting::Type::kChoice ||
        option.type == Setting::Type::kEvents)
      continue;
    SCOPED_TRACE(option.name);
    const bool is_time = option.type == Setting::Type::kDuration;
    const std::uint64_t unit = is_time ? 1000 : 1;
    const std::uint64_t max = option.type == Setting::Type::kPort ? 65535 : option.max;
    const auto text = [&](std::uint64_t n) {
      return std::to_string(n / unit) + (is_time ? "us" : "");
    };
    for (const std::uint64_t value : {option.min, option.min + unit, max - unit, max}) {
      Settings settings, copy;
      ASSERT_TRUE(option.Set(settings, text(value)).ok()) << value;
      EXPECT_FALSE(option.Set(settings, text(max + unit)).ok());
      EXPECT_FALSE(option.Set(settings, text(option.min - unit)).ok());
      for (const Setting& other : service::AllSettings())
        EXPECT_TRUE(&other == &option || other.Get(settings) == other.Get(copy)) << other.name;
      ASSERT_TRUE(option.Set(copy, option.Get(settings)).ok());
      EXPECT_EQ(copy.*option.number, value) << "Set accepts what Get returns";
    }
  }
}

TEST_F(ConfigTest, EachUnitHasItsFactorAndMalformedValuesAreRejected) {
  const struct {
    const char* option;
    const char* value;
    Words spellings;
  } rows[] = {
      {"write-buffer", "=64kb", {"65536", "65536b", "64k", "64KB", "64ki", "64 KiB"}},
      {"memory", "=5mb", {"5120kb", "5m", "5mb", "5Mi", "5mib"}},
      {"memory", "=3gb", {"3072mb", "3g", "3gb", "3Gi", "3gib"}},
      {"memory", "=2tb", {"2048gb", "2tb", "2Ti", "2tib"}},
      {"idle-timeout", "=2h", {"2H", "120m", "7200 s", "7200000ms", "7200000000us"}},
      {"idle-timeout", "=0", {"0", "0s"}},
      {"http-port", "=off", {"off", "OFF"}},
      {"direct-reads", "=yes", {"yes", "TRUE", "1"}},
      {"direct-reads", "=no", {"no", "false", "0"}},
      {"log-level", "=warning", {"Warning"}},
      // The last size would wrap around to 1 TiB if the multiplication overflowed.
      {"memory", "expected", {"", "gb", "-1gb", "+1gb", "1.5gb", "1  gb", "1gbs", "16777217tb"}},
      {"idle-timeout", "expected", {"5", "5w", "1m30s", "18446744073709551616us"}},
      {"port", "expected", {"65536", "1k", "no"}},
      {"reactors", "expected", {"off", "1b"}},
      {"log-level", "expected", {"1", "true", "warn", "debug|info"}}};
  for (const auto& row : rows) {
    for (const std::string_view spelling : row.spellings) {
      const std::string flag = std::string("--") + row.option + "=" + std::string(spelling);
      EXPECT_THAT(Loaded({flag}, row.option), HasSubstr(row.value)) << flag;
    }
  }
}

TEST_F(ConfigTest, FlagsHaveEveryDocumentedForm) {
  const struct {
    Words words;
    const char* option;
    const char* outcome;
  } rows[] = {{{"--dir", "a", "--dir=b=c"}, "dir", "=b=c"},
              {{"--MAX_connections", "7"}, "max-connections", "=7"},
              {{"--direct-reads"}, "direct-reads", "=yes"},
              {{"--direct-reads", "--dir", "a"}, "direct-reads", "=yes"},
              {{"--direct-reads", "no"}, "direct-reads", "=no"},
              {{"--dir"}, "dir", "--dir needs a value"},
              {{"--dir", "--direct-reads"}, "dir", "--dir needs a value"},
              {{"--log-format"}, "dir", "--log-format needs a value"},
              {{"--config"}, "dir", "--config needs a value"},
              {{"beachd.toml"}, "dir", "expected an option"},
              {{"--dir="}, "dir", "must not be empty"},
              {{"--bind", " , "}, "dir", "must not be empty"},
              {{"--port=off"}, "port", "no client could connect"},
              {{"--port=off", "--http-port=off", "--unix-socket=s"}, "port", "=off"},
              {{"--port=0", "--http-port=0"}, "port", "=0"},
              {{"--port=8379"}, "port", "are the same"}};
  for (const auto& row : rows) EXPECT_THAT(Loaded(row.words, row.option), HasSubstr(row.outcome));
}

TEST_F(ConfigTest, AFileAcceptsEachTomlTypeOrNamesTheLine) {
  const struct {
    std::string text;
    const char* option;
    const char* outcome;
  } rows[] = {{"direct-reads = true", "direct-reads", "=yes"},
              {"direct-reads = false", "direct-reads", "=no"},
              {"memory = 8388608", "memory", "=8mb"},
              {"bind = ['a', 'b']", "bind", "=a,b"},
              {"bind = []", "bind", "must not be empty"},
              {"\nbind = ['a', 1]", "bind", "c.toml:2: expected a value in quotes"},
              {"\nmemory = 1.5", "dir", "c.toml:2: expected a value in quotes"},
              {"\nreactors = -1", "dir", "c.toml:2: reactors: expected"},
              {"\n[server]\nport = 1", "dir", "c.toml:2: options must be at the top level"},
              {"\n\nport 1", "dir", "c.toml:3: "},
              {std::string("p\0o\0", 4), "dir", "save it as UTF-8"}};
  for (const auto& row : rows)
    EXPECT_THAT(Loaded({"--config", Write("c.toml", row.text)}, row.option),
                HasSubstr(row.outcome));
  EXPECT_THAT(Loaded({"--config", directory_ + "/absent.toml"}, "dir"), HasSubstr("absent.toml"));
}

TEST_F(ConfigTest, OnlyAVariableWithAValueOverridesTheFile) {
  const Variable file("BEACHD_CONFIG", Write("a.toml", "port = 1"));
  EXPECT_EQ(Loaded({"--config", Write("b.toml", "port = 2")}, "port"), "=2");
  for (const auto& [value, outcome] : {std::pair{"3", "=3"},
                                       {"", "=1"},
                                       {"tcp://service:6379", "=1"},
                                       {"x", "BEACHD_PORT: port: expected"}}) {
    const Variable port("BEACHD_PORT", value);
    EXPECT_THAT(Loaded({}, "port"), testing::StartsWith(outcome));
  }
}

TEST_F(ConfigTest, EverySourceOverridesTheDefaultsOfAContainer) {
  const std::string file = Write("c.toml", "memory = '256mb'");
  const Variable variable("BEACHD_CLIENT_MEMORY", "1gb");
  const server::ContainerLimits limits = {.memory_bytes = 256u << 20, .processors = 1};
  const Words words = {"--config", file, "--read-threads=8"};
  const Result<Settings> settings = server::LoadSettings(*server::ParseInvocation(words), limits);
  ASSERT_TRUE(settings.ok());
  std::string values;
  for (const char* name : {"memory", "client-memory", "read-threads", "connection-window"})
    values += (*service::FindSetting(name))->Get(*settings) + " ";
  EXPECT_EQ(values, "256mb 1gb 8 16mb ");
  EXPECT_THAT(server::ConfigWarnings(*settings, limits),
              testing::Contains(HasSubstr("exceed the container's memory limit")));
}

TEST_F(ConfigTest, AWarningAppearsExactlyWhenSomethingHasNoEffect) {
  const auto warnings = [&](Words words) {
    words.insert(words.end(), {"--dir", directory_});
    std::string text;
    for (const std::string& warning : server::ConfigWarnings(*Load(words))) {
      // The programs that run the tests may set variables of their own.
      if (!warning.starts_with("the variable") || warning.find("_MEMORY") != std::string::npos ||
          warning.find("_memory") != std::string::npos)
        text += warning;
    }
    return text;
  };
  EXPECT_THAT(warnings({"--maxmemory=1gb"}), HasSubstr("limits nothing"));
  EXPECT_THAT(warnings({"--maxmemory-policy=volatile-lru"}), HasSubstr("evicts nothing"));
  EXPECT_EQ(warnings({"--maxmemory=1gb", "--maxmemory-policy=volatile-lru"}), "");
  EXPECT_EQ(warnings({"--max-value-size=128mb", "--connection-window=256mb"}), "");
  EXPECT_THAT(warnings({"--max-value-size=134217729"}), HasSubstr("max-value-size is"));
  EXPECT_THAT(warnings({"--connection-window=268435457"}), HasSubstr("connection-window is"));
  for (const char* name : {"BEACHD_MEMORY", "BEACHD_MEMORY_SERVICE_HOST", "BEACHD_MEMORY_PORT_1"}) {
    const Variable variable(name, "1gb");
    EXPECT_EQ(warnings({}), "") << name;
  }
  {
    const Variable variable("BEACHD_memory", "1gb");
    EXPECT_THAT(warnings({}), HasSubstr("write it as BEACHD_MEMORY"));
  }
}

TEST_F(ConfigTest, ATinyMaxmemoryNeedsAUnit) {
  const auto limit = [](Words words) {
    words.emplace_back("--maxmemory-policy=allkeys-lru");
    return Loaded(words, "maxmemory");
  };
  const auto is_refused = HasSubstr("add a unit, as in 512mb, or confirm the bytes as 512b");
  EXPECT_THAT(limit({"--maxmemory", "512"}), is_refused);
  EXPECT_THAT(limit({Write("redis.conf", "maxmemory 512")}), is_refused);
  EXPECT_THAT(limit({"--config", Write("a.toml", "maxmemory = 512")}), is_refused);
  EXPECT_EQ(limit({"--maxmemory=0"}), "=0");
  EXPECT_EQ(limit({"--maxmemory=32769"}), "=32769");
  const Variable variable("BEACHD_MAXMEMORY", "512");
  EXPECT_THAT(limit({}), is_refused);
  EXPECT_EQ(limit({"--maxmemory=512b"}), "=512");
  EXPECT_EQ(Loaded({}, "maxmemory"), "=512") << "noeviction deletes nothing";
}

// Only such a flag can replace a value that CONFIG SET has stored.
TEST_F(ConfigTest, AStoredOptionThatIsSetToItsDefaultCountsAsAFlag) {
  EXPECT_THAT(service::FlagsOf(*Load({})), testing::IsEmpty());
  for (const std::string_view name : service::kStoredOptionNames) {
    const std::string flag = "--" + std::string(name);
    const std::string value = service::FindSetting(name).value()->Get({});
    EXPECT_EQ(service::FlagsOf(Load({flag, value}).value()),
              (service::OptionMap{{std::string(name), value}}));
  }
}

TEST_F(ConfigTest, AUsersFileGrantsExactlyWhatItSays) {
  const std::string hash = *service::HashPassword("pw", 2);
  const auto load = [&](const std::string& text) {
    return server::LoadAccess({.password_hash = hash, .users_file = Write("u.toml", text)});
  };
  const auto access = load("[a]\nread = ['r', 's']\nwrite = 'w'\nadmin = false\npassword_hash = '" +
                           hash + "'\n[b]\nadmin = true\nread = []\n[c]");
  ASSERT_TRUE(access.ok());
  std::string users;
  for (const service::User& user : access->users) {
    users += user.name + (user.admin ? " admin" : "") + (user.password_hash == hash ? " hash" : "");
    for (const std::string& prefix : user.reads) users += " read:" + prefix;
    for (const std::string& prefix : user.writes) users += " write:" + prefix;
    users += "; ";
  }
  EXPECT_EQ(users, "a hash read:r read:s write:w; b admin; c; default admin hash; ");

  for (const auto& [text, error] : {std::pair{"admin = true", "u.toml:1: expected a section"},
                                    {"['a b']", "u.toml:1: expected a section"},
                                    {"['a:b']", "u.toml:1: expected a section"},
                                    {"['']", "u.toml:1: expected a section"},
                                    {"[\"a\\n\"]", "u.toml:1: expected a section"},
                                    {"[a]\nadmin = 'no'", "u.toml:2: invalid field"},
                                    {"[a]\nreads = 'r'", "u.toml:2: invalid field"},
                                    {"[a]\nwrite = true", "u.toml:2: expected a value in quotes"},
                                    {"[a]\npassword-hash = 'pw'", "u.toml:2: password-hash"},
                                    {"[a]\npassword-hash = ''", "u.toml:2: password-hash"},
                                    {"[default]", "remove one of them"}}) {
    const auto refused = load(text);
    ASSERT_FALSE(refused.ok()) << text;
    EXPECT_THAT(refused.error().message(), HasSubstr(error));
  }
}

TEST_F(ConfigTest, NodesWithOnePasswordFileReportTheSameUsers) {
  const Settings settings = {.password_file = Write("password", "pw\n")};
  service::Users first(SystemClock()), second(SystemClock());
  first.Replace(server::LoadAccess(settings)->users);
  second.Replace(server::LoadAccess(settings)->users);
  EXPECT_EQ(first.Find("default")->password_hash, second.Find("default")->password_hash);
  EXPECT_EQ(first.digest(), second.digest());
}

// LoadAccess only compares the names of the hosts. It opens no socket.
TEST_F(ConfigTest, EveryHostMustBeLocalUnlessClientsAuthenticateOrInsecureIsSet) {
  const std::string hash = *service::HashPassword("pw", 2), users = Write("u.toml", "[a]");
  for (const std::string bind : {"localhost", "127.0.0.2, ::1"})
    EXPECT_TRUE(server::LoadAccess({.bind = bind}).ok()) << bind;
  for (const std::string bind : {"::", "sim", "localhost,sim", "sim localhost", "127.sim"}) {
    EXPECT_FALSE(server::LoadAccess({.bind = bind}).ok()) << bind;
    EXPECT_TRUE(server::LoadAccess({.bind = bind, .insecure = 1}).ok()) << bind;
    EXPECT_TRUE(server::LoadAccess({.bind = bind, .password_hash = hash}).ok()) << bind;
    EXPECT_TRUE(server::LoadAccess({.bind = bind, .users_file = users}).ok()) << bind;
  }
  for (const auto option : {&Settings::tls_cert, &Settings::tls_key, &Settings::tls_client_ca}) {
    Settings settings;
    settings.*option = users;
    const auto access = server::LoadAccess(settings);
    ASSERT_FALSE(access.ok());
    EXPECT_EQ(access.error().message(), "TLS needs both tls-cert and tls-key");
  }
}

}  // namespace
}  // namespace beachdb::server_test::config_test
