// Wraps the process-wide facilities that beachd needs: signals, resource limits, the memory
// allocator, and notifications to systemd.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/container_limits.h"
#include "service/service.h"

namespace beachdb::server {

// Raises the limit of open files, configures the allocator, and blocks the signals that AwaitSignal
// receives. REQUIRES: no other thread has been started.
void PrepareProcess();
enum class Signal : std::uint8_t { kNone, kStop, kReload };
// Waits for SIGHUP (kReload), or for SIGTERM or SIGINT (kStop). Returns kNone if no signal arrives
// within `nanos`.
Signal AwaitSignal(std::uint64_t nanos);
void SignalStop();
// Returns whether SIGTERM or SIGINT has arrived, and AwaitSignal has not returned it yet.
bool IsStopPending();

ProcessorCounts Processors();
service::ProcessUsage UsageOfProcess();
// Sends a state such as "READY=1" to systemd, as sd_notify(3) does. Does nothing if NOTIFY_SOCKET
// is not set.
Status NotifySupervisor(std::string_view state);

// Returns the allocator's free pages to the operating system if the process's resident memory
// exceeds `accounted`, the number of bytes known to be in use, by more than 16 MiB.
void ReleaseFreeMemory(std::uint64_t accounted);

// Reads and returns one line of standard input. On a terminal, shows the prompt and hides the
// input.
std::string ReadSecret(const char* prompt);

}  // namespace beachdb::server
