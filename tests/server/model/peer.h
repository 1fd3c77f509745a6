// Runs a real Redis in a child process. It listens only on a Unix socket in a private directory.
#pragma once

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <string>

#include "tests/server/model/wire.h"
#include "tests/support/paths.h"

namespace beachdb::server_model {

class Peer {
 public:
  // Throws if Redis does not start, so that the model test is never silently skipped.
  Peer() {
    if (::mkdtemp(directory_.data()) == nullptr) throw std::runtime_error("mkdtemp failed");
    const std::string program = Program();
    const std::string socket = directory_ + "/socket";
    int log[2];
    if (::pipe(log) != 0 || (pid_ = ::fork()) < 0) throw std::runtime_error("fork failed");
    if (pid_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::dup2(log[1], STDOUT_FILENO);
      ::setenv("LC_ALL", "C", 1);  // Lua then compares strings by their bytes.
      // With a high frequency, Redis notices the timeout of a blocking command sooner.
      ::execlp(program.c_str(), "redis-server", "--port", "0", "--unixsocket", socket.c_str(),
               "--save", "", "--hz", "500", "--dir", directory_.c_str(), nullptr);
      ::_exit(127);
    }
    ::close(log[1]);
    const std::string ready = "eady to accept connections";
    std::string said;
    for (char c = 0; !said.ends_with(ready) && ::read(log[0], &c, 1) == 1;) said += c;
    ::close(log[0]);
    if (!said.ends_with(ready))
      throw std::runtime_error(program + " did not start; run scripts/setup/install-packages. " +
                               said);
  }
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;
  ~Peer() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
    std::filesystem::remove_all(directory_);
  }

  Wire Connect() const { return {net::PosixNetwork(), {.path = directory_ + "/socket"}}; }

  // Returns the version of Redis, as 100 * major + minor.
  int Version() const {
    const std::string info = Connect().Ask({"INFO", "server"}).bytes;
    const std::size_t major = info.find(':', info.find("redis_version:")) + 1;
    return 100 * std::stoi(info.substr(major)) + std::stoi(info.substr(info.find('.', major) + 1));
  }

 private:
  // Debian's redis-check-rdb is the whole server, and acts as one when it is called redis-server.
  static std::string Program() {
    if (const char* chosen = std::getenv("BEACHDB_MODEL_PEER")) return chosen;
    const std::string newest = SourceDir() + "/build/conda/clients/bin/redis-server";
    return std::filesystem::exists(newest) ? newest : "redis-check-rdb";
  }

  std::string directory_ = "/tmp/beachdb_peer_XXXXXX";  // The path of a socket must be short.
  pid_t pid_ = 0;
};

}  // namespace beachdb::server_model
