// Keeps the files of a program from the machine's other accounts. Only the server and the tools use
// this header, because the umask of a program that embeds the library is not the library's concern.
#pragma once

#include <sys/stat.h>

namespace beachdb {

// Returns the umask with which the program has started, for the files that hold no data.
inline ::mode_t InheritedUmask() {
  static const ::mode_t inherited = [] {
    const ::mode_t mask = ::umask(0);
    ::umask(mask);
    return mask;
  }();
  return inherited;
}

// Adds the rights of other accounts to the umask, and leaves those of the owner and the group.
// REQUIRES: no other thread has been started.
inline void HideNewFilesFromOthers() { ::umask(InheritedUmask() | S_IRWXO); }

}  // namespace beachdb
