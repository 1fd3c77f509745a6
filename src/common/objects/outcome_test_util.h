// Turns a result into text, so that a failed expectation shows the error.
#pragma once

#include <string>

#include "beachdb/result.h"

namespace beachdb::objects {

// Returns "ok", or the error with the name of its code.
template <typename T>
std::string Outcome(const Result<T>& result) {
  return result.ok() ? "ok" : result.error().ToString();
}

// Returns whether `result` is an error with the code `code`.
template <typename T>
bool FailsWith(const Result<T>& result, Code code) {
  return !result.ok() && result.error().code() == code;
}

}  // namespace beachdb::objects
