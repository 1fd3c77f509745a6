// Turns the engine's errors into the exceptions that beachdb/_errors.py defines.
#pragma once

#include <string_view>
#include <utility>

#include "beachdb/result.h"

namespace beachdb::python {

// These functions set a Python exception and throw nanobind::python_error. They require the GIL.
// They may run Python code, so the caller must not hold any object of the engine (see rule 2 in
// connection.h).
[[noreturn]] void Raise(const Error& error);
[[noreturn]] void RaiseClosed(std::string_view message);

// Raises the error of `status`, if it has one.
inline void Check(const Status& status) {
  if (!status.ok()) Raise(status.error());
}

// Returns the value of `result`, or raises its error.
template <typename T>
T ValueOf(Result<T> result) {
  if (!result.ok()) Raise(result.error());
  return std::move(result).value();
}

// Looks up the exception classes. Call it once, when the module is imported.
void ImportExceptions();

}  // namespace beachdb::python
