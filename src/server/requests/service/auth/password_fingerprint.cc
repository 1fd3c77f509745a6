#include "service/auth/password_fingerprint.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include <openssl/evp.h>

#include "base/strings.h"
#include "server_base/codec.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kFingerprintPartDigits = 16;

// Returns the first hexadecimal digits of an HMAC, or an empty string if OpenSSL fails.
std::string FingerprintPart(std::string_view key, const std::string& text) {
  // The label keeps these MACs apart from those of the handshake, which uses the same secret.
  const std::string full_key = "beachdb passwords " + std::string(key);
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  if (EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, full_key.data(), full_key.size(),
                reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                reinterpret_cast<unsigned char*>(mac.data()), mac.size(), nullptr) == nullptr)
    return "";
  return HexEncode(mac).substr(0, kFingerprintPartDigits);
}

}  // namespace

std::string FingerprintPasswords(const Users& users, std::string_view key) {
  if (users.WithoutPassword("") != nullptr && users.Find("default") == nullptr) return "";
  // Members of different releases compare the fingerprint, so its input must never change.
  std::string salted_users, salted_hashes, passwords;
  for (const UserRef& user : users.All()) {
    if (user == nullptr || !user->is_enabled) continue;
    if (!user->password_hash.empty() && user->digest_of_file.empty()) {
      cluster::Encoder{salted_users}(user->name);
      cluster::Encoder{salted_hashes}(user->name, user->password_hash);
      continue;
    }
    std::vector<std::string> digests = user->password_digests;
    if (!user->digest_of_file.empty()) digests.push_back(user->digest_of_file);
    std::ranges::sort(digests);
    cluster::Encoder{passwords}(user->name, digests, user->accepts_any_password);
  }
  const std::string text = FingerprintPart(key, salted_users) +
                           FingerprintPart(key, salted_hashes) + FingerprintPart(key, passwords);
  return ParsePasswordFingerprint(text) ? text : "";
}

std::optional<PasswordFingerprint> ParsePasswordFingerprint(std::string_view text) {
  if (text.size() != 3 * kFingerprintPartDigits) return std::nullopt;
  const auto part = [text](std::size_t i) {
    return std::string(text.substr(i * kFingerprintPartDigits, kFingerprintPartDigits));
  };
  return PasswordFingerprint{part(0), part(1), part(2)};
}

}  // namespace beachdb::service
