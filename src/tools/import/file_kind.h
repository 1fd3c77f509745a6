// What a file is by its first bytes, where these say it: compressed, or something that holds no
// records of its own.
//
// Records may be any bytes, and so may a first line that means itself. So the marks are as long as
// they can be, and who writes such a line puts a byte order mark in front (text_input.h).
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb::tools {

enum class FileKind : std::uint8_t {
  kPlain,  // or nothing that is known here
  kGzip,
  kZstd,
  kLz4,
  kUnreadable,  // `what` and `remedy` say more
  kUnsure,      // more bytes are needed to tell
};

struct KnownKind {
  FileKind kind = FileKind::kPlain;
  std::string_view what;    // "compressed by xz"
  std::string_view remedy;  // the end of the sentence: "unpack it first: `xz -d`"
};

// By the bytes that a file begins with, as far as they are there.
KnownKind KindOf(std::string_view beginning);

}  // namespace beachdb::tools
