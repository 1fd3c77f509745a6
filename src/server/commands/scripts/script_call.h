// The steps that scripts and functions share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "commands/scripts/script_host.h"
#include "commands/scripts/script_runtime.h"
#include "scripts/interpreter.h"
#include "service/call.h"

namespace beachdb::service {

// Holds the user's interpreter for one command.
class ScriptCall {
 public:
  explicit ScriptCall(Call& call)
      : call_(call),
        runtime_(ScriptRuntime::Of(call.shard())),
        interpreter_(runtime_.Acquire(call.user().name)),
        host_(call) {}
  ScriptCall(const ScriptCall&) = delete;
  ScriptCall& operator=(const ScriptCall&) = delete;
  ~ScriptCall() { runtime_.Release(); }

  scripts::Interpreter& interpreter() { return interpreter_; }
  // Returns an invocation without keys and arguments.
  scripts::Invocation limits() { return {host_, call_.service.settings.script_memory}; }
  // Returns the invocation of a command whose argument 2 is `key_count`. It is valid as long as
  // this object. Fails if a read-only command meets a script that declares writes.
  Result<scripts::Invocation> Prepare(scripts::Writes writes, std::int64_t key_count);
  // Returns the status of the command, given the result of its run.
  Status Finish(const Result<scripts::Outcome>& outcome);

 private:
  Call& call_;
  ScriptRuntime& runtime_;
  scripts::Interpreter& interpreter_;
  ScriptHost host_;
  std::vector<std::string_view> keys_;
};

// Checks the number of keys that argument 2 gives.
Status CheckKeyCount(const Call& call, std::int64_t count);

}  // namespace beachdb::service
