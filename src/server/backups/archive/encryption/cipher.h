// Encrypts the bytes of one object with AES-256-GCM, so that any range of it can be read and
// authenticated with one request. docs/internals/formats/archive-encryption.md specifies it.
//
//   object = chunk* last-chunk
//   chunk  = salt (16 bytes), ciphertext (4,096 bytes, but fewer in the last chunk), tag (16 bytes)
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::archive {

inline constexpr std::size_t kPlainChunkBytes = 4096;
inline constexpr std::size_t kCipherChunkBytes = kPlainChunkBytes + 32;

using SecretKey = std::array<char, 32>;

Result<SecretKey> NewSecretKey();
// Returns a key for one purpose, which reveals nothing about `key`. It is HKDF with SHA-256.
Result<SecretKey> DeriveKey(const SecretKey& key, std::string_view salt, std::string_view purpose);

// Returns all chunks of an object. They can be decrypted only with the same `purpose`.
Result<std::string> EncryptChunks(const SecretKey& key, std::string_view purpose,
                                  std::string_view plain);

// The chunks that a reader has asked the store for.
struct ChunkRange {
  static constexpr std::uint64_t kAll = UINT64_MAX;

  std::uint64_t first = 0;
  std::uint64_t count = kAll;
};

// Decrypts the chunks in place, and returns their plain bytes. Returns kCorruption unless `stored`
// holds either all chunks of the range, or those up to the object's last one.
Result<std::string> DecryptChunks(const SecretKey& key, std::string_view purpose,
                                  std::string stored, ChunkRange range = {});

// Returns the plain size of an object. The result is arbitrary for a size that no object has.
std::uint64_t DecryptedSize(std::uint64_t stored_size);

}  // namespace beachdb::archive
