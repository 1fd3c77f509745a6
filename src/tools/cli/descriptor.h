// Blocking versions of read(2) and write(2) for inherited file descriptors. The parent process may
// have made such a descriptor non-blocking, so these functions wait on EAGAIN instead of failing.
//
// These functions are not thread-safe.
#pragma once

#include <sys/types.h>

#include <span>
#include <string_view>

namespace beachdb::tools {

// Waits for data and returns the number of bytes read, 0 at end of file, or -1 with errno set.
ssize_t ReadSome(int fd, std::span<char> out);

// Writes all of `bytes`. Returns false with errno set if that fails.
bool WriteAll(int fd, std::string_view bytes);

}  // namespace beachdb::tools
