// Tests how the options of a cluster node are checked and converted.
#include "daemon/cluster_config.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "daemon/access/load_access.h"
#include "daemon/config.h"
#include "daemon/usage.h"
#include "tests/support/scratch.h"

namespace beachdb::server::cluster_config_test {
namespace {

using testing::HasSubstr;

// Returns the error or the warnings that --check-config reports for these flags.
std::string Complaints(const std::vector<std::string_view>& flags) {
  const Result<service::Settings> settings = LoadSettings(*ParseInvocation(flags));
  if (!settings.ok()) return settings.error().message();
  if (const Result<Access> access = LoadAccess(*settings); !access.ok())
    return access.error().message();
  std::string text;
  for (const std::string& warning : ConfigWarnings(*settings)) text += "warning: " + warning;
  return text;
}

TEST(ClusterConfigTest, MistakesAreReportedWithTheirOption) {
  EXPECT_EQ(Complaints({"--cluster=init", "--sentinel-port=26379"}), "");
  EXPECT_THAT(Complaints({"--peer-port=1"}), HasSubstr("warning: peer-port is ignored"));
  EXPECT_THAT(Complaints({"--zone=a"}), HasSubstr("warning: zone is ignored"));
  const std::pair<std::vector<std::string_view>, const char*> cases[] = {
      {{"--peer-port=off"}, "peer-port is off"},
      {{"--port=off", "--unix-socket=/s"}, "must advertise"},
      {{"--sentinel-port=16379"}, "peer-port and sentinel-port are both 16379"},
      {{"--redis-cluster-port=6379"}, "port and redis-cluster-port are both 6379"},
      {{"--zone=rack 1"}, "zone: expected one word"},
      {{"--bind=0.0.0.0"}, "set advertise-host"},
      {{"--bind=::"}, "set advertise-host"},
      {{"--advertise-host=a:1"}, "advertise-host: expected"},
      {{"--bind=node1", "--insecure"}, "refusing to open peer-port without authentication"},
      {{"--peer-secret-file=/no/such/file"}, "peer-secret-file: "},
      {{"--peer-ca=ca.pem"}, "peer-ca needs tls-cert and tls-key"},
      {{"--cluster-peers=a,b:x"}, "cluster-peers: expected"},
      {{"--cluster-peers=/socket"}, "cluster-peers: expected"},
      {{"--sentinel-master-name=my master"}, "sentinel-master-name: expected"},
      {{"--sentinel-password-hash=plain"}, "sentinel-password-hash: "}};
  for (auto [flags, want] : cases) {
    flags.emplace_back("--cluster=join");
    EXPECT_THAT(Complaints(flags), HasSubstr(want));
  }
}

TEST(ClusterConfigTest, ASecretAllowsThePeerPortBeyondLoopback) {
  const std::string directory = ScratchDirectory("peer_secret_" + std::to_string(::getpid()));
  std::filesystem::create_directories(directory);
  const std::string path = directory + "/secret";
  const service::Settings settings{.bind = "node1", .peer_secret_file = path};
  std::ofstream(path) << "0123456789abcde \r\n";
  EXPECT_THAT(LoadPeerSecurity(settings).error().message(), HasSubstr("has 15 bytes"));
  std::ofstream(path) << "0123456789 abcde \r\n";
  EXPECT_EQ(LoadPeerSecurity(settings)->secret, "0123456789 abcde");
  EXPECT_THAT(Complaints({"--cluster=init", "--bind=node1", "--insecure", "--peer-secret-file",
                          path, "--sentinel-port=26379"}),
              testing::StartsWith("warning: sentinel-port needs no password"));
  std::filesystem::remove_all(directory);
}

TEST(ClusterConfigTest, AddressesAreNormalised) {
  EXPECT_TRUE(*AdvertisedAddresses({}) ==
              (cluster::Addresses{"127.0.0.1:16379", "127.0.0.1:6379"}));
  EXPECT_TRUE(*AdvertisedAddresses({.advertise_host = "fd00::1", .sentinel_port = 3}) ==
              (cluster::Addresses{"[fd00::1]:16379", "[fd00::1]:6379", "[fd00::1]:3"}));
  EXPECT_THAT(*ClusterPeers({.cluster_peers = "a, b:1,[::1],a:16379,localhost:2,"}),
              testing::ElementsAre("a:16379", "b:1", "[::1]:16379", "127.0.0.1:2"));
}

TEST(ClusterConfigTest, CheckConfigHidesTheSentinelPasswordHash) {
  const std::string text = SettingsAsToml({.sentinel_password_hash = "scrypt:1:aa:bb"});
  EXPECT_THAT(text, HasSubstr("# sentinel-password-hash is set\n"));
  EXPECT_THAT(text, testing::Not(HasSubstr("scrypt")));
}

}  // namespace
}  // namespace beachdb::server::cluster_config_test
