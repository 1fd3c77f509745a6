// A path as the calls whose names end in "at" take it, and the one way to open it.
#pragma once

#include <fcntl.h>

#include <string>
#include <string_view>

namespace beachdb {

// Lifetime: points into the string that it was made of.
struct PosixPath {
  // As the process sees it.
  PosixPath(const std::string& name) : path(name.c_str()), whole(name) {}  // NOLINT(*-explicit-*)
  // Below `entered`, an open directory, where it begins with `prefix`; else as above.
  PosixPath(int entered, std::string_view prefix, const std::string& name);

  int directory = AT_FDCWD;
  const char* path;
  const std::string& whole;  // for messages
};

// As openat(2), but never one of the standard streams, and closed by exec; a signal does not
// interrupt it. O_NONBLOCK is for the open alone: it means nothing to a file, but without it the
// open of a pipe waits for its other end. -1: errno says why.
int OpenDescriptor(const PosixPath& path, int flags);

}  // namespace beachdb
