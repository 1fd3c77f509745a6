// Converts std::bad_alloc to an error status. This is for work on background threads, which have no
// caller to catch the exception. The thread that waits for the work then receives the error.
#pragma once

#include <new>
#include <string>

#include "beachdb/result.h"

namespace beachdb {

// Runs `work` and returns its status, or kIoError if it throws std::bad_alloc. Other exceptions
// propagate. `what` names the work in the error message, such as "a recovery".
template <typename Work>
Status CatchOutOfMemory(const char* what, Work work) {
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return Error(Code::kIoError, std::string("memory ran out in ") + what);
  }
}

}  // namespace beachdb
