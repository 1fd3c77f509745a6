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
    if (!style.newline.empty()) write(style.newline, 1);
    if (!style.indent.empty()) write(style.indent, depth);
  };
  const auto copy = [&](std::size_t size) {
    write(rest.substr(0, size), 1);
    rest.remove_prefix(size);
  };
  while (!rest.empty()) {
    const char first = rest.front();
    if (rest.starts_with("[]") || rest.starts_with("{}")) {
      copy(2);
    } else if (first == '[' || first == '{' || first == ',') {
      copy(1);
      if (first != ',') ++depth;
      start_line();
    } else if (first == ']' || first == '}') {
      depth -= std::min<std::size_t>(depth, 1);
      start_line();
      copy(1);
    } else if (first == ':') {
      copy(1);
      write(style.space, 1);
    } else {
      copy(FirstValue(rest).size());
    }
  }
}

}  // namespace

Result<std::string> Format(std::string_view value, const Style& style, Meter& meter) {
  constexpr std::size_t kWorkPerByte = 4;
  RETURN_IF_ERROR(meter.Spend(kWorkPerByte * value.size()));
  std::size_t size = 0;
  std::size_t parts = 0;
  ForEachFormattedPart(value, style, [&](std::string_view part, std::size_t times) {
    size = std::min(size + part.size() * times, SIZE_MAX / (2 * kWorkPerByte));
    ++parts;
  });
  RETURN_IF_ERROR(meter.Spend(kValueWork * parts + kWorkPerByte * size));
  RETURN_IF_ERROR(meter.Hold(size));
  std::string text;
  text.reserve(size);
  ForEachFormattedPart(value, style, [&](std::string_view part, std::size_t times) {
    for (std::size_t i = 0; i < times; ++i) text += part;
  });
  return text;
}

}  // namespace beachdb::json
