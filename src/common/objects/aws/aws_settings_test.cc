// Tests where the settings come from, and that no error repeats a secret.
#include "objects/aws/aws_settings.h"

#include <string>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/aws/profile_file.h"
#include "objects/outcome_test_util.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"

namespace beachdb::objects {
namespace {

constexpr char kDefaultKeys[] = "[default]\naws_access_key_id=ID\naws_secret_access_key=SECRET\n";

// Loads the settings with two files in the usual places.
Result<AwsSettings> LoadFromFiles(AwsVariables variables, const std::string& credentials,
                                  const std::string& config = "") {
  SimDisk disk;
  EXPECT_TRUE(disk.CreateDirectory("/home/.aws").ok());
  EXPECT_TRUE(disk.WriteFileSynced("/home/.aws/credentials", credentials).ok());
  EXPECT_TRUE(disk.WriteFileSynced("/home/.aws/config", config).ok());
  variables["HOME"] = "/home";
  return LoadAwsSettings(variables, disk);
}

TEST(ProfileFileTest, ReadsCommentsGroupsAndTheLineEndsOfWindows) {
  const Result<ProfileFile> file = ParseProfileFile(
      "\xef\xbb\xbf; a comment\r\n"
      "[ profile \t\"night shift\" ] # another\r\n"
      "  Region = eu-west-1 ; and another\r\n"
      "  token=a#b;c==\r\n"
      "  s3 =\r\n"
      "    addressing_style = path\r\n"
      "\r\n"
      "    # The group goes on.\r\n"
      "    other = 1\r\n"
      "  output = a\r\n"
      "    long value\r\n"
      "[default]\n"
      "a = 1\n"
      "[default]\n"
      "a = 2");
  ASSERT_EQ(Outcome(file), "ok");
  const ProfileFile expected = {{"default", {{"a", "2"}}},
                                {"profile night shift",
                                 {{"region", "eu-west-1"},
                                  {"token", "a#b;c=="},
                                  {"s3.addressing_style", "path"},
                                  {"s3.other", "1"},
                                  {"output", "a"}}}};
  EXPECT_EQ(*file, expected);
}

TEST(AwsSettingsTest, TheDefaultsAreAmazonS3InItsFirstRegion) {
  const Result<AwsSettings> settings = LoadFromFiles({{"AWS_REGION", ""}}, kDefaultKeys);
  ASSERT_EQ(Outcome(settings), "ok");
  EXPECT_EQ(settings->credentials, (AwsCredentials{"ID", "SECRET", ""}));
  EXPECT_EQ(settings->region, "us-east-1");
  EXPECT_EQ(settings->endpoint, "");
  EXPECT_EQ(settings->ca_bundle, "");
  EXPECT_EQ(settings->addressing, Addressing::kAuto);
}

TEST(AwsSettingsTest, TheCredentialsComeFromOneSourceAndAreNeverMixed) {
  const std::string config =
      "[profile night]\naws_access_key_id=C\naws_secret_access_key=c\naws_session_token=ct\n";
  const std::string keys = "[night]\naws_access_key_id=K\naws_secret_access_key=k\n";
  AwsVariables variables = {{"AWS_PROFILE", "night"}, {"AWS_SESSION_TOKEN", "vt"}};
  EXPECT_EQ(LoadFromFiles(variables, kDefaultKeys, config)->credentials,
            (AwsCredentials{"C", "c", "ct"}));
  EXPECT_EQ(LoadFromFiles(variables, keys, config)->credentials, (AwsCredentials{"K", "k", ""}));
  variables["AWS_ACCESS_KEY_ID"] = "V";
  variables["AWS_SECRET_ACCESS_KEY"] = "v";
  EXPECT_EQ(LoadFromFiles(variables, keys, config)->credentials, (AwsCredentials{"V", "v", "vt"}));
}

TEST(AwsSettingsTest, KeysComeBeforeARole) {
  const AwsVariables variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}, {"AWS_ROLE_ARN", "r"}};
  EXPECT_TRUE(LoadFromFiles(variables, "")->role.has_value());
  EXPECT_FALSE(LoadFromFiles(variables, kDefaultKeys)->role.has_value());
}

TEST(AwsSettingsTest, EachSourceOverridesTheMoreGeneralOnes) {
  AwsVariables variables;
  std::string config = "[default]\nregion=file\nendpoint_url=profile\n";
  const auto chosen = [&] {
    const Result<AwsSettings> settings = LoadFromFiles(variables, kDefaultKeys, config);
    return settings.ok() ? settings->region + " " + settings->endpoint : Outcome(settings);
  };
  EXPECT_EQ(chosen(), "file profile");
  config += "services=own\n[services own]\ns3 =\n  endpoint_url = service\n";
  EXPECT_EQ(chosen(), "file service");
  variables["AWS_DEFAULT_REGION"] = "default";
  variables["AWS_ENDPOINT_URL"] = "all";
  EXPECT_EQ(chosen(), "default all");
  variables["AWS_REGION"] = "variable";
  variables["AWS_ENDPOINT_URL_S3"] = "s3";
  EXPECT_EQ(chosen(), "variable s3");
}

TEST(AwsSettingsTest, VariablesCanNameTheFiles) {
  const Result<AwsSettings> settings =
      LoadFromFiles({{"AWS_SHARED_CREDENTIALS_FILE", "~/.aws/config"},
                     {"AWS_CONFIG_FILE", "/home/.aws/credentials"},
                     {"AWS_CA_BUNDLE", "~/.aws/config"}},
                    "[profile default]\ns3 =\n addressing_style = virtual\n", kDefaultKeys);
  ASSERT_EQ(Outcome(settings), "ok");
  EXPECT_EQ(settings->credentials.access_key_id, "ID");
  EXPECT_EQ(settings->addressing, Addressing::kVirtual);
  EXPECT_EQ(settings->ca_bundle, "/home/.aws/config");
}

TEST(AwsSettingsTest, TheNullDeviceCountsAsAnEmptyFile) {
  const AwsVariables variables = {{"AWS_SHARED_CREDENTIALS_FILE", "/dev/null"},
                                  {"AWS_CONFIG_FILE", "/dev/null"},
                                  {"AWS_ACCESS_KEY_ID", "ID"},
                                  {"AWS_SECRET_ACCESS_KEY", "SECRET"}};
  EXPECT_EQ(Outcome(LoadAwsSettings(variables, PosixFileSystem())), "ok");
}

TEST(AwsSettingsTest, AForbiddenHomeDirectoryDoesNotHideTheVariables) {
  SimDisk disk;
  FaultFileSystem fs(disk);
  fs.Inject({.ops = {FileOp::kExists, FileOp::kOpen}});
  AwsVariables variables = {
      {"HOME", "/locked"}, {"AWS_ACCESS_KEY_ID", "ID"}, {"AWS_SECRET_ACCESS_KEY", "SECRET"}};
  EXPECT_EQ(Outcome(LoadAwsSettings(variables, fs)), "ok");
  variables["AWS_CONFIG_FILE"] = "/locked/config";
  EXPECT_THAT(Outcome(LoadAwsSettings(variables, fs)), testing::HasSubstr("AWS_CONFIG_FILE"));
}

TEST(AwsSettingsTest, AnErrorNamesItsCauseAndNoSecret) {
  const struct {
    const char* variable;
    const char* value;
    const char* credentials;
    const char* config;
    const char* want;
  } kCases[] = {
      // clang-format off
      {"", "", "", "", "no credentials were found"},
      {"AWS_SECRET_ACCESS_KEY", "SECRET", kDefaultKeys, "", "only one of AWS_ACCESS_KEY_ID and"},
      {"AWS_SECRET_ACCESS_KEY", "SECRET\n", "", "", "AWS_SECRET_ACCESS_KEY has a space, a line"},
      {"", "", "[default]\naws_secret_access_key=SECRET", "", "credentials: the profile 'default'"},
      {"", "", "[default]\naws_secret_access_key SECRET", "", "credentials: line 2: expected"},
      {"", "", "aws_secret_access_key=SECRET", "", "line 1: expected a section"},
      {"", "", kDefaultKeys, "[SECRET", "config: line 1: expected ']'"},
      {"AWS_PROFILE", "night", kDefaultKeys, "[night]", "has no [profile night]"},
      {"", "", kDefaultKeys, "[default]\nrole_arn=x", "role_arn in the profile 'default' is not"},
      {"", "", "", "[default]\ncredential_process=echo SECRET", "credential_process in the"},
      {"", "", "", "[default]\nsso_session=x", "sso_session in the"},
      {"AWS_WEB_IDENTITY_TOKEN_FILE", "/x", "", "", "set AWS_ROLE_ARN"},
      {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "x", "", "", "RELATIVE_URI must start with"},
      {"AWS_ACCESS_KEY_ID_FILE", "/late", "", "", "put a key into /late"},
      {"AWS_REGION", "eu:west", kDefaultKeys, "", "'eu:west' is not a region"},
      {"AWS_CA_BUNDLE", "/missing", kDefaultKeys, "", "correct AWS_CA_BUNDLE"},
      {"", "", kDefaultKeys, "[default]\nservices=own", "needs the section [services own]"},
      {"", "", kDefaultKeys, "[default]\naddressing_style=dns", "use auto, path or virtual"},
      // clang-format on
  };
  for (const auto& c : kCases) {
    AwsVariables variables;
    variables[c.variable] = c.value;
    const Result<AwsSettings> settings =
        LoadFromFiles(std::move(variables), c.credentials, c.config);
    EXPECT_TRUE(FailsWith(settings, Code::kInvalidArgument)) << c.want;
    EXPECT_THAT(Outcome(settings), testing::HasSubstr(c.want));
    // The name AWS_SECRET_ACCESS_KEY may appear, but the value may not.
    EXPECT_THAT(Outcome(settings), testing::Not(testing::ContainsRegex("SECRET([^_]|$)")));
  }
}

}  // namespace
}  // namespace beachdb::objects
