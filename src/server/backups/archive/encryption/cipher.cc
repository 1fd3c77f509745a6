#include "archive/encryption/cipher.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::size_t kChunkSaltBytes = 16;
constexpr std::size_t kChunkTagBytes = 16;
constexpr std::size_t kChunkOverhead = kChunkSaltBytes + kChunkTagBytes;
static_assert(kCipherChunkBytes == kPlainChunkBytes + kChunkOverhead);

unsigned char* Unsigned(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* Unsigned(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

Error OpenSslFailure(std::string_view step) {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return {Code::kNotSupported, fmt::format("OpenSSL cannot {} ({}): check its configuration", step,
                                           reason != nullptr ? reason : "it names no cause")};
}

Status FillRandomly(std::span<char> bytes) {
  if (RAND_bytes(Unsigned(bytes.data()), static_cast<int>(bytes.size())) == 1) return OkStatus();
  return OpenSslFailure("make random bytes");
}

// Encrypts or decrypts the chunks of one object in place. The tag follows the text.
class ChunkCipher {
 public:
  static Result<ChunkCipher> For(const SecretKey& key, std::string_view salt,
                                 std::string_view purpose) {
    ASSIGN_OR_RETURN(const SecretKey derived, DeriveKey(key, salt, purpose));
    ChunkCipher cipher;
    if (cipher.context_ == nullptr ||
        EVP_EncryptInit_ex(cipher.context_.get(), EVP_aes_256_gcm(), nullptr,
                           Unsigned(derived.data()), nullptr) != 1)
      return OpenSslFailure("use AES-256-GCM");
    return cipher;
  }

  bool Encrypt(std::uint64_t index, char* text, std::size_t size) {
    return Transform(index, text, size, /*encrypts=*/true) && Finish() &&
           ExchangeTag(EVP_CTRL_GCM_GET_TAG, text + size);
  }
  bool Decrypt(std::uint64_t index, char* text, std::size_t size) {
    return Transform(index, text, size, /*encrypts=*/false) &&
           ExchangeTag(EVP_CTRL_GCM_SET_TAG, text + size) && Finish();
  }

 private:
  bool Transform(std::uint64_t index, char* text, std::size_t size, bool encrypts) {
    std::array<char, 12> nonce{};
    StoreFixed64(nonce.data(), index);
    int written = 0;
    return EVP_CipherInit_ex(context_.get(), nullptr, nullptr, nullptr, Unsigned(nonce.data()),
                             encrypts ? 1 : 0) == 1 &&
           EVP_CipherUpdate(context_.get(), Unsigned(text), &written, Unsigned(text),
                            static_cast<int>(size)) == 1;
  }
  bool Finish() {
    unsigned char rest = 0;  // GCM has no padding, so nothing is written.
    int written = 0;
    return EVP_CipherFinal_ex(context_.get(), &rest, &written) == 1;
  }
  bool ExchangeTag(int direction, char* tag) {
    return EVP_CIPHER_CTX_ctrl(context_.get(), direction, kChunkTagBytes, tag) == 1;
  }

  std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{EVP_CIPHER_CTX_new(),
                                                                           EVP_CIPHER_CTX_free};
};

}  // namespace

Result<SecretKey> NewSecretKey() {
  SecretKey key;
  RETURN_IF_ERROR(FillRandomly(key));
  return key;
}

Result<SecretKey> DeriveKey(const SecretKey& key, std::string_view salt, std::string_view purpose) {
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  const auto set = [&](auto setter, std::span<const char> bytes) {
    return bytes.empty() ||
           setter(context.get(), Unsigned(bytes.data()), static_cast<int>(bytes.size())) == 1;
  };
  SecretKey derived;
  std::size_t size = derived.size();
  if (context != nullptr && EVP_PKEY_derive_init(context.get()) == 1 &&
      EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
      set(EVP_PKEY_CTX_set1_hkdf_key, key) && set(EVP_PKEY_CTX_set1_hkdf_salt, salt) &&
      set(EVP_PKEY_CTX_add1_hkdf_info, purpose) &&
      EVP_PKEY_derive(context.get(), Unsigned(derived.data()), &size) == 1)
    return derived;
  return OpenSslFailure("derive a key");
}

Result<std::string> EncryptChunks(const SecretKey& key, std::string_view purpose,
                                  std::string_view plain) {
  std::string salt(kChunkSaltBytes, '\0');
  RETURN_IF_ERROR(FillRandomly(salt));
  ASSIGN_OR_RETURN(ChunkCipher cipher, ChunkCipher::For(key, salt, purpose));
  const std::size_t chunks = plain.size() / kPlainChunkBytes + 1;
  std::string stored;
  stored.reserve(plain.size() + chunks * kChunkOverhead);
  for (std::size_t index = 0; index < chunks; ++index) {
    const std::string_view text = plain.substr(index * kPlainChunkBytes, kPlainChunkBytes);
    stored.append(salt).append(text).append(kChunkTagBytes, '\0');
    if (!cipher.Encrypt(index, &stored[index * kCipherChunkBytes + kChunkSaltBytes], text.size()))
      return OpenSslFailure("encrypt");
  }
  return stored;
}

Result<std::string> DecryptChunks(const SecretKey& key, std::string_view purpose,
                                  std::string stored, ChunkRange range) {
  const std::string salt = stored.substr(0, kChunkSaltBytes);
  ASSIGN_OR_RETURN(ChunkCipher cipher, ChunkCipher::For(key, salt, purpose));
  std::size_t plain_size = 0;
  for (std::uint64_t i = 0; i < range.count; ++i) {
    const std::size_t start = i * kCipherChunkBytes;
    const std::size_t size = std::min(kCipherChunkBytes, stored.size() - start);
    if (size < kChunkOverhead || stored.compare(start, kChunkSaltBytes, salt) != 0 ||
        !cipher.Decrypt(range.first + i, &stored[start + kChunkSaltBytes], size - kChunkOverhead)) {
      return Error(Code::kCorruption,
                   fmt::format("its authentication fails at byte {}, so it was damaged, changed or "
                               "renamed",
                               (range.first + i) * kCipherChunkBytes));
    }
    std::memmove(&stored[plain_size], &stored[start + kChunkSaltBytes], size - kChunkOverhead);
    plain_size += size - kChunkOverhead;
    if (size < kCipherChunkBytes) break;
  }
  stored.resize(plain_size);
  return stored;
}

std::uint64_t DecryptedSize(std::uint64_t stored_size) {
  const std::uint64_t overhead = (stored_size / kCipherChunkBytes + 1) * kChunkOverhead;
  return stored_size - std::min(stored_size, overhead);
}

}  // namespace beachdb::archive
