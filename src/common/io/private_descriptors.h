// File descriptors that are for this process alone.
//
// A child process has a copy of every descriptor, and so keeps for as long as it lives what hangs
// on them: the lock of a database whose owner is dead, the space of files that were removed, a file
// system that is to be unmounted. So ours are closed in every child that fork(2) makes, before
// anything else runs there. (exec closes them, too: O_CLOEXEC.) Whoever holds one must therefore
// not use it in another process (base/home_process.h): its number may be somebody else's there.
//
//   KeepPrivate(fd)    once it is open
//   ClosePrivate(fd)   instead of close(2)
//
// Thread safety: all of it. Limits: one above a million stays open in children.
#pragma once

namespace beachdb {

void KeepPrivate(int fd);
void ClosePrivate(int fd);

}  // namespace beachdb
