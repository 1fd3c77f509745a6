// Detects compressed files and unsupported file types by their magic bytes.
//
// Keys can hold any bytes, so a TSV file could start with such magic bytes by chance. To make that
// unlikely, the longest possible signature of each file type is checked. If the first line of an
// export would still match a signature, `beach export` writes a byte order mark before that line
// (see text_input.h).
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb::tools {

enum class FileKind : std::uint8_t {
  kPlain,  // no known signature
  kGzip,
  kZstd,
  kLz4,
  kUnreadable,  // an unsupported file type; KnownKind::what and KnownKind::remedy explain it
  kUnsure,      // more bytes of the file are needed to determine its type
};

struct KnownKind {
  FileKind kind = FileKind::kPlain;
  std::string_view what;    // describes the file, for example "is compressed by xz"
  std::string_view remedy;  // how to convert the file, for the error message
};

// Returns the type of a file from its first bytes.
KnownKind KindOf(std::string_view beginning);

}  // namespace beachdb::tools
