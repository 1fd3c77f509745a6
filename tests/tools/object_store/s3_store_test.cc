// Tests how the S3 client handles the replies and failures of a store, against a mock on loopback.
#include "objects/s3/s3_store.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/number_folders.h"
#include "objects/outcome_test_util.h"
#include "objects/s3/s3_requests.h"
#include "tests/tools/object_store/s3_fixture.h"

namespace beachdb::objects {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::SizeIs;
using FaultAct = MockFault::Act;

// Returns a page of a listing. It is the last one unless it has a token.
std::string PageBytes(const std::vector<std::string>& keys, const std::string& token = "") {
  std::string xml = fmt::format(
      "<ListBucketResult><IsTruncated>{}</IsTruncated>"
      "<NextContinuationToken>{}</NextContinuationToken>",
      !token.empty(), token);
  for (const std::string& key : keys) {
    xml += fmt::format("<Contents><Key>{}</Key><Size>1</Size></Contents>", key);
  }
  return HttpBytes(200, xml + "</ListBucketResult>");
}

// ---- requests -----------------------------------------------------------------------------------

TEST_F(S3StoreTest, OpeningSendsNothingAndAllRequestsShareOneConnection) {
  EXPECT_EQ(store->url(), "s3://tidepool/p");
  EXPECT_EQ(mock.connections(), 0u);
  EXPECT_EQ(*store->Create("b", std::string(100'000, 'x')), Creation::kCreated);
  EXPECT_EQ(*store->Create("b", "x"), Creation::kExists);
  EXPECT_EQ(ReadA(4), "0123");
  EXPECT_THAT(*store->List("", "a", 5), ElementsAre(ObjectInfo{"b", 100'000}));
  EXPECT_EQ(Outcome(store->Delete("b")), "ok");
  EXPECT_EQ(mock.connections(), 1u);
  EXPECT_EQ(store->requests(), 5u);
  const std::vector<MockRequest> requests = mock.Requests();
  ASSERT_THAT(requests, SizeIs(5));
  EXPECT_EQ(requests[0].Header("expect"), "") << "a small upload needs one round trip";
  EXPECT_EQ(requests[2].Header("range"), "bytes=0-3");
  EXPECT_THAT(requests[3].target, HasSubstr("max-keys=105&prefix=p%2F&start-after=p%2Fa"));
}

TEST_F(S3StoreTest, TheBucketCanBeInTheHostName) {
  AwsVariables variables = mock.Variables();
  // libcurl resolves every name below "localhost" to loopback by itself.
  variables["AWS_ENDPOINT_URL"] = fmt::format("http://localhost:{}", mock.port());
  variables["AWS_CONFIG_FILE"] = WriteFile("config", "[default]\ns3=\n addressing_style=virtual");
  Open(variables);
  EXPECT_EQ(ReadA(), "0123456789");
  EXPECT_THAT(*store->List("", "", 5), SizeIs(1));
  EXPECT_EQ(mock.Requests()[0].target, "/p/a");
  EXPECT_EQ(mock.Requests()[0].Header("host"), fmt::format("tidepool.localhost:{}", mock.port()));
}

TEST_F(S3StoreTest, NeitherARedirectNorAProxyLeadsAwayFromALoopbackEndpoint) {
  const MockS3 other;
  ::setenv("http_proxy", other.endpoint().c_str(), 1);
  ::unsetenv("no_proxy");
  ::unsetenv("NO_PROXY");
  mock.Queue({{HttpBytes(307, "", fmt::format("Location: {}/tidepool/a\r\n", other.endpoint()))}});
  EXPECT_THAT(ReadA(), HasSubstr("redirects are not followed"));
  EXPECT_EQ(other.connections(), 0u);
  ::unsetenv("http_proxy");
}

TEST_F(S3StoreTest, ACertificateMustComeFromATrustedAuthorityAndNameTheHost) {
  const std::string command = fmt::format(
      "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store "
      "-addext subjectAltName=IP:127.0.0.1 -keyout '{0}/key' -out '{0}/cert' 2> /dev/null",
      folder);
  ASSERT_EQ(std::system(command.c_str()), 0);
  MockS3 secure(
      *net::TlsContext::ForServer({.certificate = folder + "/cert", .key = folder + "/key"}));
  AwsVariables variables = secure.Variables();
  Open(variables);
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("invalid argument"), HasSubstr("AWS_CA_BUNDLE")));
  EXPECT_EQ(store->requests(), 1u);
  variables["AWS_CA_BUNDLE"] = folder + "/cert";
  Open(variables);
  EXPECT_EQ(Outcome(store->Create("a", "secure")), "ok");
  EXPECT_EQ(ReadA(), "secure");
  variables["AWS_ENDPOINT_URL"] = fmt::format("https://localhost:{}", secure.port());
  Open(variables);
  EXPECT_THAT(ReadA(), HasSubstr("check the endpoint"));
  EXPECT_THAT(secure.Requests(), SizeIs(2));
}

TEST_F(S3StoreTest, OnlyUploadsAskForServerSideEncryption) {
  const struct {
    const char* method;
    const char* key;
    const char* want;
  } kCases[] = {{"", "", ""},
                {"AES256", "", "AES256"},
                {"aws:kms", "", "aws:kms"},
                {"", "arn:aws:kms:eu-north-1:1:key/a", "aws:kms"},
                {"aws:kms:dsse", "alias/a", "aws:kms:dsse"}};
  AwsVariables variables = mock.Variables();
  for (const auto& c : kCases) {
    variables["BEACHDB_S3_SSE"] = c.method;
    variables["BEACHDB_S3_KMS_KEY"] = c.key;
    Open(variables);
    EXPECT_EQ(Outcome(store->Create("b", "x")), "ok");
    EXPECT_EQ(mock.Requests().back().Header("x-amz-server-side-encryption"), c.want);
    EXPECT_EQ(mock.Requests().back().Header("x-amz-server-side-encryption-aws-kms-key-id"), c.key);
    EXPECT_EQ(ReadA(), "0123456789");
    EXPECT_EQ(mock.Requests().back().Header("x-amz-server-side-encryption"), "");
  }
  for (const char* method : {"AES256", "yes"}) {
    variables["BEACHDB_S3_SSE"] = method;
    EXPECT_THAT(Outcome(OpenS3Store("s3://tidepool", variables, environment)),
                HasSubstr("use aws:kms"));
    EXPECT_THAT(Outcome(OpenS3Store("gs://tidepool", variables, environment)),
                HasSubstr("unset BEACHDB_S3_SSE"));
  }
  variables.erase("BEACHDB_S3_SSE");
  mock.ImitateGoogle();
  store = *OpenS3Store("gs://tidepool", variables, environment);
  EXPECT_EQ(Outcome(store->Create("b", "x")), "ok");
  EXPECT_EQ(mock.Requests().back().Header("x-goog-encryption-kms-key-name"), "alias/a");
}

// ---- retries ------------------------------------------------------------------------------------

TEST_F(S3StoreTest, ATemporaryErrorIsRetriedForEveryOperation) {
  const std::string kReplies[] = {
      ErrorBytes(503, "SlowDown"),
      ErrorBytes(500, "InternalError"),
      ErrorBytes(400, "RequestTimeout"),
      ErrorBytes(409, "ConditionalRequestConflict"),
      HttpBytes(429, ""),
      HttpBytes(502, "<html>Bad gateway"),
      HttpBytes(500, std::string(1u << 20, 'x')),
  };
  for (const std::string& reply : kReplies) {
    SCOPED_TRACE(reply.substr(0, 100));
    const std::uint64_t before = store->requests();
    mock.Queue({{reply}});
    EXPECT_EQ(Outcome(store->Create("b", "x")), "ok");
    mock.Queue({{reply}});
    EXPECT_EQ(ReadA(), "0123456789");
    mock.Queue({{reply}});
    EXPECT_EQ(Outcome(store->List("", "", 5)), "ok");
    mock.Queue({{reply}});
    EXPECT_EQ(Outcome(store->Delete("b")), "ok");
    EXPECT_EQ(store->requests() - before, 8u);
  }
}

TEST_F(S3StoreTest, TheWaitsGrowAndVaryAndThenTheRequestFails) {
  // The five waits last between half of and all of 1 + 2 + 4 + 8 + 16 first waits.
  constexpr std::uint64_t kLongest = 31 * S3Requests::kFirstBackoffNanos;
  std::set<std::uint64_t> waits;
  for (const std::uint64_t factor : {1u, 1u, 4u}) {
    const MockFault fault{ErrorBytes(503, factor == 1 ? "ServiceUnavailable" : "SlowDown")};
    mock.Queue(std::vector<MockFault>(S3Requests::kAttemptsMax, fault));
    const std::uint64_t before = environment.now_nanos;
    EXPECT_THAT(ReadA(), AllOf(HasSubstr("I/O error: reading s3://tidepool/p/a at http://127"),
                               HasSubstr("503"), HasSubstr("after 6 attempts")));
    const std::uint64_t waited = environment.now_nanos - before;
    EXPECT_GE(waited, factor * kLongest / 2);
    EXPECT_LE(waited, factor * kLongest);
    waits.insert(waited);
  }
  EXPECT_THAT(waits, SizeIs(3));
}

TEST_F(S3StoreTest, AReplyThatEndsAtAnyByteIsNeverTakenForTheObject) {
  const std::string kReplies[] = {
      HttpBytes(200, "abcdefghij"),
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n",
      ErrorBytes(404, "NoSuchKey", ""),
  };
  for (const std::string& reply : kReplies) {
    for (std::size_t size = 0; size + 2 < reply.size(); ++size) {
      mock.Queue({{reply.substr(0, size), FaultAct::kRepliesAndCloses}});
      ASSERT_EQ(ReadA(), "0123456789") << reply.substr(0, size);
    }
  }
  mock.Queue({{"HTTP/1.1 200 OK\r\n\r\nno length", FaultAct::kRepliesAndCloses}});
  EXPECT_EQ(ReadA(), "0123456789");
  mock.Queue({{kReplies[1]}});
  EXPECT_EQ(ReadA(), "abc");
}

TEST_F(S3StoreTest, ALostReplyOrADamagedUploadLeavesTheRightBytes) {
  for (const std::size_t size : {10u, 100'000u, 2'000'000u}) {
    const std::string bytes(size, 'x');
    for (const FaultAct act : {FaultAct::kPerformsAndCloses, FaultAct::kDamagesUpload}) {
      ASSERT_EQ(Outcome(store->Delete("a")), "ok");
      mock.Queue({{"", act}});
      const Result<Creation> creation = store->Create("a", bytes);
      ASSERT_EQ(Outcome(creation), "ok");
      EXPECT_EQ(*creation == Creation::kExists, act == FaultAct::kPerformsAndCloses);
      EXPECT_TRUE(ReadA() == bytes);
    }
  }
}

TEST_F(S3StoreTest, AStalledReplyTimesOutAndIsRetried) {
  Open(mock.Variables(), {.stall_seconds = 1});
  mock.Queue({{"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nab", FaultAct::kRepliesAndHangs}});
  EXPECT_EQ(ReadA(), "0123456789");
}

TEST_F(S3StoreTest, AStalledHandshakeTimesOutAndASlowRequestIsNotRetried) {
  const auto silent = *net::PosixNetwork().Listen({"127.0.0.1", 0});
  AwsVariables variables = mock.Variables();
  variables["AWS_ENDPOINT_URL"] = fmt::format("https://127.0.0.1:{}", silent->address().port);
  Open(variables, {.connect_seconds = 1, .stall_seconds = 3600});
  environment.nanos_per_look = S3Requests::kRetryNanosMax;
  EXPECT_THAT(ReadA(), HasSubstr("I/O error"));
  EXPECT_EQ(store->requests(), 1u);
}

TEST_F(S3StoreTest, ARefusedConnectionNamesItsRemedy) {
  // The socket reserves a port, but does not listen on it.
  const int deaf = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  ASSERT_EQ(::bind(deaf, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::getsockname(deaf, reinterpret_cast<sockaddr*>(&address), &size), 0);
  AwsVariables variables = mock.Variables();
  variables["AWS_ENDPOINT_URL"] = fmt::format("http://127.0.0.1:{}", ntohs(address.sin_port));
  Open(variables);
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("I/O error"), HasSubstr("check that the store runs")));
  ::close(deaf);
}

TEST_F(S3StoreTest, CancelEndsARunningRequestAndAWait) {
  Open(mock.Variables(), {.stall_seconds = 3600});
  mock.Queue({{"", FaultAct::kRepliesAndHangs}});
  std::thread canceller([&] {
    mock.AwaitRequests(1);
    store->Cancel();
  });
  EXPECT_TRUE(FailsWith(store->Read("a", 1), Code::kShutDown));
  canceller.join();

  Open(mock.Variables());
  mock.Queue({{ErrorBytes(503, "SlowDown")}});
  environment.on_sleep = [&] { store->Cancel(); };
  EXPECT_TRUE(FailsWith(store->Read("a", 1), Code::kShutDown));
  EXPECT_LT(environment.now_nanos.load(), S3Requests::kFirstBackoffNanos);
}

// ---- errors -------------------------------------------------------------------------------------

TEST_F(S3StoreTest, ALastingErrorIsNotRetriedAndNamesItsRemedy) {
  const struct {
    std::string reply;
    Code code;
    const char* want;
  } kCases[] = {
      {ErrorBytes(404, "NoSuchBucket"), Code::kInvalidArgument, "create the bucket"},
      {HttpBytes(404, "<html/>"), Code::kInvalidArgument, "that the endpoint is an S3 store"},
      {ErrorBytes(403, "AccessDenied", "No.\n\t!"), Code::kInvalidArgument, "s3:ListBucket"},
      {ErrorBytes(400, "ExpiredToken"), Code::kInvalidArgument, "put new credentials"},
      {ErrorBytes(301, "PermanentRedirect", "", "X-Amz-Bucket-Region: ap-south-1\r\n"),
       Code::kInvalidArgument, "not in the region eu-north-1: set AWS_REGION=ap-south-1"},
      {ErrorBytes(403, "RequestTimeTooSkewed", "", "Date: Thu, 01 Jan 2026 00:00:00 GMT\r\n"),
       Code::kIoError, "its time is Thu, 01 Jan 2026 00:00:00 GMT: synchronise the clock"},
      {ErrorBytes(403, "InvalidObjectState"), Code::kInvalidArgument, "cold storage class"},
      {ErrorBytes(501, "NotImplemented"), Code::kInvalidArgument, "conditional writes"},
      {ErrorBytes(507, "StorageFull"), Code::kNoSpace, "free some space"},
      {ErrorBytes(403, "QuotaExceeded"), Code::kNoSpace, "raise its quota"},
  };
  for (const auto& c : kCases) {
    const std::uint64_t before = store->requests();
    mock.Queue(std::vector<MockFault>(4, MockFault{c.reply}));
    EXPECT_TRUE(FailsWith(store->Create("b", "x"), c.code)) << c.want;
    EXPECT_TRUE(FailsWith(store->List("", "", 1), c.code)) << c.want;
    EXPECT_TRUE(FailsWith(store->Delete("a"), c.code)) << c.want;
    EXPECT_THAT(ReadA(), AllOf(HasSubstr(c.want), Not(HasSubstr("\n"))));
    EXPECT_EQ(store->requests() - before, 4u) << c.want;
  }
  AwsVariables variables = mock.Variables();
  variables.erase("AWS_REGION");
  Open(variables);
  EXPECT_THAT(ReadA(), HasSubstr("not in the region us-east-1: set AWS_REGION=eu-north-1"));
}

TEST_F(S3StoreTest, ARefusedUploadNamesTheRemedyThatFitsItsEncryption) {
  const struct {
    const char* method;
    std::string reply;
    const char* want;
  } kCases[] = {
      {"", ErrorBytes(403, "AccessDenied"), "set BEACHDB_S3_SSE"},
      {"AES256", ErrorBytes(403, "AccessDenied"), "must match the bucket's policy"},
      {"", ErrorBytes(403, "AccessDenied", "No kms:GenerateDataKey."), "and kms:Decrypt"},
      {"aws:kms", ErrorBytes(400, "KMS.DisabledException"), "must be enabled"},
      {"AES256", ErrorBytes(501, "NotImplemented", "No encryption."), "unset BEACHDB_S3_SSE"},
      {"AES256", ErrorBytes(501, "NotImplemented"), "Backblaze B2"},
  };
  AwsVariables variables = mock.Variables();
  for (const auto& c : kCases) {
    variables["BEACHDB_S3_SSE"] = c.method;
    Open(variables);
    mock.Queue({{c.reply}});
    EXPECT_THAT(Outcome(store->Create("b", "x")), HasSubstr(c.want));
  }
}

TEST_F(S3StoreTest, AMessageHidesTheCredentialsThatAStoreRepeats) {
  mock.SetCredentials({"HUSHID", "HUSHSECRET", std::string(900, 'T')});
  Open(mock.Variables());
  EXPECT_EQ(ReadA(), "0123456789") << "a session token is sent and signed";
  mock.Queue({{ErrorBytes(403, "AccessDenied", "HUSHID HUSHSECRET")}});
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("[hidden] [hidden]"), Not(HasSubstr("HUSH"))));
  mock.SetCredentials({"HUSHID", "HUSHSECRET", "another"});
  EXPECT_THAT(ReadA(), AllOf(HasSubstr("InvalidToken"), Not(HasSubstr("TTT"))));
}

// ---- unusual replies ----------------------------------------------------------------------------

TEST_F(S3StoreTest, AnIgnoredRangeIsCutAndAWrongOneIsRetried) {
  mock.Queue({{HttpBytes(200, std::string(1u << 20, 'x'))}});
  EXPECT_EQ(ReadA(3), "xxx");
  for (const char* range : {"bytes 1-2/10", "bytes 0-1/10", "bytes 0-2/3", "none"}) {
    mock.Queue({{HttpBytes(206, "xx", fmt::format("Content-Range: {}\r\n", range))}});
    EXPECT_EQ(ReadA(3), "012") << range;
  }
}

TEST_F(S3StoreTest, AReplyThatStartsAtAnotherOffsetIsNeverTakenForTheRange) {
  const MockFault whole{HttpBytes(200, std::string(1'000'000, 'x') + "abcde")};
  mock.Queue({whole, whole, whole});
  EXPECT_EQ(*store->ReadRange("a", 1'000'001, 3), "bcd");
  EXPECT_EQ(*store->ReadRange("a", 1'000'003, ObjectStore::kWholeObject), "de");
  EXPECT_EQ(*store->ReadRange("a", 1'000'005, 3), "");
  for (const int status : {200, 206}) {
    mock.Queue({{HttpBytes(status, "012", "Content-Range: bytes 0-2/10\r\n")}});
    EXPECT_EQ(*store->ReadRange("a", 4, 3), "456");
  }
}

TEST_F(S3StoreTest, AnOversizedReplyIsRefused) {
  std::string headers;
  for (int i = 0; i < 3000; ++i) headers += "X-Filler: 0123456789012345\r\n";
  environment.nanos_per_look = S3Requests::kRetryNanosMax;  // There is no retry.
  mock.Queue({{HttpBytes(200, "x", headers)}, {HttpBytes(200, std::string(9u << 20, ' '))}});
  EXPECT_THAT(ReadA(), HasSubstr("the headers of the reply exceed the limit"));
  EXPECT_THAT(Outcome(store->List("", "", 1)), HasSubstr("the page exceeds the limit"));
}

TEST_F(S3StoreTest, AListingPassesEmptyPagesAndOmitsForeignKeys) {
  mock.Queue({{PageBytes({}, "one")},
              {HttpBytes(200, "<ListBucketResult><Conte")},
              {PageBytes({"p/", "p/a", "p/b+c"}, "two")},
              {PageBytes({"p/c/", "p/d"}, "thr+ee")},
              {PageBytes({"p/e"})}});
  EXPECT_THAT(*store->List("", "", 9),
              ElementsAre(ObjectInfo{"a", 1}, ObjectInfo{"d", 1}, ObjectInfo{"e", 1}));
  const std::vector<MockRequest> requests = mock.Requests();
  ASSERT_THAT(requests, SizeIs(5));
  EXPECT_THAT(requests[3].target, HasSubstr("continuation-token=two"));
  EXPECT_THAT(requests[4].target, HasSubstr("continuation-token=thr%2Bee"));
  EXPECT_THAT(*store->List("", "+", 9), SizeIs(1));
}

TEST_F(S3StoreTest, TheNumberFoldersOfACopiedDirectoryAreRefused) {
  const std::string last_plain = "log/00000000000000009999";
  const std::string spread = SpreadPath("log/00000000000000010000");
  mock.Queue({{PageBytes({"p/" + spread})}});
  EXPECT_GT(spread, last_plain) << "a listing that continues must reach the folder";
  EXPECT_THAT(Outcome(store->List("log/", last_plain, 9)), HasSubstr("copied from a directory"));
}

TEST_F(S3StoreTest, AListingOutOfOrderOrWithoutProgressIsAnError) {
  mock.Queue({{PageBytes({"p/b", "p/a"})}});
  EXPECT_THAT(Outcome(store->List("", "", 9)), HasSubstr("ascending order"));
  mock.Queue({{PageBytes({"q/a"})}});
  EXPECT_THAT(Outcome(store->List("", "", 9)), HasSubstr("keys of a prefix"));
  mock.Queue({{PageBytes({"p/a"}, "one")}, {PageBytes({"p/a"}, "two")}});
  EXPECT_THAT(Outcome(store->List("", "", 9)), HasSubstr("ascending order"));
  mock.Queue({{PageBytes({}, "same")}, {PageBytes({}, "same")}});
  EXPECT_THAT(Outcome(store->List("", "", 9)), HasSubstr("does not continue it"));
}

}  // namespace
}  // namespace beachdb::objects
