// Tests how a store gets and renews its keys. Every service is a mock on loopback.
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/aws/credential_cache.h"
#include "objects/deferred_store.h"
#include "objects/s3/s3_requests.h"
#include "tests/tools/object_store/s3_fixture.h"

namespace beachdb::objects {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::SizeIs;

constexpr std::uint64_t kMinuteNanos = 60'000'000'000;

TEST_F(S3StoreTest, NewCredentialsInTheFileAreUsedWithoutARestart) {
  const auto write_keys = [&](const char* id) {
    return WriteFile("credentials",
                     fmt::format("[default]\naws_access_key_id={}\naws_secret_access_key=zz", id));
  };
  AwsVariables variables = mock.Variables();
  variables.erase("AWS_ACCESS_KEY_ID");
  variables.erase("AWS_SECRET_ACCESS_KEY");
  variables["AWS_SHARED_CREDENTIALS_FILE"] = write_keys("FIRST");
  Open(variables);

  mock.SetCredentials({"SECOND", "zz", ""});
  write_keys("SECOND");
  EXPECT_EQ(ReadA(), "0123456789");
  EXPECT_EQ(store->requests(), 2u) << "the refusal of the old key causes a reload";

  mock.SetCredentials({"THIRD", "zz", ""});
  write_keys("THIRD");
  environment.now_nanos += CredentialCache::kRenewalNanosMin;
  EXPECT_EQ(ReadA(), "0123456789");
  EXPECT_EQ(store->requests(), 3u) << "the age of the old key causes a reload";

  WriteFile("credentials", "[defau");
  environment.now_nanos += CredentialCache::kRenewalNanosMin;
  EXPECT_EQ(ReadA(), "0123456789") << "a half-written file does not stop a valid key";
  mock.SetCredentials({"FOURTH", "zz", ""});
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("SignatureDoesNotMatch"), HasSubstr("credentials: line 1")));
}

TEST_F(S3StoreTest, TheFilesOfAMountedSecretOverrideTheVariablesAndAreRotated) {
  AwsVariables variables = mock.Variables();
  variables["AWS_ACCESS_KEY_ID_FILE"] = folder + "/id";
  variables["AWS_SECRET_ACCESS_KEY_FILE"] = folder + "/secret";
  variables["AWS_SESSION_TOKEN_FILE"] = folder + "/absent";
  Open(variables);
  EXPECT_EQ(ReadA(), "0123456789");
  for (const std::string key : {"FIRST", "SECOND"}) {
    mock.SetCredentials({key, key + "zz", ""});
    WriteFile("id", key + "\n");
    WriteFile("secret", key + "zz");
    EXPECT_EQ(ReadA(), "0123456789");
  }
}

TEST_F(S3StoreTest, ALateFileBringsItsProfileWithAllSettings) {
  const AwsVariables variables = {{"AWS_ENDPOINT_URL", mock.endpoint()},
                                  {"AWS_PROFILE", "late"},
                                  {"AWS_SHARED_CREDENTIALS_FILE", folder + "/keys"}};
  store =
      MakeDeferredStore("", [&] { return OpenS3Store("s3://tidepool/p", variables, environment); });
  EXPECT_THAT(ReadA(), HasSubstr("has no [late]"));
  mock.SetCredentials({"ID", "zz", ""});
  WriteFile("keys", "[late]\naws_access_key_id=ID\naws_secret_access_key=zz\nregion=eu-north-1");
  EXPECT_EQ(ReadA(), "0123456789");
}

// The role's service issues other keys each time, which last 20 minutes. The store accepts only
// the newest ones.
class RoleTest : public S3StoreTest, public testing::WithParamInterface<std::string> {
 protected:
  void SetUp() override {
    S3StoreTest::SetUp();
    service.ServeInstead([this](const MockRequest& request) { return Issue(request); });
    AwsVariables variables = {{"AWS_ENDPOINT_URL", mock.endpoint()},
                              {"AWS_REGION", MockS3::kRegion}};
    if (is_container) {
      variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = service.endpoint() + "/v1/HUSH";
      variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = RotateToken();
    } else {
      variables["AWS_ENDPOINT_URL_STS"] = service.endpoint();
      variables["AWS_ROLE_ARN"] = "arn:role/a+b";
      variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = RotateToken();
    }
    Open(variables);
  }

  std::string RotateToken() { return WriteFile("token", fmt::format("HUSH{}\n", ++token_number)); }

  bool IsAuthorized(const MockRequest& request) const {
    const std::string token = fmt::format("HUSH{}", token_number.load());
    if (is_container) {
      return request.method == "GET" && request.target == "/v1/HUSH" &&
             request.Header("authorization") == token;
    }
    const std::string form =
        "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole%2Fa%2Bb&"
        "RoleSessionName=beachdb&Version=2011-06-15&WebIdentityToken=";
    return request.method == "POST" && request.Header("authorization").empty() &&
           request.Header("content-type") == "application/x-www-form-urlencoded" &&
           request.body == form + token;
  }

  std::string Issue(const MockRequest& request) {
    if (!IsAuthorized(request))
      return HttpBytes(403, "Refused " + request.Header("authorization") + request.body);
    const std::string id = fmt::format("ROLE{}", ++issued);
    mock.SetCredentials({id, "se/cret", "session"});
    const std::uint64_t end = environment.now_nanos / kMinuteNanos + 20;
    const std::string time = fmt::format("1970-01-01T{:02}:{:02}:00.5Z", end / 60, end % 60);
    if (is_container) {
      return HttpBytes(200, fmt::format(R"({{"AccessKeyId":"{}","SecretAccessKey":"se\/cret",)"
                                        R"("Token":"session","Expiration":"{}"}})",
                                        id, time));
    }
    return HttpBytes(
        200, fmt::format(
                 "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
                 "<AccessKeyId>{}</AccessKeyId><SecretAccessKey>se/cret</SecretAccessKey>"
                 "<SessionToken>session</SessionToken><Expiration>{}</Expiration></Credentials>"
                 "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
                 id, time));
  }

  const bool is_container = GetParam() == "Container";
  std::atomic<int> token_number = 0;
  std::atomic<int> issued = 0;
  MockS3 service;
};

TEST_P(RoleTest, KeysAreRenewedAtHalfOfTheirLifeWithTheNewestToken) {
  EXPECT_EQ(service.connections(), 0u);
  for (int minute = 0; minute < 60; ++minute) {
    ASSERT_EQ(ReadA(), "0123456789");
    ASSERT_EQ(issued.load(), 1 + minute / 10) << minute;
    environment.now_nanos += kMinuteNanos;
    RotateToken();
  }
  EXPECT_EQ(store->requests(), 60u);
}

TEST_P(RoleTest, AnOutageOfTheServiceMattersOnlyOnceTheKeysHaveExpired) {
  service.Queue({{HttpBytes(429, "")}, {HttpBytes(200, "{<")}});
  EXPECT_EQ(ReadA(), "0123456789");
  environment.now_nanos += 15 * kMinuteNanos;
  service.Queue(std::vector<MockFault>(1 + S3Requests::kAttemptsMax, {HttpBytes(500, "")}));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(ReadA(), "0123456789");
  EXPECT_THAT(service.Requests(), SizeIs(4));
  mock.Queue(
      std::vector<MockFault>(1 + S3Requests::kAttemptsMax, {ErrorBytes(400, "ExpiredToken")}));
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("I/O error"), HasSubstr("role's keys: it answered 500")));
  EXPECT_EQ(ReadA(), "0123456789");
}

TEST_P(RoleTest, AMissingPermissionCostsOneRenewal) {
  mock.Queue(std::vector<MockFault>(S3Requests::kAttemptsMax, {ErrorBytes(403, "AccessDenied")}));
  EXPECT_THAT(ReadA(), HasSubstr("s3:GetObject"));
  EXPECT_EQ(issued.load(), 2);
}

TEST_P(RoleTest, ABadTokenIsExplainedButNeverShown) {
  WriteFile("token", "HUSHOLD");
  EXPECT_THAT(ReadA(),
              AllOf(HasSubstr("403 (Refused"), HasSubstr("trust policy"), Not(HasSubstr("HUSH"))));
  WriteFile("token", "HUSH\r\nHUSH");
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("has a line end"), Not(HasSubstr("HUSH"))));
  std::filesystem::remove(folder + "/token");
  EXPECT_THAT(ReadA(), HasSubstr("the token file must be readable"));
  EXPECT_THAT(service.Requests(), SizeIs(1));
  RotateToken();
  EXPECT_EQ(ReadA(), "0123456789");
}

TEST_P(RoleTest, AHangingRenewalDelaysNoOtherRequestAndCanBeCancelled) {
  ASSERT_EQ(ReadA(), "0123456789");
  environment.now_nanos += 15 * kMinuteNanos;
  service.Queue({{"", MockFault::Act::kRepliesAndHangs}});
  std::thread renewer([&] { EXPECT_TRUE(FailsWith(store->Read("a", 1), Code::kShutDown)); });
  service.AwaitRequests(2);
  EXPECT_EQ(ReadA(), "0123456789");
  EXPECT_EQ(issued.load(), 1);
  store->Cancel();
  renewer.join();
}

INSTANTIATE_TEST_SUITE_P(Roles, RoleTest, testing::Values("Container", "WebIdentity"),
                         [](const auto& kind) { return kind.param; });

}  // namespace
}  // namespace beachdb::objects
