// An object store below a prefix of an S3 bucket. It uses four operations: PutObject with
// a precondition, GetObject, ListObjectsV2 and DeleteObject.
#pragma once

#include <memory>
#include <string_view>

#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/aws/aws_settings.h"
#include "objects/http/http_client.h"
#include "objects/object_store.h"

namespace beachdb::objects {

// Opens "s3://bucket/prefix" or "gs://bucket/prefix" with the settings that `variables` lead to,
// and sends no request. The store uses the real network. It takes only the files of the settings,
// the clock and a seed from `environment`, which must outlive it.
Result<std::unique_ptr<ObjectStore>> OpenS3Store(std::string_view url,
                                                 const AwsVariables& variables,
                                                 Environment& environment,
                                                 const HttpTimeouts& timeouts = {});

}  // namespace beachdb::objects
