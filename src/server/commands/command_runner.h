// Runs commands for a caller inside the server, such as the HTTP routes, and returns each reply as
// a tree of values. The commands go through a session, so they get the same checks, metrics and
// slow log entries as the commands of a connected client.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/result.h"
#include "service/budget.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/session.h"

namespace beachdb::service {

// Commands run on the calling thread and may wait for the disk, so a reactor must not use a runner.
// To see all acknowledged writes, the caller must first wait for a read barrier
// (CommitLog::RequestBarrier). A runner is not thread-safe.
class CommandRunner {
 public:
  // Switches `session`, which must outlive the runner, to Dialect::kUnframed. `deadline` is a time
  // on the monotonic clock, and applies to all commands together.
  CommandRunner(Service& service, Session& session, std::uint64_t deadline);

  // Runs one command and returns its reply. `args` starts with the command's name and must not be
  // empty. An error reply is returned as an error. Only reads, scans and SELECT can run; other
  // commands return kNotSupported.
  //
  // The reply stays charged to client-memory until the runner is destroyed.
  Result<Answer> Run(std::vector<std::string_view> args);
  // Works like Run, for a pipeline to which the session has already admitted exactly one command.
  Result<Answer> RunAdmitted(Pipeline& pipeline);

 private:
  Service& service_;
  Session& session_;
  const std::uint64_t deadline_;
  Charge replies_charge_;
};

// Returns a TRYAGAIN error if the monotonic clock has passed `deadline`.
Status CheckDeadline(const Service& service, std::uint64_t deadline);

}  // namespace beachdb::service
