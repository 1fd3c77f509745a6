// Tests which address the variables of a role lead to. The function under test only returns text,
// so none of these addresses is contacted.
#include "objects/aws/role_source.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/outcome_test_util.h"

namespace beachdb::objects {
namespace {

std::string RoleAddress(const AwsVariables& variables, const std::string& region = "eu-west-1") {
  const auto source = FindRoleSource(variables, region);
  if (!source.ok()) return Outcome(source);
  if (!source->has_value()) return "none";
  return (*source)->url + ((*source)->use_proxy ? " by proxy" : " directly");
}

TEST(RoleSourceTest, OnlyVariablesNameAServiceAndEachOverridesTheEarlierOnes) {
  AwsVariables variables;
  EXPECT_EQ(RoleAddress(variables), "none");
  variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "https://keys.test/a?b";
  EXPECT_EQ(RoleAddress(variables), "https://keys.test/a?b by proxy");
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2/a";
  EXPECT_EQ(RoleAddress(variables), "http://169.254.170.2/v2/a directly");
  variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  variables["AWS_ROLE_ARN"] = "role";
  EXPECT_EQ(RoleAddress(variables), "https://sts.eu-west-1.amazonaws.com by proxy");
  EXPECT_EQ(RoleAddress(variables, "cn-north-1"),
            "https://sts.cn-north-1.amazonaws.com.cn by proxy");
  variables["AWS_ENDPOINT_URL"] = "http://localhost:1";
  EXPECT_EQ(RoleAddress(variables), "http://localhost:1 directly");
  variables["AWS_ENDPOINT_URL_STS"] = "http://169.254.169.254";
  EXPECT_THAT(RoleAddress(variables), testing::HasSubstr("never asked"));
}

TEST(RoleSourceTest, AContainerEndpointIsLocalOrEncryptedAndIsNoMetadataService) {
  const struct {
    const char* url;
    const char* want;
  } kCases[] = {
      {"http://169.254.170.23/v1/credentials", "directly"},
      {"http://[fd00:ec2::23]/v1/credentials", "directly"},
      {"http://127.0.0.1:81?a", "directly"},
      {"http://169.254.169.254/hush", "never asked"},
      {"https://[fd00:ec2::254]/hush", "never asked"},
      {"http://metadata.google.internal/hush", "never asked"},
      {"http://keys.test/hush", "without encryption"},
      {"http://127.0.0.1.keys.test/hush", "without encryption"},
      {"http://localhost:hush@keys.test/", "must lead to a URL"},
      {"http://localhost/hush\n", "must lead to a URL"},
      {"file:///hush", "must lead to a URL"},
      {"hush", "must lead to a URL"},
  };
  for (const auto& c : kCases) {
    AwsVariables variables;
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = c.url;
    EXPECT_THAT(RoleAddress(variables), testing::HasSubstr(c.want)) << c.url;
    EXPECT_THAT(RoleAddress(variables), testing::Not(testing::HasSubstr("hush")));
  }
}

}  // namespace
}  // namespace beachdb::objects
