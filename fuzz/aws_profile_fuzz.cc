// Fuzzes the configuration and credentials files of AWS, up to the URL that their settings lead to.
// No request is sent.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "objects/aws/aws_settings.h"
#include "objects/s3/s3_address.h"
#include "sim/sim_disk.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  SimDisk disk;
  CHECK(disk.WriteFileSynced("/aws", {reinterpret_cast<const char*>(data), size}).ok());
  objects::AwsVariables variables;
  variables["AWS_CONFIG_FILE"] = "/aws";
  variables["AWS_SHARED_CREDENTIALS_FILE"] = "/aws";
  const auto settings = objects::LoadAwsSettings(variables, disk);
  if (!settings.ok()) return 0;
  const objects::AwsCredentials& credentials = settings->credentials;
  CHECK(!credentials.access_key_id.empty() && !credentials.secret_access_key.empty());
  // These values become parts of a request's headers.
  const std::string sent = credentials.access_key_id + credentials.session_token + settings->region;
  CHECK(sent.find_first_of(" \r\n") == std::string::npos);
  if (const auto url = objects::MakeBucketUrl({"tidepool"}, *settings); url.ok()) {
    CHECK(url->text.starts_with("https://") || url->text.starts_with("http://"));
    CHECK(url->text.find_first_of("@?# \r\n") == std::string::npos);
  }
  return 0;
}
