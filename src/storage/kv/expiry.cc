#include "kv/expiry.h"

#include <algorithm>
#include <cstddef>

namespace beachdb {

Endings EndingsOf(std::vector<std::uint64_t>& ends) {
  if (ends.empty()) return {};
  const auto middle = ends.begin() + static_cast<std::ptrdiff_t>((ends.size() - 1) / 2);
  std::nth_element(ends.begin(), middle, ends.end());
  return {.count = ends.size(),
          .first = *std::min_element(ends.begin(), middle + 1),
          .middle = *middle,
          .last = *std::max_element(middle, ends.end())};
}

}  // namespace beachdb
