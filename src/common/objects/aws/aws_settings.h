// Finds the credentials, region and endpoint in the standard variables and files of AWS.
// docs/operations/object-stores.md lists them. No other source is asked, so loading the settings
// never uses the network and never starts a program.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::objects {

// Maps the names of environment variables to their values. An empty value counts as unset.
using AwsVariables = std::map<std::string, std::string>;

// Returns HOME and the variables of this process whose names start with "AWS_".
AwsVariables ProcessVariables();

// The values consist of visible ASCII characters, so they cannot break a request's headers.
struct AwsCredentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // empty for permanent credentials

  friend bool operator==(const AwsCredentials&, const AwsCredentials&) = default;
};

enum class Addressing : std::uint8_t {
  kAuto,
  kPath,     // https://endpoint/bucket/name
  kVirtual,  // https://bucket.endpoint/name
};

struct AwsSettings {
  AwsCredentials credentials;
  std::string region;
  std::string endpoint;   // empty for Amazon S3
  std::string ca_bundle;  // empty for the system's certificate authorities
  Addressing addressing = Addressing::kAuto;
};

// Reads the files and returns the settings. An error is kInvalidArgument, and holds no secret.
Result<AwsSettings> LoadAwsSettings(const AwsVariables& variables, FileSystem& fs);

}  // namespace beachdb::objects
