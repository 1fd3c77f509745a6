#include "daemon/daemon.h"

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
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "daemon/access/existing_files.h"
#include "daemon/access/exposure.h"
#include "daemon/access/load_access.h"
#include "daemon/config.h"
#include "daemon/container_limits.h"
#include "daemon/http_routes.h"
#include "daemon/keep_option.h"
#include "daemon/log_writer.h"
#include "daemon/sentinel_server.h"
#include "daemon/startup/background.h"
#include "daemon/usage.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "http/http_server.h"
#include "inspector/page.h"
#include "io/lane_priority.h"
#include "io/posix_error.h"
#include "io/private_files.h"
#include "server_base/standalone_log.h"
#include "service/auth/access_directives.h"
#include "service/directives/directive_table.h"
#include "service/errors.h"
#include "service/saving/saves.h"
#include "service/service.h"
#include "service/time_units.h"
#include "text/encodings.h"

namespace beachdb::server {
namespace {

// ---- the process -------------------------------------------------------------------------------

// These functions wrap the process-wide facilities that beachd needs: signals, resource limits, the
// memory allocator, and notifications to systemd.

sigset_t AwaitedSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, signal);
  return signals;
}

// Raises the limit of open files, configures the allocator, and blocks the signals that AwaitSignal
// receives. REQUIRES: no other thread has been started.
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

enum class Signal : std::uint8_t { kNone, kStop, kReload };

// Waits for SIGHUP (kReload), or for SIGTERM or SIGINT (kStop). Returns kNone if no signal arrives
// within `nanos`.
Signal AwaitSignal(std::uint64_t nanos) {
  const sigset_t signals = AwaitedSignals();
  const timespec timeout{.tv_sec = static_cast<time_t>(nanos / service::kSecond),
                         .tv_nsec = static_cast<long>(nanos % service::kSecond)};
  const int signal = ::sigtimedwait(&signals, nullptr, &timeout);
  if (signal < 0) return Signal::kNone;
  return signal == SIGHUP ? Signal::kReload : Signal::kStop;
}

void SignalStop() { ::kill(::getpid(), SIGTERM); }

// Returns whether SIGTERM or SIGINT has arrived, and AwaitSignal has not returned it yet.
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

// Returns the fields that never change.
service::ProcessUsage DescribeProcess() {
  utsname system{};
  ::uname(&system);
  std::error_code no_proc;  // The path is empty without /proc.
  return {.machine_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * ::getpagesize(),
          .os = std::string(system.sysname) + " " + system.release + " " + system.machine,
          .executable = std::filesystem::read_symlink("/proc/self/exe", no_proc),
          .is_supervised = std::getenv("NOTIFY_SOCKET") != nullptr};
}

// Returns the resident memory without the pages of files, or 0 without /proc.
std::uint64_t ResidentBytes() {
  const int statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  if (statm < 0) return 0;
  char text[128] = {};
  const ssize_t got = ::read(statm, text, sizeof text - 1);
  ::close(statm);
  if (got <= 0) return 0;
  char* next = text;
  std::uint64_t pages[3] = {};  // all, the resident ones, and those of files
  for (std::uint64_t& count : pages) count = std::strtoull(next, &next, 10);
  return (pages[1] - pages[2]) * ::getpagesize();
}

service::ProcessUsage UsageOfProcess() {
  static const service::ProcessUsage description = DescribeProcess();
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto micros = [](timeval time) {
    return static_cast<std::uint64_t>(time.tv_sec * 1'000'000 + time.tv_usec);
  };
  service::ProcessUsage usage = description;
  usage.id = static_cast<std::uint64_t>(::getpid());
  usage.resident_bytes = ResidentBytes();
  usage.user_micros = micros(used.ru_utime);
  usage.system_micros = micros(used.ru_stime);
  return usage;
}

// Sends a state such as "READY=1" to systemd, as sd_notify(3) does. Does nothing if NOTIFY_SOCKET
// is not set.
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

// Returns the allocator's free pages to the operating system if the process's resident memory
// exceeds `accounted`, the number of bytes known to be in use, by more than 16 MiB.
void ReleaseFreeMemory(std::uint64_t accounted) {
  constexpr std::uint64_t kSlack = 16u << 20;  // allows for stacks and other fixed costs
  if (ResidentBytes() > accounted + kSlack) ::malloc_trim(0);
}

// Reads and returns one line of standard input. On a terminal, shows the prompt and hides the
// input.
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

// ---- the program -------------------------------------------------------------------------------

// Returns the exit code for an error. The codes are the same as in the beach tool.
int ExitCodeFor(const Error& error) {
  switch (error.code()) {
    case Code::kInvalidArgument:
      return 2;
    case Code::kCorruption:
      return 3;
    case Code::kBusy:
      return 5;
    case Code::kNotSupported:
      return 6;
    default:
      return 4;
  }
}

// Returns the remedy for damage in the data directory, or nothing if the error names its own.
std::string RemedyFor(const Error& error, const service::Settings& settings) {
  const std::string& directory = settings.dir;
  const auto says = [&](const std::string& text) {
    return error.message().find(text) != std::string::npos;
  };
  if (error.code() != Code::kCorruption || says("beach cluster")) return {};
  if (says("an empty directory") && !says("beach salvage")) return {};
  const auto has = [&](std::string_view name) {
    const Result<bool> exists = PosixFileSystem().Exists(JoinPath(directory, name));
    return exists.ok() && *exists;
  };
  // An unfinished restore can only be repeated, as the engine's error says.
  if (has(kRestoringName) && !has(kCurrentName)) return {};
  if (has(kNodeName))
    return "; if the other nodes have a quorum, run: beach cluster rejoin " + directory;
  if (!settings.archive.empty()) {
    return fmt::format(
        "; the archive may have the lost writes, so first try: beach backup restore {} NEW; "
        "otherwise save what can be read with `beach salvage {} NEW`, and give that new database "
        "another archive prefix",
        settings.archive, directory);
  }
  if (says("beach salvage " + directory)) return {};
  return "; restore a backup, or save what can be read: beach salvage " + directory + " NEW";
}

class Daemon {
 public:
  Daemon(const Invocation& invocation, const ContainerLimits& limits,
         const service::Settings& settings)
      : invocation_(invocation), limits_(limits), loaded_(settings), settings_(settings) {
    if (settings_.reactors == 0) settings_.reactors = std::max<std::uint64_t>(processors_ / 3, 1);
  }

  Status Run(const Access& access, BackgroundProcess& background) {
    if (const std::string line = DescribeLimits(settings_, limits_); !line.empty())
      logger().Info(line);
    ReportOnConfiguration();
    HideExistingFilesFromOthers(settings_, logger());
    // Start the HTTP server before opening the database, so that health probes are answered during
    // a long recovery.
    server_.ReplaceAccess(access);
    for (const std::string& warning : access.warnings) logger().Warning(warning);
    if (KeepsHttpClosed(settings_, access)) settings_.http_port = service::kPortOff;
    ASSIGN_OR_RETURN(auto http_listeners,
                     ListenOn(net::PosixNetwork(), settings_, settings_.http_port));
    std::string token;
    if (NeedsHttpToken(settings_)) {
      ASSIGN_OR_RETURN(token, service::GeneratePassword(kHttpTokenDigits));
    }
    const std::string page = http_listeners.empty()
                                 ? ""
                                 : inspector::PageUrl(access.tls ? "https" : "http",
                                                      http_listeners.front()->address(), token);
    RETURN_IF_ERROR(http_.Start(std::move(http_listeners), access.tls, token));
    std::vector<std::unique_ptr<net::Listener>> sentinel_listeners;
    if (settings_.cluster != service::kClusterOff) {
      ASSIGN_OR_RETURN(sentinel_listeners,
                       ListenOn(net::PosixNetwork(), settings_, settings_.sentinel_port));
    }
    if (Status started = server_.Start(access); !started.ok()) {
      if (started.error().code() != Code::kShutDown || !IsStopPending()) return started;
      logger().Info("stopped; the next start loads Redis's files from their beginning");
      return OkStatus();
    }
    RETURN_IF_ERROR(sentinel_.Start(std::move(sentinel_listeners), access.tls));
    http_.NoteDatabaseOpen();
    if (settings_.insecure != 0 && access.users.empty())
      logger().Warning("insecure: authentication is off, so every client has full access");
    if (const auto warning = NoPasswordWarning(server_.service())) logger().Warning(*warning);
    std::string where;
    for (const char* name : {"bind", "port", "http-port", "unix-socket", "dir"}) {
      const std::string value = (*service::FindSetting(name))->Get(settings_);
      if (!value.empty()) where += fmt::format(" {}={}", name, value);
    }
    if (settings_.plain_port != service::kPortOff)
      where += fmt::format(" plain-port={}", std::uint64_t{settings_.plain_port});
    if (!page.empty()) logger().Info("the inspector is at " + page);
    const auto announce = [&](std::string_view state) {
      logger().Info(fmt::format("beachd {} {}{}:{}", service::Version(), state,
                                access.tls ? ", with TLS" : "", where));
    };
    // As in Redis, this is no error: its usual file names a path that a container cannot write.
    if (const Status written = background.WritePidFile(settings_.pid_file); !written.ok())
      logger().Warning(written.error().message());
    const auto announce_ready = [&] {
      announce("is ready");
      // Programs that start a Redis for their tests wait for these words, some with the star.
      if (!invocation_.starts_like_redis()) return;
      const char* const kind = access.tls ? "tls" : "tcp";
      logger().Info(fmt::format("* Ready to accept connections {}",
                                settings_.port == service::kPortOff ? "unix" : kind));
    };
    bool was_waiting = server_.is_in_lobby();
    was_waiting ? announce("waits for its peers") : announce_ready();
    // A waiting node reports its start too, or the supervisor would end it after a timeout.
    Notify("READY=1");
    RETURN_IF_ERROR(background.ReleaseParent());
    for (Signal signal{}; (signal = AwaitSignal(kReleaseInterval)) != Signal::kStop;) {
      if (was_waiting && !server_.is_in_lobby()) {
        was_waiting = false;
        announce_ready();
      }
      ReleaseFreeMemory(AccountedMemory());
      if (!page.empty()) site_.RecordSample();
      if (signal != Signal::kReload) continue;
      const Status reloaded = Reload();
      reloaded.ok() ? logger().Info("reloaded")
                    : logger().Log(LogLevel::kError, "not reloaded: " + reloaded.error().message());
    }
    logger().Info("stopping");
    Notify("STOPPING=1");
    RETURN_IF_ERROR(server_.Stop([this] {
      sentinel_.Stop();
      http_.Stop();
    }));
    logger().Info("stopped; everything is on stable storage");
    return OkStatus();
  }

  const Logger& logger() { return server_.service().logger; }

 private:
  static constexpr std::uint64_t kReleaseInterval = 2 * service::kSecond;

  std::uint64_t AccountedMemory() {
    const auto memory_of = [](const service::Shard& shard) {
      const Stats stats = shard.db.Current()->GetStats();
      return stats.memtable_bytes + stats.table_memory_bytes + stats.block_cache_bytes;
    };
    std::uint64_t bytes = server_.service().memory.used() + memory_of(server_.service().shard());
    for (const auto& replica : server_.replicas()) bytes += memory_of(*replica);
    return bytes;
  }

  // Ends a node of a cluster that cannot go on. A graceful stop could wait for a broken disk, and
  // is not needed, because the Raft log holds everything that the node has acknowledged.
  [[noreturn]] void EndAtOnce(const Error& cause) {
    logger().Log(LogLevel::kError, "this node must stop: " + cause.ToString());
    log_writer_.Close();
    _exit(ExitCodeFor(cause));
  }

  void Notify(std::string_view state) {
    if (const Status sent = NotifySupervisor(state); !sent.ok())
      logger().Warning(sent.error().message());
  }

  // Reloads the configuration after SIGHUP. A value that was set with CONFIG SET is kept, unless
  // the same option has also changed in the file. If the reload fails, the old configuration stays
  // in effect.
  Status Reload() {
    using enum service::Setting::Changes;
    ASSIGN_OR_RETURN(service::Settings next, LoadSettings(invocation_, limits_));
    if (next.tls_cert.empty() != loaded_.tls_cert.empty())
      return service::InvalidArgument("turning TLS on or off needs a restart");
    std::vector<const service::Setting*> changed;
    for (const service::Setting& setting : service::AllSettings()) {
      if (setting.Get(next) == setting.Get(loaded_)) continue;
      if (setting.changes == kAnyTime) changed.push_back(&setting);
      const bool toggles_peer_tls = setting.text == &service::Settings::peer_ca &&
                                    next.peer_ca.empty() != loaded_.peer_ca.empty();
      if (setting.changes != kAtStart && !toggles_peer_tls) continue;
      logger().Warning(
          fmt::format("{} stays {} until a restart", setting.name, setting.Get(loaded_)));
      RETURN_IF_ERROR(setting.Set(next, setting.Get(loaded_)));
    }
    ASSIGN_OR_RETURN(const Access access, LoadAccess(next));
    RETURN_IF_ERROR(CheckAccessChange(server_.service(), next, access));
    if (next.sentinel_password_hash.empty() && !loaded_.sentinel_password_hash.empty())
      return service::InvalidArgument("removing sentinel-password-hash needs a restart");
    // Apply the new configuration. None of the following steps can fail, so a reload is never
    // applied partially. ReplaceAccess also gives the HTTP server the new certificates, because
    // both servers share one TLS context.
    server_.ReplaceAccess(access);
    for (const std::string& warning : access.warnings) logger().Warning(warning);
    sentinel_.ReplacePassword(next.sentinel_password_hash);
    ReloadOptions(changed, next);
    if (ArchiveView* const archive = server_.service().shard().archive)
      archive->SetKeepFlag(KeepFlagOf(next));
    ReloadIgnoredValues(next);
    service::ReloadAccessValues(settings_.access, next.access);
    settings_.warnings = next.warnings;
    loaded_ = next;
    ReportOnConfiguration();
    return OkStatus();
  }

  void ReloadIgnoredValues(const service::Settings& next) {
    for (const service::DirectiveSpec& directive : service::AllDirectives()) {
      auto value = next.ignored.Get(directive.name);
      if (value != loaded_.ignored.Get(directive.name))
        settings_.ignored.Set(directive.name, std::move(value));
    }
  }

  void ReportOnConfiguration() {
    if (const std::string line = DescribeIgnoredDirectives(loaded_); !line.empty())
      logger().Info(line);
    for (const std::string& warning : ConfigWarnings(settings_, limits_)) logger().Warning(warning);
  }

  void ReloadOptions(const std::vector<const service::Setting*>& changed,
                     const service::Settings& next) {
    for (const service::Setting* setting : changed) {
      if (!IsStoredOption(*setting)) settings_.*setting->number = next.*setting->number;
    }
    if (next.save_points.ToString() != loaded_.save_points.ToString()) {
      settings_.save_points = next.save_points;
      server_.service().saves->Wake();
    }
    if (const Status reloaded = server_.ReloadFlags(next); !reloaded.ok())
      logger().Warning("send SIGHUP again to store the flags: " + reloaded.error().message());
  }

  const Invocation& invocation_;
  const ContainerLimits limits_;
  const std::uint64_t processors_ = limits_.processors.value_or(Processors().allowed);
  // The settings as last loaded from the flags, the environment and the file.
  service::Settings loaded_;
  service::Settings settings_;  // The settings in effect, including changes made with CONFIG SET.
  LogWriter log_writer_{settings_, invocation_.has_redis_name ? STDOUT_FILENO : STDERR_FILENO};
  StandaloneLog log_{SystemClock()};
  Server server_{settings_,
                 {.environment = SystemEnvironment(),
                  .network = net::PosixNetwork(),
                  .log = log_,
                  .sink = std::bind_front(&LogWriter::Log, &log_writer_),
                  .ask_to_stop = SignalStop,
                  .usage = UsageOfProcess,
                  .on_fatal = std::bind_front(&Daemon::EndAtOnce, this),
                  .processors = processors_,
                  .prepare_engine_thread = TakePriorityOf,
                  .should_stop = IsStopPending}};
  ServerSite site_{server_.service(), server_.archive_search()};
  HttpServer http_{site_, net::PosixNetwork()};
  SentinelServer sentinel_{server_.service(), net::PosixNetwork()};
};

Result<int> Print(const std::string& text) {
  if (std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return 0;
  return Error(Code::kIoError, "cannot write to standard output");
}

// Programs that start redis-server take the first number of this line as its version.
std::string VersionLine(const Invocation& invocation, std::string_view version) {
  if (!invocation.has_redis_name) return fmt::format("beachd {}\n", version);
  return fmt::format("Redis server v={} compatible: beachd {}\n", service::kRedisVersion, version);
}

Result<int> RunInvocation(std::string_view program, const std::vector<std::string_view>& words,
                          std::string_view version) {
  using enum Invocation::Action;
  ASSIGN_OR_RETURN(const Invocation invocation, ParseInvocation(words, program));
  if (invocation.action == kHelp) return Print(HelpText());
  if (invocation.action == kMan) return Print(ManualPage());
  if (invocation.action == kVersion) return Print(VersionLine(invocation, version));
  if (invocation.action == kHashPassword) {
    const std::string password = ReadSecret("password: ");
    ASSIGN_OR_RETURN(const std::string hash, password.empty()
                                                 ? service::InvalidArgument("the password is empty")
                                                 : service::HashPassword(password));
    return Print(hash + "\n");
  }
  const ContainerLimits limits = ReadContainerLimits(PosixFileSystem(), Processors());
  ASSIGN_OR_RETURN(const service::Settings settings, LoadSettings(invocation, limits));
  ASSIGN_OR_RETURN(const Access access, LoadAccess(settings));
  RETURN_IF_ERROR(CheckArchiveSettings(settings));
  if (invocation.action == kCheckConfig) {
    RETURN_IF_ERROR(CheckArchiveSecrets(settings));
    for (const std::string& warning : access.warnings)
      std::fprintf(stderr, "beachd: warning: %s\n", Readable(warning).c_str());
    for (const std::string& warning : ConfigWarnings(settings, limits))
      std::fprintf(stderr, "beachd: warning: %s\n", Readable(warning).c_str());
    if (const std::string line = DescribeIgnoredDirectives(settings); !line.empty())
      std::fprintf(stderr, "beachd: %s\n", line.c_str());
    return Print(SettingsAsToml(settings));
  }

  HideNewFilesFromOthers();
  RETURN_IF_ERROR(CheckLogFile(settings.log_file));
  PrepareProcess();
  BackgroundProcess background;
  RETURN_IF_ERROR(background.Fork(settings));
  Daemon daemon(invocation, limits, settings);
  const Status ran = daemon.Run(access, background);
  if (ran.ok()) return 0;
  const std::string reason = ran.ToString() + RemedyFor(ran.error(), settings);
  daemon.logger().Log(LogLevel::kError, reason);
  // The terminal or the journal should show the reason too.
  if (!settings.log_file.empty()) return Error(ran.error().code(), TextForLog(settings, reason));
  return ExitCodeFor(ran.error());
}

}  // namespace

int RunBeachd(int argc, char** argv, const char* version) {
  const Result<int> code = RunInvocation(argv[0], {argv + 1, argv + argc}, version);
  if (code.ok()) return *code;
  std::fprintf(stderr, "beachd: %s\n", Readable(code.error().message()).c_str());
  return ExitCodeFor(code.error());
}

}  // namespace beachdb::server
