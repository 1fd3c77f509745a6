// Decodes a reply of the native protocol. The class Reply in reply.h is the matching encoder.
#pragma once

#include <string_view>

#include "beachdb/client.h"
#include "beachdb/result.h"

namespace beachdb::protocol {

// Decodes a reply into a tree of values. Returns kInvalidArgument if the payload is not exactly one
// valid value. An error reply from the server decodes successfully, and sets Answer::status.
Result<Answer> DecodeAnswer(std::string_view payload);

}  // namespace beachdb::protocol
