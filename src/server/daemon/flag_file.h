// The file in which a node remembers its flags (see service/flag_rules.h). It is outside the
// database, so that no backup or snapshot brings the flags of another node.
// docs/internals/formats/flags.md specifies it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "service/stored_options.h"

namespace beachdb::server {

struct RememberedFlags {
  std::string database;  // the UUID of the database on which the flags have acted
  service::OptionMap flags;

  friend bool operator==(const RememberedFlags&, const RememberedFlags&) = default;
};

std::string EncodeFlagFile(const RememberedFlags& remembered);
// Returns kCorruption if the contents are damaged, or are of an unknown version.
Result<RememberedFlags> DecodeFlagFile(std::string_view contents);

// Returns nullopt if the directory has no such file.
Result<std::optional<RememberedFlags>> ReadFlagFile(FileSystem& fs, const std::string& directory);
// Replaces the file durably, and allocates the space for doing so again on a full disk.
Status WriteFlagFile(FileSystem& fs, const std::string& directory,
                     const RememberedFlags& remembered);

}  // namespace beachdb::server
