// A handle through which the crash harness starts, talks to and kills one worker process.
//
// The destructor kills the worker if it is still running and waits for it to exit, so that no
// worker outlives the harness. No other process is ever signalled.
//
// This class is not thread-safe.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools::crash {

class Child {
 public:
  // Starts `program worker` with BEACHDB_FAILPOINTS set to `failpoints`. The worker's stderr is
  // appended to `error_file`.
  static Result<Child> Start(const std::string& program, const std::string& failpoints,
                             const std::string& error_file);
  Child(Child&& other) noexcept;
  Child& operator=(Child&&) = delete;
  Child(const Child&) = delete;
  ~Child();

  // Writes to the worker's standard input. Returns false if the worker has exited.
  bool Send(std::string_view text) const;

  enum class Read : std::uint8_t { kLine, kEnd, kTimeout };
  // Reads the next line of the worker's output, without the newline. Returns kEnd once the worker
  // has closed its output. An incomplete last line is discarded.
  Read NextLine(std::string* line, std::uint64_t timeout_ms);

  void Kill();
  // Waits until the worker exits, and returns its status from waitpid(2).
  int Wait();

 private:
  Child(pid_t pid, int in, int out) : pid_(pid), in_(in), out_(out) {}

  pid_t pid_;
  int in_;   // the pipe to the worker's standard input
  int out_;  // the pipe from the worker's standard output
  std::string buffer_;
  std::optional<int> status_;
};

}  // namespace beachdb::tools::crash
