#include "service/status/health.h"

#include <utility>

namespace beachdb::service {
namespace {

std::string WriteFailureText(const Error& error) {
  if (error.code() != Code::kNoSpace) return "the latest write failed: " + error.ToString();
  return "the disk is full: reads and deletes still work, and writes resume when there is free "
         "space (" +
         error.message() + ")";
}

std::string ClockText(std::int64_t lead_ms) {
  return "the system clock was set back, and the clock used for TTLs is " +
         std::to_string(lead_ms / 1000) +
         " s ahead of it; check the clock, and read \"Time\" in docs/operations/server.md before a "
         "restart";
}

}  // namespace

void Health::NoteClockLead(std::int64_t lead_ms) {
  {
    MutexLock lock(mu_);
    if ((std::exchange(clock_lead_ms_, lead_ms) > 0) == (lead_ms > 0)) return;
  }
  lead_ms > 0 ? logger_.Warning(ClockText(lead_ms))
              : logger_.Info("the system clock has caught up with the clock used for TTLs");
}

void Health::Halt(const Error& cause) {
  const Error halt_error(
      Code::kShutDown,
      "beachd needs a restart to accept writes again; check its disk first: " + cause.message());
  {
    MutexLock lock(mu_);
    if (!std::exchange(halted_, halt_error).ok()) return;
  }
  logger_.Log(LogLevel::kError, halt_error.message());
}

Status Health::halted() const {
  MutexLock lock(mu_);
  return halted_;
}

void Health::NoteWrite(const Status& outcome) {
  {
    MutexLock lock(mu_);
    if (std::exchange(latest_write_, outcome).ok() == outcome.ok()) return;
  }
  outcome.ok() ? logger_.Info("writes are succeeding again")
               : logger_.Warning(WriteFailureText(outcome.error()));
}

void Health::NoteRead(const Status& outcome) {
  if (outcome.ok() || outcome.error().code() != Code::kCorruption) return;
  {
    MutexLock lock(mu_);
    if (!damage_.ok()) return;
    damage_ = outcome;
  }
  logger_.Log(LogLevel::kError, "the database is damaged: " + outcome.error().message());
}

std::vector<std::string> Health::Messages() const {
  std::vector<std::string> messages;
  MutexLock lock(mu_);
  if (clock_lead_ms_ > 0) messages.push_back(ClockText(clock_lead_ms_));
  if (!halted_.ok()) messages.push_back(halted_.error().message());
  if (halted_.ok() && !latest_write_.ok())
    messages.push_back(WriteFailureText(latest_write_.error()));
  return messages;
}

}  // namespace beachdb::service
