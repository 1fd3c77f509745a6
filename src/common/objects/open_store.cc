#include "objects/open_store.h"

#include "objects/ascii.h"
#include "objects/aws/aws_settings.h"
#include "objects/directory_store.h"
#include "objects/s3/s3_store.h"

namespace beachdb::objects {

bool IsUrl(std::string_view address) {
  const std::size_t end = address.find("://");
  return end != std::string_view::npos && IsWordOf(address.substr(0, end), "+-");
}

Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& address,
                                               Environment& environment) {
  // A mistyped URL, such as "s3:/bucket", must not silently become a local directory.
  if (IsUrl(address) || AsciiLower(address).starts_with("s3:")) {
    return OpenS3Store(address, ProcessVariables(), environment);
  }
  if (address.empty()) {
    return Error(Code::kInvalidArgument,
                 "the address is empty: name a directory, or s3://bucket/prefix");
  }
  return OpenDirectoryStore(address, environment);
}

}  // namespace beachdb::objects
