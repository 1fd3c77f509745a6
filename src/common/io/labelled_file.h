// Reads a small file that is recognized by its first bytes, in a directory that may also hold an
// unrelated file with the same name.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/try.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

// Returns the first 512 bytes of `path`, or nullopt unless it is a regular file that starts with
// `label`.
inline Result<std::optional<std::string>> ReadLabelledFile(FileSystem& fs, const std::string& path,
                                                           std::string_view label) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  if (kind != NameKind::kFile) return std::optional<std::string>();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  std::string contents(512, '\0');
  ASSIGN_OR_RETURN(const std::size_t size, file->ReadAt(0, contents));
  contents.resize(size);
  return contents.starts_with(label) ? std::optional(contents) : std::nullopt;
}

}  // namespace beachdb
