// Lets the server run under an init script, as the options daemonize and pid-file ask.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "service/settings.h"

namespace beachdb::server {

class BackgroundProcess {
 public:
  BackgroundProcess() = default;
  BackgroundProcess(const BackgroundProcess&) = delete;
  BackgroundProcess& operator=(const BackgroundProcess&) = delete;
  ~BackgroundProcess();  // Removes the pid file.

  // Continues in a child process if the settings ask for that. The parent never returns: it exits
  // with 0 after ReleaseParent, or with the child's exit code if the start fails.
  // REQUIRES: PrepareProcess has run, and no other thread has been started.
  Status Fork(const service::Settings& settings);
  // Writes the process ID, unless `path` is empty. Call it only after the database is locked, so
  // that a second start cannot replace the file of a running server.
  Status WritePidFile(const std::string& path);
  // Gives up the standard streams and lets the parent exit, if there is one.
  Status ReleaseParent();

 private:
  int to_parent_ = -1;
  std::string pid_file_;
};

}  // namespace beachdb::server
