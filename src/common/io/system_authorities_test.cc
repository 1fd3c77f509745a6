#include "io/system_authorities.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

namespace beachdb::system_authorities_test {
namespace {

class SystemAuthoritiesTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root); }

  // Creates the folder of `file` below the root, and returns the path of the file there.
  std::filesystem::path Place(const std::string& file) const {
    std::filesystem::path path = root + file;
    std::filesystem::create_directories(path.parent_path());
    return path;
  }

  const std::string root = testing::TempDir() + "system_authorities_" + std::to_string(::getpid());
};

TEST_F(SystemAuthoritiesTest, TheFileOfEachDistributionIsFound) {
  for (const char* file :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    EXPECT_EQ(FindSystemAuthorities(root), "");
    std::ofstream(Place(file)) << "certificates";
    EXPECT_EQ(FindSystemAuthorities(root), root + file);
    std::filesystem::remove(root + file);
  }
}

TEST_F(SystemAuthoritiesTest, ALinkThatLeadsNowhereIsSkipped) {
  std::filesystem::create_symlink("missing", Place("/etc/ssl/certs/ca-certificates.crt"));
  std::ofstream(Place("/etc/ssl/ca-bundle.pem")) << "certificates";
  EXPECT_EQ(FindSystemAuthorities(root), root + "/etc/ssl/ca-bundle.pem");
}

}  // namespace
}  // namespace beachdb::system_authorities_test
