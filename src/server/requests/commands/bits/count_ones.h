// Counts the bits that are 1, with vector instructions if the processor has them.
#pragma once

#include <cstdint>
#include <string_view>

namespace beachdb::service {

std::uint64_t CountOnes(std::string_view bytes);

}  // namespace beachdb::service
