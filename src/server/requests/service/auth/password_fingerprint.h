// Lets the members of a cluster compare their passwords. A fingerprint is keyed with the peer
// secret, so it helps nobody without that secret to guess a password. In a cluster that has only
// certificates, the key is empty, and mutual TLS alone protects it. It must never be shown.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "service/auth/users.h"

namespace beachdb::service {

// The name under which a fingerprint travels among the options of a node's report.
inline constexpr std::string_view kPasswordFingerprintName = "passwords";

// Equal passwords have different salted hashes, so the users with such a hash are kept apart.
struct PasswordFingerprint {
  std::string salted_users;   // covers the names of those users
  std::string salted_hashes;  // covers their hashes
  std::string passwords;      // covers the passwords of all other users
};

// Returns the encoded fingerprint of the enabled users. Returns an empty string if authentication
// is off, or if the HMAC fails.
std::string FingerprintPasswords(const Users& users, std::string_view key);
// Returns nullopt if `text` is not an encoded fingerprint.
std::optional<PasswordFingerprint> ParsePasswordFingerprint(std::string_view text);

}  // namespace beachdb::service
