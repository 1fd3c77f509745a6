// Opens the object store that an address names.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb::objects {

// Returns whether `address` has the form of a URL, such as "s3://bucket/prefix", and not of a path.
// A mistyped URL, such as "s3:/bucket", counts, so that it never becomes a local directory.
bool IsUrl(std::string_view address);

// Opens "s3://bucket/prefix", "gs://bucket/prefix" or a directory. It checks only the address. The
// first request takes the endpoint, region and credentials from the standard variables and files of
// AWS, so they may arrive later. A directory is created with the first object.
Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& address,
                                               Environment& environment);

// Returns the error that a request would now get from a bucket's settings, and sends no request.
Status CheckStoreSettings(const std::string& address, Environment& environment);

}  // namespace beachdb::objects
