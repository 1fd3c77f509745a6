#include "daemon/process.h"

#include <fcntl.h>
#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "io/posix_error.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

sigset_t AwaitedSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, signal);
  return signals;
}

}  // namespace

void PrepareProcess() {
  // Open /dev/null for each closed standard stream. Otherwise a socket could get that descriptor,
  // and log lines would be written to a client.
  for (int stream = 0; stream <= STDERR_FILENO; ++stream) {
    if (::fcntl(stream, F_GETFD) < 0) ::open("/dev/null", O_RDWR);
  }
  // Raise the limit of open files to its maximum. A failure is ignored, because the server then
  // simply accepts fewer connections (see Service::ConnectionsMax).
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
  }
  // Fix glibc's mmap and trim thresholds, so that freed memory goes back to the operating system.
  // By default, glibc raises them to as much as 32 and 64 MiB after the first large free, and
  // malloc_trim never releases the free space at the top of a thread's arena. With the values
  // below, the memory of a large value is returned at once, while the 256 KiB request buffers stay
  // in the arenas for reuse.
  ::mallopt(M_MMAP_THRESHOLD, 1 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 2 << 20);
  for (const int signal : {SIGPIPE, SIGXFSZ}) std::signal(signal, SIG_IGN);
  const sigset_t signals = AwaitedSignals();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

Signal AwaitSignal(std::uint64_t nanos) {
  const sigset_t signals = AwaitedSignals();
  const timespec timeout{.tv_sec = static_cast<time_t>(nanos / service::kSecond),
                         .tv_nsec = static_cast<long>(nanos % service::kSecond)};
  const int signal = ::sigtimedwait(&signals, nullptr, &timeout);
  if (signal < 0) return Signal::kNone;
  return signal == SIGHUP ? Signal::kReload : Signal::kStop;
}

void SignalStop() { ::kill(::getpid(), SIGTERM); }

bool IsStopPending() {
  sigset_t pending;
  return ::sigpending(&pending) == 0 &&
         (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

ProcessorCounts Processors() {
  const auto online = static_cast<std::uint64_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0) return {online, online};
  return {online, static_cast<std::uint64_t>(CPU_COUNT(&allowed))};
}

service::ProcessUsage UsageOfProcess() {
  std::uint64_t all = 0, resident = 0, file_backed = 0;  // counted in pages
  std::ifstream("/proc/self/statm") >> all >> resident >> file_backed;
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto micros = [](timeval time) {
    return static_cast<std::uint64_t>(time.tv_sec * 1'000'000 + time.tv_usec);
  };
  utsname system{};
  ::uname(&system);
  std::error_code no_proc;  // The path is empty without /proc.
  return {.id = static_cast<std::uint64_t>(::getpid()),
          .resident_bytes = (resident - file_backed) * ::getpagesize(),
          .user_micros = micros(used.ru_utime),
          .system_micros = micros(used.ru_stime),
          .machine_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * ::getpagesize(),
          .os = std::string(system.sysname) + " " + system.release + " " + system.machine,
          .executable = std::filesystem::read_symlink("/proc/self/exe", no_proc),
          .is_supervised = std::getenv("NOTIFY_SOCKET") != nullptr};
}

Status NotifySupervisor(std::string_view state) {
  const char* named = std::getenv("NOTIFY_SOCKET");
  if (named == nullptr) return OkStatus();
  sockaddr_un address{.sun_family = AF_UNIX};
  const std::size_t size = offsetof(sockaddr_un, sun_path) +
                           std::string_view(named).copy(address.sun_path, sizeof address.sun_path);
  if (address.sun_path[0] == '@') address.sun_path[0] = 0;
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const bool sent = fd >= 0 && ::sendto(fd, state.data(), state.size(), 0,
                                        reinterpret_cast<sockaddr*>(&address), size) >= 0;
  const int error = errno;
  if (fd >= 0) ::close(fd);
  return sent ? OkStatus() : PosixError("writing to NOTIFY_SOCKET", error);
}

void ReleaseFreeMemory(std::uint64_t accounted) {
  constexpr std::uint64_t kSlack = 16u << 20;  // allows for stacks and other fixed costs
  if (UsageOfProcess().resident_bytes > accounted + kSlack) ::malloc_trim(0);
}

std::string ReadSecret(const char* prompt) {
  if (::isatty(STDIN_FILENO) != 0) {
    const char* typed = ::getpass(prompt);
    return typed != nullptr ? typed : "";
  }
  std::string line;
  std::getline(std::cin, line);
  if (line.ends_with('\r')) line.pop_back();
  return line.starts_with("\xef\xbb\xbf") ? line.substr(3) : line;
}

}  // namespace beachdb::server
