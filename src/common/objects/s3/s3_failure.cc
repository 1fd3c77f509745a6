#include "objects/s3/s3_failure.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <fmt/format.h>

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
    {"KMS.ThrottlingException",        kThrottled},
    {"ThrottlingException",            kThrottled},
    {"QuotaExceeded",                  kStoreIsFull},
    {"XMinioAdminBucketQuotaExceeded", kStoreIsFull},
    {"InvalidAccessKeyId",             kWrongKeys},
    {"InvalidSecurity",                kWrongKeys},
    {"InvalidToken",                   kWrongKeys},
    {"SignatureDoesNotMatch",          kWrongKeys},
    {"ExpiredToken",                   kExpiredKeys},
    {"TokenRefreshRequired",           kExpiredKeys},
    {"InvalidObjectState",   {Code::kInvalidArgument, Retry::kNever,
                              "the object is in a cold storage class, such as Glacier: bring it "
                              "back with `aws s3api restore-object`, and exclude this prefix from "
                              "the bucket's lifecycle rules and archive tiers"}},
    {"NoSuchBucket",         {Code::kInvalidArgument, Retry::kNever,
                              "create the bucket, or check its name and the endpoint"}},
    {"RequestTimeTooSkewed", {Code::kIoError, Retry::kNever,
                              "synchronise the clock of this machine, for example with NTP"}},
};
// clang-format on

bool AsksForEncryption(const HttpRequest& request) {
  return std::ranges::any_of(request.headers, [](const std::string& line) {
    return line.starts_with("x-amz-server-side-encryption");
  });
}

bool MentionsWord(const ErrorDocument& document, std::string_view word) {
  return AsciiLower(document.code + document.message + document.details).find(word) !=
         std::string::npos;
}

std::string_view RemedyForDenial(const HttpRequest& request, const ErrorDocument& document,
                                 Dialect dialect) {
  if (dialect == Dialect::kGoogle) {
    return MentionsWord(document, "cloud kms")
               ? "the project's service agent for Cloud Storage needs "
                 "roles/cloudkms.cryptoKeyEncrypterDecrypter on the key"
               : "the account of the HMAC key needs roles/storage.objectUser on the bucket";
  }
  if (MentionsWord(document, "kms:")) {
    return "the credentials need kms:GenerateDataKey and kms:Decrypt on the KMS key";
  }
  if (request.method == "DELETE") return "the credentials need s3:DeleteObject";
  if (request.method == "GET") {
    return "the credentials need s3:ListBucket and s3:GetObject, and kms:Decrypt for a KMS key";
  }
  if (AsksForEncryption(request)) {
    return "the credentials need s3:PutObject, and kms:GenerateDataKey for a KMS key; "
           "BEACHDB_S3_SSE and BEACHDB_S3_KMS_KEY must match the bucket's policy";
  }
  return "the credentials need s3:PutObject; if the bucket's policy demands server-side "
         "encryption, set BEACHDB_S3_SSE to AES256 or aws:kms";
}

std::string_view RemedyForMissingFeature(const HttpRequest& request,
                                         const ErrorDocument& document) {
  if (request.method != "PUT")
    return "the store must support ListObjectsV2, ranged reads and conditional writes";
  if (AsksForEncryption(request) && MentionsWord(document, "encryption")) {
    return "set up this encryption in the store, or unset BEACHDB_S3_SSE and BEACHDB_S3_KMS_KEY";
  }
  return "a store without conditional writes (If-None-Match), such as Backblaze B2, would let two "
         "writers damage the archive: write to a store that has them or to a directory, and keep "
         "only a copy here";
}

Reaction ReactionTo(const HttpRequest& request, int status, const ErrorDocument& document,
                    Dialect dialect) {
  const std::string& code = document.code;
  for (const auto& known : kKnownCodes) {
    if (known.code == code) return known.reaction;
  }
  if (status == 507) return kStoreIsFull;
  if (status == 501) {
    return {Code::kInvalidArgument, Retry::kNever, RemedyForMissingFeature(request, document)};
  }
  if (status == 429) return kThrottled;
  if (status == 408 || status >= 500) return kTemporary;
  if (code.starts_with("KMS.")) {
    return {Code::kInvalidArgument, Retry::kNever,
            "the KMS key (BEACHDB_S3_KMS_KEY, or the bucket's default) must be enabled, and be in "
            "the bucket's region"};
  }
  if (status == 401 || status == 403) {
    return {Code::kInvalidArgument, Retry::kWithNewCredentials,
            RemedyForDenial(request, document, dialect)};
  }
  if (status / 100 == 3) {
    return {Code::kInvalidArgument, Retry::kNever,
            "redirects are not followed, so check AWS_REGION and the endpoint"};
  }
  return {Code::kInvalidArgument, Retry::kNever,
          code.empty() ? "check that the endpoint is an S3 store" : ""};
}

// Returns a printable form of a store's `text`, without the credentials.
std::string Quotable(const std::string& text, const AwsCredentials& credentials) {
  return WithoutSecrets(
      text, {credentials.session_token, credentials.secret_access_key, credentials.access_key_id});
}

}  // namespace

S3Failure ExplainReply(const HttpRequest& request, const HttpReply& reply, const BucketUrl& bucket,
                       const AwsCredentials& credentials) {
  const ErrorDocument document = ParseErrorDocument(reply.body);
  std::string message = fmt::format("the store answered {}", reply.status);
  if (!document.code.empty()) message += " " + Quotable(document.code, credentials);
  for (const std::string* text : {&document.message, &document.details}) {
    if (!text->empty()) message += fmt::format(" ({})", Quotable(*text, credentials));
  }

  std::string actual(reply.Header("x-amz-bucket-region"));
  if (actual.empty()) actual = document.region;
  // Some stores accept any region, but still name their own in every error.
  const bool misdirected = reply.status / 100 == 3 ||
                           document.code == "AuthorizationHeaderMalformed" ||
                           document.code == "IllegalLocationConstraintException";
  if (misdirected && actual != bucket.region && IsWordOf(actual, "-_")) {
    message += fmt::format(": the bucket is not in the region {}: set AWS_REGION={}", bucket.region,
                           Quotable(actual, credentials));
    return {.error = Error(Code::kInvalidArgument, message)};
  }

  if (document.code == "RequestTimeTooSkewed" && !reply.Header("date").empty()) {
    message += ": its time is " + Quotable(std::string(reply.Header("date")), credentials);
  }
  const Reaction reaction = ReactionTo(request, reply.status, document, bucket.dialect);
  if (!reaction.remedy.empty()) message += fmt::format(": {}", reaction.remedy);
  return {.error = Error(reaction.code, message), .retry = reaction.retry};
}

}  // namespace beachdb::objects
