// The operator's file with the keys of an encrypted archive. Each line holds one key as 64 hex
// digits, is blank, or starts with "#". All errors are kInvalidArgument, and none shows a key.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "archive/encryption/cipher.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

inline constexpr std::size_t kKeyFileBytesMax = 16u << 10;

struct KeyFile {
  std::string path;                       // for messages
  std::map<std::string, SecretKey> keys;  // by their IDs of 16 hex digits, which are not secret
};

// Returns the current keys. An empty function stands for an archive that is not encrypted.
using KeySource = std::function<Result<KeyFile>()>;

// The result has at least one key.
Result<KeyFile> ParseKeyFile(std::string_view text, const std::string& path);
// Returns a source that reads the file at each call, or no source if `path` is empty.
KeySource KeysFromFile(FileSystem& fs, const std::string& path);

}  // namespace beachdb::archive
