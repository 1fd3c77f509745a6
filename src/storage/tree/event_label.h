// The bytes by which the database recognises its own EVENTS.log.
#pragma once

#include <string_view>

namespace beachdb {

// Every line of EVENTS.log starts with these bytes.
inline constexpr std::string_view kEventLabel = R"({"time":")";

}  // namespace beachdb
