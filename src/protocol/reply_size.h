// Finds the end of an encoded reply without decoding it. The class Reply in reply.h is the encoder.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "protocol/reply.h"

namespace beachdb::protocol {

// Returns the size of the first reply in `replies`, or nullopt if that is incomplete or malformed.
std::optional<std::size_t> SizeOfFirstReply(std::string_view replies, Dialect dialect);

}  // namespace beachdb::protocol
