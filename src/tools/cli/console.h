// Buffers the standard output of a command. Only the command's results go to standard output.
// Progress and errors go to stderr.
//
// This class is not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools {

class Console {
 public:
  Console();

  bool out_is_terminal() const { return out_is_terminal_; }
  bool err_is_terminal() const { return err_is_terminal_; }
  // Returns the width of the terminal in columns, or 80 if the output is not a terminal.
  std::size_t width() const { return width_; }

  // Appends text to the buffer. If the reader closes the pipe (`beach scan | head`), further text
  // is discarded and closed() returns true. The command should then stop without an error.
  void Write(std::string_view text);
  void WriteLine(std::string_view text) {
    Write(text);
    Write("\n");
  }
  // Writes the bytes of a key or value. If the output is a terminal, control characters are escaped
  // (see ForTerminal). Otherwise the bytes are written unchanged.
  void WriteBytes(std::string_view bytes);
  bool closed() const { return closed_; }
  // Writes the buffer to standard output. Fails with kIoError if any output could not be written.
  Status Flush();

 private:
  std::string buffer_;
  bool out_is_terminal_;
  bool err_is_terminal_;
  std::size_t width_;
  bool closed_ = false;
  Status failed_;
};

}  // namespace beachdb::tools
