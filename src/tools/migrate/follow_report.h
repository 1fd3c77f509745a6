// Prints the progress of `beach follow` and `beach copy`. Each change of the state is one line on
// standard output. The lag is redrawn on stderr if that is a terminal, and is otherwise printed
// every ten seconds. With --json, each line is an object, and the lag is printed every second.
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "tools/beach/commands.h"
#include "tools/cli/console.h"

namespace beachdb::tools {

struct FollowLag {
  std::uint64_t offset = 0;    // the offset that beachd has stored
  std::uint64_t bytes = 0;     // the distance to the offset of Redis
  std::uint64_t seconds = 0;   // the age of the oldest write that is missing, rounded down
  std::uint64_t commands = 0;  // the commands that were applied since the connection was made
  bool is_source_quiet = false;
};

class FollowReport {
 public:
  FollowReport(const Common& common, Console& console) : console_(console), is_json_(common.json) {}
  ~FollowReport() { Erase(); }
  FollowReport(const FollowReport&) = delete;
  FollowReport& operator=(const FollowReport&) = delete;

  // `state` is a word for programs, and `message` is a sentence for people.
  Status Event(std::string_view state, std::string_view message);
  // Call one of these once per second. The lag of a live copy is its number of waiting keys.
  Status Lag(const FollowLag& lag);
  Status LagInKeys(std::uint64_t copied, std::uint64_t waiting);
  // Removes the lag from the terminal, so that a message can be printed.
  void Erase();
  const Console& console() const { return console_; }

 private:
  Status Flush();
  Status ShowLag(std::string_view json, std::string_view line);

  Console& console_;
  const bool is_json_;
  std::uint64_t lag_reports_ = 0;
  bool is_drawn_ = false;
};

}  // namespace beachdb::tools
