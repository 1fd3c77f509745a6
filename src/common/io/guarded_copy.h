// Copies from and to mapped files, whose pages may not be there.
//
// A page of a mapped file is no memory: the disk may be unable to deliver it (a bad sector, a file
// that was cut short), or have no room for it (a full file system that copies on write). Whoever
// touches it then gets a SIGBUS, which ends the process. Here that is an answer:
//
//   if (!GuardedCopy(mapping + offset, record, size)) return file.WriteAt(offset, ...);
//
// How: a handler for SIGBUS knows the instructions of this copy, and sends a thread that fails in
// them to their end. It is installed by the first copy. Every other SIGBUS goes to the handler that
// was there before, or does what it always did: an access of the program's own, and a signal that
// somebody sends.
//
// The handler is of no use where the kernel does not call it: in a thread that blocks SIGBUS, and
// in a program that has set a handler of its own since. Both cost a system call to find out, so
// they are looked at in the first copy of a thread, and again when the last look is older than some
// 20 microseconds. Nothing is copied then, and the answer is false. (So there is a gap: a thread
// that blocks the signal and meets its first bad page within those microseconds.)
//
// Thread safety: all of it. Limits: x86-64; elsewhere GuardedCopy always says false.
#pragma once

#include <cstddef>

namespace beachdb {

// Either side may lie in a mapped file. False: not all was copied, and what there is at `to` is
// good for nothing. A system call does the same and says why. Costs about as much as a memcpy.
[[nodiscard]] bool GuardedCopy(char* to, const char* from, std::size_t size);

// The same by a system call, whatever the signals of the thread are: for what has no file
// descriptor that could be read instead.
[[nodiscard]] bool CopyByKernel(char* to, const char* from, std::size_t size);

}  // namespace beachdb
