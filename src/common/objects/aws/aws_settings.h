// Finds the credentials, region and endpoint in the standard variables and files of AWS.
// docs/operations/backup.md lists them. Loading the settings never uses the network and
// never starts a program.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "objects/aws/credentials.h"
#include "objects/aws/role_source.h"
#include "objects/aws/variables.h"

namespace beachdb::objects {

enum class Addressing : std::uint8_t {
  kAuto,
  kPath,     // https://endpoint/bucket/name
  kVirtual,  // https://bucket.endpoint/name
};

struct AwsSettings {
  AwsCredentials credentials;  // empty if there is a role
  std::optional<RoleSource> role;
  std::string region;
  std::string endpoint;   // empty for Amazon S3
  std::string ca_bundle;  // empty for the system's certificate authorities
  Addressing addressing = Addressing::kAuto;
};

// Reads the files and returns the settings. An error is kInvalidArgument, and holds no secret.
Result<AwsSettings> LoadAwsSettings(const AwsVariables& variables, FileSystem& fs);

}  // namespace beachdb::objects
