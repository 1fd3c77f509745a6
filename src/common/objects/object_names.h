// The rules for the names and sizes of objects. They are the same in every store, so that the
// objects of a bucket can be copied to a directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::objects {

// S3 allows 1,024 bytes for a prefix and a name together.
inline constexpr std::size_t kNameBytesMax = 500;
// File systems allow this many bytes between two slashes.
inline constexpr std::size_t kNamePartBytesMax = 255;
// An object must fit into memory. The largest batch fits into this size.
inline constexpr std::size_t kObjectBytesMax = std::size_t{2} << 30;
// A directory store keeps its unfinished files in this folder. No name may start with it.
inline constexpr std::string_view kTemporaryFolder = ".unfinished";

// Returns kInvalidArgument unless `name` is printable UTF-8 within the limits above, in which no
// part between slashes is empty, "." or "..". It also refuses "+", which marks the number folders
// of a directory. A listing omits the objects whose names break these rules.
Status CheckObjectName(std::string_view name);
// Returns kInvalidArgument unless `folder` is empty, or is a valid name followed by "/".
Status CheckFolderName(std::string_view folder);
// Returns kInvalidArgument if `size` is above kObjectBytesMax.
Status CheckObjectSize(std::string_view name, std::uint64_t size);

}  // namespace beachdb::objects
