// Formats a double with the shortest digits that convert back to it, in the notation that Redis 7.2
// uses for scores and for the numbers of scripts.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace beachdb::protocol {

class DoubleText {
 public:
  explicit DoubleText(double number);
  std::string_view view() const { return {text_.data(), size_}; }

 private:
  std::array<char, 40> text_ = {};
  std::size_t size_ = 0;
};

}  // namespace beachdb::protocol
