// read(2) and write(2) on descriptors that somebody else has opened: a parent may have made them
// non-blocking, and then "not now" means "wait", not "no".
//
// Thread safety: none. Errors: -1 or false, with the cause in errno.
#pragma once

#include <sys/types.h>

#include <span>
#include <string_view>

namespace beachdb::tools {

// Some bytes, as soon as there are any; 0: the end.
ssize_t ReadSome(int fd, std::span<char> out);

// All of `bytes`.
bool WriteAll(int fd, std::string_view bytes);

}  // namespace beachdb::tools
