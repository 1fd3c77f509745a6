// Runs commands for a caller inside the server, such as the HTTP routes, and returns each reply as
// a tree of values. The commands go through a session, so they get the same checks, metrics and
// slow log entries as the commands of a connected client.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/result.h"
#include "service/limits/budget.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/session/session.h"

namespace beachdb::service {

// A CommandRunner runs commands on the calling thread and may wait for the disk, so an event loop
// thread must not use one. To see all acknowledged writes, the caller must first wait for a read
// barrier (LogView::RequestBarrier), unless the cluster is sharded. The class is not thread-safe.
class CommandRunner {
 public:
  // `session` must outlive the runner. The constructor switches it to Dialect::kUnframed, the reply
  // encoding that the runner decodes. All commands of the runner must finish by `deadline`, which
  // is a time on the monotonic clock.
  CommandRunner(Service& service, Session& session, std::uint64_t deadline);

  // Runs one command and returns its reply. `args` starts with the command's name and must not be
  // empty. An error reply is returned as an error. Only reads, scans and SELECT can run; other
  // commands return kNotSupported.
  //
  // The reply's memory counts against the client-memory limit until the runner is destroyed.
  Result<Answer> Run(std::vector<std::string_view> args);
  // Runs the single command that the caller has already added to `admitted` with Session::Admit,
  // and returns its reply as Run does.
  Result<Answer> RunAdmitted(const PipelineRef& admitted);

 private:
  Result<Answer> Decode(std::string_view reply);

  Service& service_;
  Session& session_;
  const std::uint64_t deadline_;
  Charge replies_charge_;
};

// Returns a TRYAGAIN error if the monotonic clock has passed `deadline`.
Status CheckDeadline(const Service& service, std::uint64_t deadline);

}  // namespace beachdb::service
