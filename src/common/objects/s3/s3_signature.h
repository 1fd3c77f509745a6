// Signs a request with Signature Version 4, or with Google's variant of it.
//
// libcurl can sign too, but version 7.88 sorts two headers wrongly if one name starts with the
// other, and an upload with a KMS key needs such a pair.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "objects/aws/credentials.h"
#include "objects/http/http_client.h"
#include "objects/s3/s3_dialect.h"

namespace beachdb::objects {

// Returns `request` with the headers that authenticate it at `now_seconds` since 1970. The
// signature covers all headers, and thus covers a body through its Content-MD5.
// REQUIRES: the URL comes from s3_address.h, and no header is repeated or has two spaces in a row.
Result<HttpRequest> SignRequest(HttpRequest request, Dialect dialect, std::string_view region,
                                const AwsCredentials& credentials, std::uint64_t now_seconds);

}  // namespace beachdb::objects
