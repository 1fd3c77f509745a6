// Runs part of a test in a child process created with fork(2).
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <string>

namespace beachdb {

// Runs `body` in a child process and returns the string that `body` returned. If the child does not
// exit with status 0, its signal or exit status is appended. A child that hangs is killed after 30
// seconds.
template <typename Body>
std::string InChild(Body body) {
  constexpr unsigned kTimeout = 30;  // seconds
  std::array<int, 2> pipe{};
  if (::pipe(pipe.data()) != 0) return "no pipe";
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(kTimeout);
    const std::string said = body();
    const bool told =
        ::write(pipe[1], said.data(), said.size()) == static_cast<ssize_t>(said.size());
    ::_exit(told ? 0 : 1);
  }
  ::close(pipe[1]);
  std::string said;
  std::array<char, 4096> piece{};
  ssize_t got = 0;
  while ((got = ::read(pipe[0], piece.data(), piece.size())) > 0) {
    said.append(piece.data(), static_cast<std::size_t>(got));
  }
  ::close(pipe[0]);
  int status = 0;
  if (child < 0 || ::waitpid(child, &status, 0) != child) return "no child";
  if (WIFSIGNALED(status)) said += " and dies of signal " + std::to_string(WTERMSIG(status));
  if (WIFEXITED(status) && WEXITSTATUS(status) != 0) {
    said += " and ends with " + std::to_string(WEXITSTATUS(status));
  }
  return said;
}

}  // namespace beachdb
