#include "objects/s3/s3_dialect.h"

#include <cstddef>

#include <fmt/format.h>

#include "base/strings.h"
#include "objects/ascii.h"

namespace beachdb::objects {

std::string CreationPrecondition(Dialect dialect) {
  return dialect == Dialect::kGoogle ? "x-goog-if-generation-match: 0" : "If-None-Match: *";
}

Result<std::vector<std::string>> ServerSideEncryptionHeaders(Dialect dialect,
                                                             const AwsVariables& variables) {
  constexpr std::size_t kKeyNameBytesMax = 2048;
  std::string method = FirstOf(variables, {"BEACHDB_S3_SSE"});
  const std::string key = FirstOf(variables, {"BEACHDB_S3_KMS_KEY"});
  if (!IsVisibleAscii(key) || key.size() > kKeyNameBytesMax) {
    return Error(Code::kInvalidArgument,
                 fmt::format("BEACHDB_S3_KMS_KEY must name a key in at most {} ASCII characters, "
                             "without spaces or line ends",
                             kKeyNameBytesMax));
  }
  std::vector<std::string> headers;
  if (method.empty() && key.empty()) return headers;
  if (dialect == Dialect::kGoogle) {
    if (!method.empty()) {
      return Error(Code::kInvalidArgument,
                   "Google Cloud Storage always encrypts: unset BEACHDB_S3_SSE, and name your own "
                   "key, if any, in BEACHDB_S3_KMS_KEY");
    }
    headers.push_back("x-goog-encryption-kms-key-name: " + key);
    return headers;
  }
  if (method.empty()) method = "aws:kms";
  if (method != "aws:kms" && method != "aws:kms:dsse" && (method != "AES256" || !key.empty())) {
    return Error(Code::kInvalidArgument,
                 fmt::format("BEACHDB_S3_SSE is '{}': use aws:kms, aws:kms:dsse, or AES256 without "
                             "BEACHDB_S3_KMS_KEY",
                             EscapeBytes(method)));
  }
  headers.push_back("x-amz-server-side-encryption: " + method);
  if (!key.empty()) headers.push_back("x-amz-server-side-encryption-aws-kms-key-id: " + key);
  return headers;
}

}  // namespace beachdb::objects
