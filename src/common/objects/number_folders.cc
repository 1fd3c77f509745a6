#include "objects/number_folders.h"

#include <cstddef>
#include <cstdint>
#include <optional>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "objects/ascii.h"

namespace beachdb::objects {
namespace {

// The mark sorts after the digits, so a listing of a bucket that reaches the last numbered object
// also finds the number folders that were copied there.
constexpr std::string_view kNumberFolderMark = "n+";
constexpr std::size_t kNumberDigits = 20;
constexpr std::uint64_t kNumbersPerFolder = 10'000;

}  // namespace

std::string SpreadPath(std::string_view name) {
  const std::size_t slash = name.rfind('/');
  const std::size_t start = slash == std::string_view::npos ? 0 : slash + 1;
  const std::string_view digits = name.substr(start, kNumberDigits);
  const std::optional<std::uint64_t> number = ParseNumber<std::uint64_t>(digits);
  if (digits.size() < kNumberDigits || !number || *number < kNumbersPerFolder) {
    return std::string(name);
  }
  return fmt::format("{1}{0}{2}/{0}{3}/{0}{4}/{5}", kNumberFolderMark, name.substr(0, start),
                     digits.substr(0, 8), digits.substr(8, 4), digits.substr(12, 4),
                     name.substr(start));
}

bool IsNumberFolder(std::string_view entry) {
  return entry.starts_with(kNumberFolderMark) &&
         ParseNumber<std::uint64_t>(DigitsOfFolder(entry)).has_value();
}

std::string_view DigitsOfFolder(std::string_view entry) {
  return entry.substr(kNumberFolderMark.size());
}

bool HasNumberFolder(std::string_view path) {
  for (std::size_t end = path.find('/'); end != std::string_view::npos; end = path.find('/')) {
    if (IsNumberFolder(path.substr(0, end))) return true;
    path.remove_prefix(end + 1);
  }
  return false;
}

}  // namespace beachdb::objects
