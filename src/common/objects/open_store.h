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
bool IsUrl(std::string_view address);

// Opens "s3://bucket/prefix" or a directory. It checks the address and finds the credentials, but
// sends no request. The endpoint, region and credentials come from the standard variables and
// files of AWS. A directory is created with the first object.
Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& address,
                                               Environment& environment);

}  // namespace beachdb::objects
