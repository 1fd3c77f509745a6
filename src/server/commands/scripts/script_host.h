// Connects one run of a script to the command that started it. It decides which commands the script
// may call, runs them, and enforces the limits on work and time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "scripts/host.h"
#include "service/call.h"

namespace beachdb::service {

class ScriptHost final : public scripts::Host {
 public:
  explicit ScriptHost(Call& call);

  void ForbidWrites() { may_write_ = false; }

  Status Spend(std::uint64_t units) override;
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
  const std::uint64_t began_nanos_;
  const std::uint64_t began_work_;
  std::uint8_t database_;  // SELECT changes it for this script only.
  std::optional<std::uint64_t> time_micros_;
  bool may_write_ = true;
};

}  // namespace beachdb::service
