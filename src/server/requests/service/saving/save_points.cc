#include "service/saving/save_points.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Quotes count as spaces, because a command line may pass `save ""` on with them.
std::optional<std::vector<std::uint64_t>> NumbersOfSavePoints(std::string_view text) {
  std::vector<std::uint64_t> numbers;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(" \"'"), text.size()));
    if (text.empty()) return numbers;
    const std::optional<std::uint64_t> number = TakeLeadingNumber<std::uint64_t>(text);
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
}

}  // namespace

Status SavePoints::Append(std::string_view text) {
  const auto numbers = NumbersOfSavePoints(text);
  if (!numbers || numbers->size() % 2 != 0)
    return InvalidArgument("expected pairs of seconds and changes, or an empty value");
  std::string all = numbers->empty() ? "" : ToString();
  for (const std::uint64_t number : *numbers)
    all += fmt::format("{}{}", all.empty() ? "" : " ", number);
  values_.Set(kName, all);
  return OkStatus();
}

bool SavePoints::IsDue(std::uint64_t seconds, std::uint64_t changes) const {
  const auto numbers = NumbersOfSavePoints(ToString()).value_or(std::vector<std::uint64_t>());
  for (std::size_t i = 0; i < numbers.size(); i += 2) {
    if (seconds >= numbers[i] && changes >= numbers[i + 1]) return true;
  }
  return false;
}

}  // namespace beachdb::service
