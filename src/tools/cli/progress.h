// Shows the progress of a long command on stderr. It prints nothing unless stderr is a terminal.
//
//   loading  [######........]  43%  1,234,000 records  512,000/s
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "tools/cli/console.h"

namespace beachdb::tools {

class Progress {
 public:
  // In the constructor, `what` is the label of the progress line, and `unit` names the items that
  // are counted. Pass kBytes as the unit to show counts as sizes, such as "1.5 GiB".
  static constexpr const char* kBytes = "bytes";
  Progress(const Console& console, std::string what, std::string unit);
  ~Progress();  // erases the progress line
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // Shows that `count` items are done, with a bar that is filled to the fraction `part` / `whole`.
  // The bar is omitted if `whole` is 0. The line is redrawn at most ten times per second, so
  // frequent calls are cheap.
  void Show(std::uint64_t count, std::uint64_t part, std::uint64_t whole);

 private:
  using Clock = std::chrono::steady_clock;

  const bool enabled_;
  const std::string what_;
  const std::string unit_;
  const Clock::time_point start_;
  Clock::time_point drawn_;
};

}  // namespace beachdb::tools
