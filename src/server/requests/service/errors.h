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
// Returns the error for a request that Redis would accept, but that exceeds a limit of this server.
// It also undoes the enclosing transaction or script, whose author cannot have expected it.
inline Error LimitExceeded(const std::string& why) { return {Code::kNotSupported, "ERR " + why}; }
// Returns a TRYAGAIN error. It promises that the request was not applied, so it is safe to retry.
inline Error TryAgain(const std::string& why) { return {Code::kBusy, "TRYAGAIN " + why}; }
inline constexpr std::string_view kUnknownOutcome =
    "UNKNOWN the write may or may not have been applied: ";
// Returns an UNKNOWN error, for a write that may or may not have been applied.
inline Error UnknownOutcome(const std::string& why) {
  return {Code::kIoError, std::string(kUnknownOutcome) + why};
}
inline Error SyntaxError() { return InvalidArgument("syntax error"); }
inline Error WrongType() {
  return InvalidArgument("WRONGTYPE Operation against a key holding the wrong kind of value");
}
// Returns whether the error of one command also ends the transaction or script that contains it.
// That is so for every error that Redis cannot return: an exceeded limit (kNotSupported), a lack of
// memory or a read that must first be fetched from the disk (kBusy), and a failure of the storage.
inline bool EndsEnclosingCommand(const Error& error) {
  return error.code() != Code::kInvalidArgument && error.code() != Code::kConflict;
}
inline Error PagesAreInternal() {
  return InvalidArgument(
      "only the nodes of a sharded cluster may send BEACH.PAGE: use SCAN or BEACH.OPEN instead");
}
inline Error WrongArity(std::string_view command_name) {
  return InvalidArgument("wrong number of arguments for '" + std::string(command_name) +
                         "' command");
}

}  // namespace beachdb::service
