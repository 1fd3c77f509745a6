#include "objects/s3/s3_failure.h"

#include <cstddef>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "objects/ascii.h"
#include "objects/s3/s3_xml.h"

namespace beachdb::objects {
namespace {

struct Reaction {
  Code code;
  Retry retry;
  std::string_view remedy;
};

constexpr Reaction kTemporary = {Code::kIoError, Retry::kSoon, ""};
constexpr Reaction kThrottled = {Code::kIoError, Retry::kSlowly, ""};
constexpr Reaction kStoreIsFull = {Code::kNoSpace, Retry::kNever,
                                   "free some space in the store, or raise its quota"};
constexpr Reaction kWrongKeys = {Code::kInvalidArgument, Retry::kWithNewCredentials,
                                 "check the access key, its secret and the session token"};
constexpr Reaction kExpiredKeys = {Code::kInvalidArgument, Retry::kWithNewCredentials,
                                   "put new credentials into the credentials file, or restart "
                                   "with new variables"};

// clang-format off
constexpr struct {
  std::string_view code;
  Reaction reaction;
} kKnownCodes[] = {
    {"BadDigest",                      kTemporary},  // The upload was damaged on its way.
    {"ConditionalRequestConflict",     kTemporary},  // Another request changes the same object.
    {"IncompleteBody",                 kTemporary},
    {"OperationAborted",               kTemporary},
    {"RequestTimeout",                 kTemporary},
    {"SlowDown",                       kThrottled},
    {"QuotaExceeded",                  kStoreIsFull},
    {"XMinioAdminBucketQuotaExceeded", kStoreIsFull},
    {"InvalidAccessKeyId",             kWrongKeys},
    {"InvalidToken",                   kWrongKeys},
    {"SignatureDoesNotMatch",          kWrongKeys},
    {"ExpiredToken",                   kExpiredKeys},
    {"TokenRefreshRequired",           kExpiredKeys},
    {"NoSuchBucket",         {Code::kInvalidArgument, Retry::kNever,
                              "create the bucket, or check its name and the endpoint"}},
    {"RequestTimeTooSkewed", {Code::kIoError, Retry::kNever,
                              "synchronise the clock of this machine, for example with NTP"}},
};
// clang-format on

Reaction ReactionTo(int status, std::string_view code) {
  for (const auto& known : kKnownCodes) {
    if (known.code == code) return known.reaction;
  }
  if (status == 507) return kStoreIsFull;
  if (status == 501) {
    return {Code::kInvalidArgument, Retry::kNever,
            "the store must support ListObjectsV2 and conditional writes (If-None-Match)"};
  }
  if (status == 429) return kThrottled;
  if (status == 408 || status >= 500) return kTemporary;
  if (status == 401 || status == 403) {
    return {Code::kInvalidArgument, Retry::kWithNewCredentials,
            "the credentials need s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject"};
  }
  if (status / 100 == 3) {
    return {Code::kInvalidArgument, Retry::kNever,
            "redirects are not followed, so check AWS_REGION and the endpoint"};
  }
  return {Code::kInvalidArgument, Retry::kNever,
          code.empty() ? "check that the endpoint is an S3 store" : ""};
}

// Returns a printable form of a store's `text`, without the credentials.
std::string Quotable(std::string text, const AwsCredentials& credentials) {
  constexpr std::string_view kHidden = "[hidden]";
  constexpr std::size_t kQuotedBytesMax = 300;
  for (const std::string* secret :
       {&credentials.session_token, &credentials.secret_access_key, &credentials.access_key_id}) {
    if (secret->empty()) continue;
    for (std::size_t at = text.find(*secret); at != std::string::npos;
         at = text.find(*secret, at + kHidden.size())) {
      text.replace(at, secret->size(), kHidden);
    }
  }
  if (text.ends_with('.')) text.pop_back();
  return EscapeBytes(text, kQuotedBytesMax);
}

}  // namespace

S3Failure ExplainReply(const HttpReply& reply, const std::string& region,
                       const AwsCredentials& credentials) {
  const ErrorDocument document = ParseErrorDocument(reply.body);
  std::string message = fmt::format("the store answered {}", reply.status);
  if (!document.code.empty()) message += " " + Quotable(document.code, credentials);
  if (!document.message.empty()) {
    message += fmt::format(" ({})", Quotable(document.message, credentials));
  }

  std::string actual(reply.Header("x-amz-bucket-region"));
  if (actual.empty()) actual = document.region;
  // Some stores accept any region, but still name their own in every error.
  const bool misdirected = reply.status / 100 == 3 ||
                           document.code == "AuthorizationHeaderMalformed" ||
                           document.code == "IllegalLocationConstraintException";
  if (misdirected && actual != region && IsWordOf(actual, "-_")) {
    message += fmt::format(": the bucket is not in the region {}: set AWS_REGION={}", region,
                           Quotable(actual, credentials));
    return {.error = Error(Code::kInvalidArgument, message)};
  }

  if (document.code == "RequestTimeTooSkewed" && !reply.Header("date").empty()) {
    message += ": its time is " + Quotable(std::string(reply.Header("date")), credentials);
  }
  const Reaction reaction = ReactionTo(reply.status, document.code);
  if (!reaction.remedy.empty()) message += fmt::format(": {}", reaction.remedy);
  return {.error = Error(reaction.code, message), .retry = reaction.retry};
}

}  // namespace beachdb::objects
