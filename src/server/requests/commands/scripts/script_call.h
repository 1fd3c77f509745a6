// Connects a script or a function to the command that runs it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "commands/scripts/script_runtime.h"
#include "scripts/host.h"
#include "scripts/interpreter.h"
#include "service/call.h"

namespace beachdb::service {

// Holds an interpreter for one command, and is the host of the script that it runs. It
// decides which commands the script may call, runs them, and enforces the limits of the server.
class ScriptCall final : public scripts::Host {
 public:
  enum class Kind : std::uint8_t { kScript, kFunction };

  explicit ScriptCall(Call& call, Kind kind = Kind::kScript);
  ScriptCall(const ScriptCall&) = delete;
  ScriptCall& operator=(const ScriptCall&) = delete;
  ~ScriptCall() override;

  scripts::Interpreter& interpreter() { return interpreter_; }
  // Returns an invocation without keys and arguments.
  scripts::Invocation limits() { return {*this, call_.service.settings.script_memory}; }
  // Returns the invocation of a command whose argument 2 is `key_count`. It is valid as long as
  // this object. Fails if a read-only command meets a script that declares writes.
  Result<scripts::Invocation> Prepare(scripts::Writes writes, std::int64_t key_count);
  // Returns the status of the command, given the result of its run.
  Status Finish(const Result<scripts::Outcome>& outcome);

  Status Spend(std::uint64_t units) override;
  Status ClaimMemory(std::size_t bytes) override;
  Status RunCommand(Arguments args, protocol::Reply& reply) override;
  Result<bool> MayRun(Arguments args) override;
  void Log(scripts::Severity severity, std::string_view line) override;
  std::uint64_t Seed() override;
  std::uint64_t ElapsedNanos() override;

 private:
  Status CheckCallable(const CommandSpec& spec, Arguments args) const;
  Status Select(Arguments args, protocol::Reply& reply);
  // Replaces the reply of TIME, which starts at `mark`, so that it does not change within a script.
  void FreezeTime(protocol::Reply& reply, std::size_t mark);

  Call& call_;
  ScriptRuntime& runtime_;
  scripts::Interpreter& interpreter_;
  const std::uint64_t began_nanos_;
  const std::uint64_t began_work_;
  const std::size_t reply_mark_;
  std::uint8_t database_;  // SELECT changes it for this script only.
  std::optional<std::uint64_t> time_micros_;
  std::uint64_t claimed_bytes_ = 0;
  bool may_write_ = true;
  std::vector<std::string_view> keys_;
};

// Checks the number of keys that argument 2 gives.
Status CheckKeyCount(const Call& call, std::int64_t count);

}  // namespace beachdb::service
