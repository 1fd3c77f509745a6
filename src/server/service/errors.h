// Constructors of the errors that commands return to clients.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"

namespace beachdb::service {

// Returns the error for a request that is invalid. Retrying the request does not help.
inline Error InvalidArgument(std::string message) {
  return {Code::kInvalidArgument, std::move(message)};
}
// Returns a TRYAGAIN error. It promises that the request was not applied, so it is safe to retry.
inline Error TryAgain(const std::string& why) { return {Code::kBusy, "TRYAGAIN " + why}; }
// Returns an UNKNOWN error, for a write that may or may not have been applied.
inline Error UnknownOutcome(const std::string& why) {
  return {Code::kIoError, "UNKNOWN the write may or may not have been applied: " + why};
}
inline Error SyntaxError() { return InvalidArgument("syntax error"); }
inline Error WrongArity(std::string_view command_name) {
  return InvalidArgument("wrong number of arguments for '" + std::string(command_name) +
                         "' command");
}

}  // namespace beachdb::service
