#include "json/format.h"

#include <algorithm>

#include "base/try.h"
#include "json/value.h"

namespace beachdb::json {
namespace {

// Calls `write` with each part of the formatted text, and the number of times that it repeats.
template <typename Write>
void ForEachFormattedPart(std::string_view rest, const Style& style, Write write) {
  std::size_t depth = 0;
  const auto start_line = [&] {
    write(style.newline, 1);
    if (!style.indent.empty()) write(style.indent, depth);
  };
  while (!rest.empty()) {
    std::string_view token = rest.substr(0, 1);
    if (rest.starts_with("[]") || rest.starts_with("{}")) {
      token = rest.substr(0, 2);
    } else if (token == "]" || token == "}") {
      depth -= std::min<std::size_t>(depth, 1);
      start_line();
    } else if (token != "," && token != ":" && !IsContainer(token)) {
      token = FirstValue(rest);
    }
    write(token, 1);
    rest.remove_prefix(token.size());
    if (token == ":") write(style.space, 1);
    const bool opens = token == "[" || token == "{";
    if (opens) ++depth;
    if (opens || token == ",") start_line();
  }
}

}  // namespace

Result<std::string> Format(std::string_view value, const Style& style, Meter& meter) {
  constexpr std::size_t kWorkPerByte = 4;
  RETURN_IF_ERROR(meter.Spend(kWorkPerByte * value.size()));
  std::size_t size = 0;
  ForEachFormattedPart(value, style, [&](std::string_view part, std::size_t times) {
    size = std::min(size + part.size() * times, SIZE_MAX / (2 * kWorkPerByte));
  });
  RETURN_IF_ERROR(meter.Spend(kWorkPerByte * size));
  RETURN_IF_ERROR(meter.Hold(size));
  std::string text;
  text.reserve(size);
  ForEachFormattedPart(value, style, [&](std::string_view part, std::size_t times) {
    for (std::size_t i = 0; i < times; ++i) text += part;
  });
  return text;
}

}  // namespace beachdb::json
