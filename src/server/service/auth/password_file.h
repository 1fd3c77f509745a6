// Reads a password from a file, such as a secret of Kubernetes or Compose. beachd and beach share
// these rules, so that both find the same password in one file.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::service {

// Returns the file's only line, without a UTF-8 byte order mark and without line endings. Spaces
// belong to the password. Returns kInvalidArgument if the file is unreadable, empty, larger than
// 4 KiB or not one line of text. The message never quotes the file's contents.
Result<std::string> ReadPasswordFile(FileSystem& fs, const std::string& path);

}  // namespace beachdb::service
