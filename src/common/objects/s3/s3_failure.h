// Interprets an unexpected reply of S3: the error code, the remedy, and whether to retry.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "objects/aws/credentials.h"
#include "objects/http/http_client.h"
#include "objects/s3/s3_address.h"

namespace beachdb::objects {

enum class Retry : std::uint8_t {
  kNever,
  kSoon,
  kSlowly,              // The store has asked for fewer requests.
  kWithNewCredentials,  // A retry helps only if the credentials have been replaced.
};

struct S3Failure {
  Error error;
  Retry retry = Retry::kNever;
};

// Explains the reply to a request that was signed for `bucket` with `credentials`. The message
// never holds the credentials, although a store may repeat them in its reply.
S3Failure ExplainReply(const HttpRequest& request, const HttpReply& reply, const BucketUrl& bucket,
                       const AwsCredentials& credentials);

}  // namespace beachdb::objects
