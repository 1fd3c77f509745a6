// Closes selected file descriptors in forked children.
//
// A child inherits a copy of every descriptor. While the child runs, those copies could keep a
// database locked after its owner has died, keep the space of deleted files in use, or prevent an
// unmount. A fork handler therefore closes the registered descriptors before any other code runs in
// the child. O_CLOEXEC covers exec. The owner of such a descriptor must not use it in a child (see
// base/home_process.h), where the number may refer to another file.
//
// Call KeepPrivate after opening the descriptor, and ClosePrivate instead of close(2). Both are
// thread-safe. Descriptors numbered 2^20 or higher are not tracked and stay open in children.
#pragma once

namespace beachdb {

void KeepPrivate(int fd);
void ClosePrivate(int fd);

}  // namespace beachdb
