// The rules for the names of objects. They are the same in every store, so that the objects of a
// bucket can be copied to a directory and back.
#pragma once

#include <cstddef>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::objects {

// S3 allows 1,024 bytes for a prefix and a name together, so each of them may have half.
inline constexpr std::size_t kNameBytesMax = 512;
// A directory store keeps its unfinished files in this folder. No name may start with it.
inline constexpr std::string_view kTemporaryFolder = ".unfinished";

// Returns kInvalidArgument unless `name` is printable UTF-8 of at most kNameBytesMax bytes, in
// which no part between slashes is empty, "." or "..".
Status CheckObjectName(std::string_view name);
// Returns kInvalidArgument unless `folder` is empty, or is a valid name followed by "/".
Status CheckFolderName(std::string_view folder);

}  // namespace beachdb::objects
