// For work on a thread that has no caller to throw to: where memory runs out in it, it ends as an
// error, and whoever waits for its end learns of it.
#pragma once

#include <new>
#include <string>

#include "beachdb/result.h"

namespace beachdb {

// `what`: of the message, such as "a recovery". Throws nothing else than `work` does.
template <typename Work>
Status CatchOutOfMemory(const char* what, Work work) {
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return Error(Code::kIoError, std::string("memory ran out in ") + what);
  }
}

}  // namespace beachdb
