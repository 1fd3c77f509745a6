// Keeps C++ exceptions from crossing the C API. Wrap the body of each C function in Guarded:
//
//   return Guarded([&]() -> Status {
//     RETURN_IF_ERROR(db->db.Flush());
//     ...
//   });
//
// Guarded returns nullptr if `call` succeeds. Otherwise it returns an error handle that the C
// caller owns. A std::bad_alloc becomes BEACHDB_OUT_OF_MEMORY, whose handle is static and needs no
// allocation. Any other exception becomes BEACHDB_INTERNAL. The guard does no cleanup beyond normal
// stack unwinding.
#pragma once

#include <new>
#include <utility>

#include "beachdb/c.h"
#include "beachdb/result.h"

namespace beachdb {

// Returns a new error handle for `status`, or nullptr if the status is ok.
beachdb_error_t* ToHandle(const Status& status) noexcept;
// Returns an error handle for the current exception. REQUIRES: called from a catch block.
beachdb_error_t* HandleOfException() noexcept;
beachdb_error_t* OutOfMemory() noexcept;

template <typename Call>
beachdb_error_t* Guarded(Call&& call) noexcept {
  try {
    return ToHandle(std::forward<Call>(call)());
  } catch (...) {
    return HandleOfException();
  }
}

// Returns a new handle, or nullptr if memory is exhausted.
template <typename Handle>
Handle* NewHandle() noexcept {
  try {
    return new Handle();
  } catch (...) {
    return nullptr;
  }
}

}  // namespace beachdb
