#include "tools/cli/console.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include <fmt/format.h>

#include "text/encodings.h"
#include "tools/cli/descriptor.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kBufferBytes = 64u << 10;

// Makes sure that file descriptors 0 to 2 are open, and returns false if that fails. If a standard
// stream is closed (`beach scan >&-`), the next file to be opened gets the stream's descriptor
// number. Printed output could then overwrite a table file. To prevent that, the function opens
// /dev/null in place of each closed stream. Standard input is opened write-only and the output
// streams read-only, so that any attempt to use them still fails.
bool KeepStandardStreams() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    if (::fcntl(fd, F_GETFD) >= 0) continue;
    if (::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) != fd) return false;
  }
  return true;
}

}  // namespace

Console::Console()
    : out_is_terminal_(::isatty(STDOUT_FILENO) == 1),
      err_is_terminal_(::isatty(STDERR_FILENO) == 1),
      width_(80) {
  if (!KeepStandardStreams()) {
    failed_ = Error(Code::kIoError,
                    "a standard stream is closed, and /dev/null could not be opened in its place");
    closed_ = true;
  }
  // Ignore SIGPIPE, so that writing to a closed pipe fails with EPIPE instead of killing the
  // process.
  ::signal(SIGPIPE, SIG_IGN);
  winsize size{};
  if (out_is_terminal_ && ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) {
    width_ = size.ws_col;
  }
}

void Console::Write(std::string_view text) {
  buffer_ += text;
  if (buffer_.size() >= kBufferBytes && failed_.ok()) failed_ = Flush();
}

void Console::WriteBytes(std::string_view bytes) {
  if (out_is_terminal_) {
    Write(ForTerminal(bytes));
  } else {
    Write(bytes);
  }
}

Status Console::Flush() {
  if (!failed_.ok()) return failed_;
  if (!closed_ && !WriteAll(STDOUT_FILENO, buffer_)) {
    closed_ = true;
    if (errno != EPIPE) {
      failed_ = Error(Code::kIoError, fmt::format("writing the output: {}", std::strerror(errno)));
    }
  }
  buffer_.clear();
  return failed_;
}

}  // namespace beachdb::tools
