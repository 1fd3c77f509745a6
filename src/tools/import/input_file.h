// Reads a file or standard input sequentially.
//
// This class is not thread-safe. It returns kInvalidArgument if the file cannot be opened, and
// kIoError if a read fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "beachdb/result.h"

namespace beachdb::tools {

class InputFile {
 public:
  // Opens the file. The path "-" means standard input.
  static Result<InputFile> Open(const std::string& path);

  InputFile(InputFile&& other) noexcept;
  InputFile& operator=(InputFile&& other) = delete;
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;
  ~InputFile();

  // Reads into `out`. Returns the number of bytes read, which may be less than the size of `out`,
  // or 0 at the end of the input.
  Result<std::size_t> Read(std::span<char> out);
  // Restarts from the beginning of the input. Requires is_file().
  Status Rewind();

  // Returns the name of the input, for error messages.
  const std::string& name() const { return name_; }
  std::uint64_t bytes_read() const { return bytes_read_; }
  // Returns the size of the input, or 0 if it is unknown, as for a pipe.
  std::uint64_t total_bytes() const { return total_bytes_; }
  // Returns whether the input is a regular file and can therefore be read twice. Standard input
  // counts as a regular file if it is redirected from one.
  bool is_file() const { return is_file_; }

 private:
  InputFile(std::string name, int fd);

  std::string name_;
  int fd_;
  bool is_file_ = false;
  std::uint64_t begin_ = 0;  // the read position that the file had when it was opened
  std::uint64_t total_bytes_ = 0;
  std::uint64_t bytes_read_ = 0;
};

}  // namespace beachdb::tools
