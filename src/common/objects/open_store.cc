#include "objects/open_store.h"

#include "base/try.h"
#include "objects/ascii.h"
#include "objects/aws/aws_settings.h"
#include "objects/deferred_store.h"
#include "objects/directory_store.h"
#include "objects/s3/s3_address.h"
#include "objects/s3/s3_store.h"

namespace beachdb::objects {

bool IsUrl(std::string_view address) {
  const std::string lower = AsciiLower(address);
  if (lower.starts_with("s3:") || lower.starts_with("gs:/")) return true;
  const std::size_t end = address.find("://");
  return end != std::string_view::npos && IsWordOf(address.substr(0, end), "+-");
}

Result<std::unique_ptr<ObjectStore>> OpenStore(const std::string& address,
                                               Environment& environment) {
  if (IsUrl(address)) {
    ASSIGN_OR_RETURN(const S3Location location, ParseS3Url(address));
    return MakeDeferredStore(location.ToString(),
                             [address, variables = ProcessVariables(), &environment] {
                               return OpenS3Store(address, variables, environment);
                             });
  }
  if (address.empty()) {
    return Error(Code::kInvalidArgument,
                 "the address is empty: name a directory, or s3://bucket/prefix");
  }
  return OpenDirectoryStore(address, environment);
}

Status CheckStoreSettings(const std::string& address, Environment& environment) {
  if (IsUrl(address)) RETURN_IF_ERROR(OpenS3Store(address, ProcessVariables(), environment));
  return OkStatus();
}

}  // namespace beachdb::objects
