// Reads the snapshot that a server has saved.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "io/file_system.h"
#include "rdb/reader.h"

namespace beachdb {

// Returns the keys of an RDB file, as in "0/a 15/b", or "(absent)", or the error in parentheses.
inline std::string KeysOfSnapshot(FileSystem& fs, const std::string& path = "/db/dump.rdb") {
  if (const Result<bool> exists = fs.Exists(path); exists.ok() && !*exists) return "(absent)";
  const Result<std::string> file = fs.ReadFile(path, 1u << 30);
  if (!file.ok()) return "(" + file.error().message() + ")";
  std::string_view unread = *file;
  rdb::Reader reader([&]() -> Result<std::string_view> { return std::exchange(unread, {}); }, {});
  for (std::string keys;;) {
    const Result<const rdb::Key*> key = reader.NextKey();
    if (!key.ok()) return "(" + key.error().message() + ")";
    if (*key == nullptr) return keys;
    keys += (keys.empty() ? "" : " ") + std::to_string((*key)->database) + "/";
    keys += (*key)->name;
  }
}

}  // namespace beachdb
