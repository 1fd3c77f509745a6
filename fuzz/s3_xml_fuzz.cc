// Fuzzes the parsers for the replies of S3 and of the services for roles, and their messages.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "objects/ascii.h"
#include "objects/aws/role_keys.h"
#include "objects/s3/s3_failure.h"
#include "objects/s3/s3_xml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb::objects;
  const std::string_view xml(reinterpret_cast<const char*>(data), size);
  if (const auto page = ParseListPage(xml); page.ok()) {
    for (const ObjectInfo& object : page->objects) CHECK(!object.name.empty());
  }
  const AwsCredentials credentials{.access_key_id = "KEYID", .secret_access_key = "SECRETKEY"};
  const S3Failure failure =
      ExplainReply({.method = "PUT"}, {.status = 400, .body = std::string(xml)},
                   {.region = "us-east-1"}, credentials);
  const std::string& message = failure.error.message();
  CHECK(message.find("SECRETKEY") == std::string::npos);
  CHECK(message.find('\n') == std::string::npos);
  for (const auto kind : {RoleSource::Kind::kContainer, RoleSource::Kind::kWebIdentity}) {
    const auto keys = ParseRoleReply(kind, {.status = 200, .body = std::string(xml)}, "TOKEN");
    CHECK(!keys.ok() ||
          IsVisibleAscii(keys->credentials.access_key_id + keys->credentials.session_token));
    const auto refused = ParseRoleReply(kind, {.status = 403, .body = std::string(xml)}, "TOKEN");
    CHECK(refused.error().message().find("TOKEN") == std::string::npos);
  }
  return 0;
}
