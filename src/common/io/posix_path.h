// Represents a path as a directory descriptor and a relative path, as openat(2) and the related
// calls take it. OpenDescriptor is the only function that should open such a path.
#pragma once

#include <fcntl.h>

#include <string>
#include <string_view>

namespace beachdb {

// A PosixPath points into the string that was passed to its constructor, so the string must outlive
// the PosixPath.
struct PosixPath {
  // Resolves `name` in the usual way, relative to the working directory.
  PosixPath(const std::string& name) : path(name.c_str()), whole(name) {}  // NOLINT(*-explicit-*)
  // `entered` is an open descriptor of the directory whose path is `prefix`. If `name` is inside
  // that directory, the part after `prefix` is resolved relative to the descriptor. Any other name
  // is resolved in the usual way.
  PosixPath(int entered, std::string_view prefix, const std::string& name);

  int directory = AT_FDCWD;
  const char* path;
  const std::string& whole;  // the original path, for error messages
};

// Opens `path` like openat(2) and returns the descriptor, or -1 with errno set. The descriptor is
// close-on-exec and is never 0, 1 or 2. The open is retried after EINTR. The function adds
// O_NONBLOCK to `flags`, so that opening a named pipe does not block. That flag has no effect on
// I/O to regular files.
int OpenDescriptor(const PosixPath& path, int flags);

}  // namespace beachdb
