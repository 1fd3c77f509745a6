// What a daemon needs of its process: signals, descriptors, memory, a word to its supervisor.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "service/service.h"

namespace beachdb::server {

// Raises the limit of open files, configures the allocator, and blocks the signals that AwaitSignal
// receives. REQUIRES: no other thread has been started.
void PrepareProcess();
enum class Signal : std::uint8_t { kNone, kStop, kReload };
// Returns kNone if no signal arrives within `nanos`.
Signal AwaitSignal(std::uint64_t nanos);
void SignalStop();

std::uint64_t Processors();
service::ProcessUsage UsageOfProcess();
// "READY=1", to systemd, if that has asked for it (sd_notify(3)).
Status NotifySupervisor(std::string_view state);

// Returns the allocator's free pages to the system if the process holds clearly more memory than
// the `accounted` bytes.
void ReleaseFreeMemory(std::uint64_t accounted);

// One line of standard input; a terminal does not show it.
std::string ReadSecret(const char* prompt);

}  // namespace beachdb::server
