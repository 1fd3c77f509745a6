// The differences between the API of S3 and the XML API of Google Cloud Storage.
//
// Google accepts Amazon's signature, but applies If-None-Match only to reads. Its own precondition
// is an x-goog header, and it refuses a request that has both x-goog and x-amz headers. A request
// to Google therefore has Google's names throughout.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "objects/aws/variables.h"

namespace beachdb::objects {

enum class Dialect : std::uint8_t { kAmazon, kGoogle };

// Returns the header that makes an upload fail with the status 412 if the object exists.
std::string CreationPrecondition(Dialect dialect);

// Returns the headers with which an upload asks for the server-side encryption that BEACHDB_S3_SSE
// and BEACHDB_S3_KMS_KEY select. An error is kInvalidArgument.
Result<std::vector<std::string>> ServerSideEncryptionHeaders(Dialect dialect,
                                                             const AwsVariables& variables);

}  // namespace beachdb::objects
