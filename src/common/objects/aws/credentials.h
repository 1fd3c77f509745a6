// The keys that sign a request, and the handling of secrets. No error holds a secret.
#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::objects {

// The values consist of visible ASCII characters, so they cannot break a request's headers.
struct AwsCredentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // empty for permanent credentials

  friend bool operator==(const AwsCredentials&, const AwsCredentials&) = default;
};

// Returns the credentials in `values`, which are empty if it has no key. `names` are those of the
// key's ID, the secret and the token.
Result<AwsCredentials> CredentialsIn(const std::map<std::string, std::string>& values,
                                     const char* const (&names)[3]);

// Returns the key or token in a file, without the blanks around it. An error is kInvalidArgument.
Result<std::string> ReadSecretFile(FileSystem& fs, const std::string& path);

// Returns a short, printable form of a service's `text`, which may repeat the `secrets`.
std::string WithoutSecrets(std::string text, std::initializer_list<std::string_view> secrets);

}  // namespace beachdb::objects
