// Examines encoded replies without copying them. The class Reply in reply.h is the encoder.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "protocol/reply.h"

namespace beachdb::protocol {

// Returns the size of the first reply in `replies`, or nullopt if that is incomplete or malformed.
std::optional<std::size_t> SizeOfFirstReply(std::string_view replies, Dialect dialect);
// Returns the message of a reply that is an error, and otherwise an empty string.
// REQUIRES: `reply` is one whole reply.
std::string_view ErrorIn(std::string_view reply, Dialect dialect);
// Visits the bulk strings in `values`, at any depth, and the doubles, which are bulk strings in all
// dialects but RESP3. Native values have no frame header here.
void VisitStrings(std::string_view values, Dialect dialect,
                  const std::function<void(std::string_view)>& visit);

}  // namespace beachdb::protocol
