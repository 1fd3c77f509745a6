#include "tools/crash/controller.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/try.h"
#include "io/clock.h"
#include "tools/crash/oracle.h"

namespace beachdb::tools::crash {
namespace {

using nlohmann::json;

// A worker that prints nothing for this many milliseconds is considered hung.
constexpr std::uint64_t kSilenceMax = 60'000;

// A handle through which the crash harness starts, talks to and kills one worker process.
//
// The destructor kills the worker if it is still running and waits for it to exit, so that no
// worker outlives the harness. No other process is ever signalled.
//
// This class is not thread-safe.
class Child {
 public:
  // Starts `program worker` with BEACHDB_FAILPOINTS set to `failpoints`. The worker's stderr is
  // appended to `error_file`.
  static Result<Child> Start(const std::string& program, const std::string& failpoints,
                             const std::string& error_file);
  Child(Child&& other) noexcept;
  Child& operator=(Child&&) = delete;
  Child(const Child&) = delete;
  ~Child();

  // Writes to the worker's standard input. Returns false if the worker has exited.
  bool Send(std::string_view text) const;

  enum class Read : std::uint8_t { kLine, kEnd, kTimeout };
  // Reads the next line of the worker's output, without the newline. Returns kEnd once the worker
  // has closed its output. An incomplete last line is discarded.
  Read NextLine(std::string* line, std::uint64_t timeout_ms);

  void Kill();
  // Waits until the worker exits, and returns its status from waitpid(2).
  int Wait();

 private:
  Child(pid_t pid, int in, int out) : pid_(pid), in_(in), out_(out) {}

  pid_t pid_;
  int in_;   // the pipe to the worker's standard input
  int out_;  // the pipe from the worker's standard output
  std::string buffer_;
  std::optional<int> status_;
};

Error SystemError(const std::string& what) {
  return {Code::kIoError, what + ": " + std::strerror(errno)};
}

Result<Child> Child::Start(const std::string& program, const std::string& failpoints,
                           const std::string& error_file) {
  std::array<int, 2> to{};
  std::array<int, 2> from{};
  if (pipe2(to.data(), O_CLOEXEC) != 0) return SystemError("pipe");
  if (pipe2(from.data(), O_CLOEXEC) != 0) return SystemError("pipe");
  const int errors = open(error_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (errors < 0) return SystemError("open " + error_file);
  const pid_t pid = fork();
  if (pid < 0) return SystemError("fork");
  if (pid == 0) {
    // This is the child process. Calling setenv between fork and exec is safe only because the
    // parent has a single thread.
    dup2(to[0], STDIN_FILENO);
    dup2(from[1], STDOUT_FILENO);
    dup2(errors, STDERR_FILENO);
    setenv("BEACHDB_FAILPOINTS", failpoints.c_str(), 1);
    execl(program.c_str(), program.c_str(), "worker", static_cast<char*>(nullptr));
    _exit(127);
  }
  close(to[0]);
  close(from[1]);
  close(errors);
  return Child(pid, to[1], from[0]);
}

Child::Child(Child&& other) noexcept
    : pid_(std::exchange(other.pid_, -1)),
      in_(other.in_),
      out_(other.out_),
      buffer_(std::move(other.buffer_)),
      status_(other.status_) {}

Child::~Child() {
  if (pid_ < 0) return;
  Kill();
  Wait();
  close(in_);
  close(out_);
}

bool Child::Send(std::string_view text) const {
  while (!text.empty()) {
    const ssize_t written = write(in_, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

Child::Read Child::NextLine(std::string* line, std::uint64_t timeout_ms) {
  for (;;) {
    const std::size_t end = buffer_.find('\n');
    if (end != std::string::npos) {
      *line = buffer_.substr(0, end);
      buffer_.erase(0, end + 1);
      return Read::kLine;
    }
    pollfd readable{.fd = out_, .events = POLLIN, .revents = 0};
    const int ready = poll(&readable, 1, static_cast<int>(timeout_ms));
    if (ready < 0 && errno == EINTR) continue;
    if (ready == 0) return Read::kTimeout;
    std::array<char, 1u << 16> bytes;
    const ssize_t size = read(out_, bytes.data(), bytes.size());
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) return Read::kEnd;
    buffer_.append(bytes.data(), static_cast<std::size_t>(size));
  }
}

void Child::Kill() {
  if (!status_) kill(pid_, SIGKILL);
}

int Child::Wait() {
  while (!status_) {
    int status = 0;
    if (waitpid(pid_, &status, 0) == pid_) status_ = status;
  }
  return *status_;
}

std::string Line(const json& value) { return value.dump() + "\n"; }

class Run {
 public:
  Run(const Workshop& workshop, const Scenario& scenario)
      : workshop_(workshop),
        scenario_(scenario),
        // The database is two levels below the working directory, and neither level exists yet. The
        // test therefore also covers the creation of a missing parent directory.
        database_(workshop.directory + "/new/db"),
        copy_(workshop.directory + "/copy"),
        errors_(workshop.directory + "/workers.stderr") {}

  Result<ScenarioResult> Live() {
    for (const Cycle& cycle : scenario_.cycles) {
      CycleResult& result = result_.cycles.emplace_back();
      ASSIGN_OR_RETURN(std::string wrong, LiveCycle(cycle, result));
      if (wrong.empty()) {
        ASSIGN_OR_RETURN(wrong, Check(cycle, result));
      }
      if (!wrong.empty()) {
        result_.failure = fmt::format("cycle {} of {}: {}{}", result_.cycles.size(),
                                      scenario_.cycles.size(), wrong, LastWords());
        break;
      }
    }
    return std::move(result_);
  }

 private:
  // The following functions return a description of the failure that they found, or "" if there is
  // none.
  Result<std::string> LiveCycle(const Cycle& cycle, CycleResult& result);
  std::string Listen(const Cycle& cycle, Child& worker, CycleResult& result);
  std::string JudgeEnd(int status, bool killed, CycleResult& result);
  Result<std::string> Check(const Cycle& cycle, CycleResult& result);
  std::string Gather(Child& worker, State& found);
  void NoteHits(const Event& event);

  static std::vector<Fate> FatesOf(const Cycle& cycle, const CycleResult& result);
  std::string LastWords() const;

  const Workshop& workshop_;
  const Scenario& scenario_;
  const std::string database_;
  const std::string copy_;
  const std::string errors_;
  Oracle oracle_;
  ScenarioResult result_;
  bool killed_ = false;  // whether the controller killed the worker in this cycle
};

Result<std::string> Run::LiveCycle(const Cycle& cycle, CycleResult& result) {
  ASSIGN_OR_RETURN(Child worker,
                   Child::Start(workshop_.program, "count;" + cycle.failpoints, errors_));
  killed_ = false;
  std::string orders = Line({{"role", "write"},
                             {"directory", database_},
                             {"settings", ToJson(cycle.settings)},
                             {"threads", scenario_.threads},
                             {"close", cycle.ending == Ending::kClose}});
  for (const Op& op : cycle.ops) orders += Line(ToJson(op));
  // Ignore a failure to send. It means that the worker has already died, which Listen detects when
  // the worker's output ends.
  static_cast<void>(worker.Send(orders + "{\"go\":true}\n"));
  const auto kill_soon = [&] {
    SystemClock().SleepNanos(cycle.delay_micros * 1000);
    worker.Kill();
    killed_ = true;
  };
  if (cycle.ending == Ending::kKillAtStart) kill_soon();
  std::string wrong = Listen(cycle, worker, result);
  if (!wrong.empty()) return wrong;
  return JudgeEnd(worker.Wait(), killed_, result);
}

// Records the events that the worker process prints, until its output ends. If `cycle` specifies
// that the worker must be killed, this method kills the worker at the specified point.
std::string Run::Listen(const Cycle& cycle, Child& worker, CycleResult& result) {
  std::uint64_t answers = 0;
  std::string line;
  for (;;) {
    const Child::Read read = worker.NextLine(&line, kSilenceMax);
    if (read == Child::Read::kEnd) return {};
    if (read == Child::Read::kTimeout) {
      worker.Kill();
      return fmt::format("the worker hangs: it printed nothing for {} s", kSilenceMax / 1000);
    }
    const json value = json::parse(line, nullptr, false);
    if (value.is_discarded()) return "the worker printed invalid JSON: " + line;
    const Event event = EventFromJson(value);
    result.events.push_back(event);
    NoteHits(event);
    if (event.kind == "ack" || event.kind == "fail") ++answers;
    const bool now = (cycle.ending == Ending::kKillAtAck && answers == cycle.answers &&
                      (event.kind == "ack" || event.kind == "fail")) ||
                     (event.kind == "done" && cycle.ending != Ending::kClose);
    if (now && !killed_) {
      if (cycle.ending == Ending::kKillAtAck) SystemClock().SleepNanos(cycle.delay_micros * 1000);
      worker.Kill();
      killed_ = true;
    }
  }
}

void Run::NoteHits(const Event& event) {
  const auto it = event.hits.find(scenario_.point);
  if (it != event.hits.end() && it->second > 0) result_.point_hit = true;
}

std::string Run::JudgeEnd(int status, bool killed, CycleResult& result) {
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
    const std::string& armed = scenario_.cycles[result_.cycles.size() - 1].failpoints;
    if (killed) {
      result.end = "killed by the harness";
      return {};
    }
    if (armed.find("=crash") == std::string::npos)
      return "the worker was killed by another process";
    result.end = "died at a failpoint";
    // Count the crash as a hit of the failpoint under test only if that failpoint was armed in this
    // cycle. Otherwise a different failpoint caused the crash.
    if (!scenario_.point.empty() && armed.find(scenario_.point + "=crash") != std::string::npos) {
      result_.point_hit = true;
    }
    return {};
  }
  if (WIFSIGNALED(status)) return fmt::format("the worker died of signal {}", WTERMSIG(status));
  result.end = fmt::format("exit {}", WEXITSTATUS(status));
  if (WEXITSTATUS(status) != 0) return "the worker ended with " + result.end;
  const bool may_fail = !scenario_.cycles[result_.cycles.size() - 1].failpoints.empty();
  for (const Event& event : result.events) {
    const bool failed =
        event.kind == "fail" || event.kind == "open_failed" || event.kind == "close_failed";
    if (failed && !may_fail) return fmt::format("{}: {}", event.kind, event.message);
  }
  return {};
}

std::vector<Fate> Run::FatesOf(const Cycle& cycle, const CycleResult& result) {
  std::map<std::uint64_t, Fate> by_op;
  for (const Event& event : result.events) {
    if (event.kind == "start" || event.kind == "fail") by_op[event.op] = Fate::kUncertain;
    if (event.kind == "ack") by_op[event.op] = Fate::kAcknowledged;
  }
  std::vector<Fate> fates;
  for (const Op& op : cycle.ops) {
    const auto it = by_op.find(op.id);
    fates.push_back(it == by_op.end() ? Fate::kNotStarted : it->second);
  }
  return fates;
}

// Verifies the contents of the database after a worker has run. The check opens a copy of the
// database, so that the original stays as the crash left it. The next worker must then recover the
// original with failpoints armed.
Result<std::string> Run::Check(const Cycle& cycle, CycleResult& result) {
  std::error_code failed;
  std::filesystem::remove_all(copy_, failed);
  const bool there = std::filesystem::exists(database_, failed);
  if (there) std::filesystem::copy(database_, copy_, failed);
  if (failed) return Error(Code::kIoError, copy_ + ": " + failed.message());
  ASSIGN_OR_RETURN(Child worker, Child::Start(workshop_.program, "", errors_));
  std::string orders = Line({{"role", "check"},
                             {"directory", copy_},
                             {"original", database_},
                             {"settings", ToJson(cycle.settings)}});
  std::set<std::string> keys;
  for (const Op& op : cycle.ops) {
    for (const Change& change : op.changes) keys.insert(change.key);
  }
  for (const std::string& key : keys) orders += Line({{"key", BytesToJson(key)}});
  static_cast<void>(worker.Send(orders + "{\"go\":true}\n"));
  State found;
  std::string wrong = Gather(worker, found);
  if (!wrong.empty()) return wrong;
  const int status = worker.Wait();
  if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
    return fmt::format("the checking process died: status {:#x}", status);
  }
  result.entries = found.size();
  return oracle_.Judge(cycle.ops, FatesOf(cycle, result), found).value_or("");
}

// Reads the output of the process that checks the database, and stores the records that it reports
// in `found`.
std::string Run::Gather(Child& worker, State& found) {
  std::string line;
  std::string last;
  for (;;) {
    const Child::Read read = worker.NextLine(&line, kSilenceMax);
    if (read == Child::Read::kTimeout) return "the checking process hangs";
    if (read == Child::Read::kEnd) {
      return last == "checked" ? "" : "the checking process died after: " + last;
    }
    const json value = json::parse(line, nullptr, false);
    if (value.is_discarded()) return "invalid JSON: " + line;
    last = value.value("event", "");
    if (last == "entry") {
      found.emplace(BytesFromJson(value.at("key")), BytesFromJson(value.at("value")));
    }
    if (last == "open_failed")
      return "the database cannot be reopened: " + value.value("message", "");
    if (last == "problem") return value.value("message", "");
  }
}

// Returns the last part of what the workers wrote to stderr. That text may contain a failed CHECK
// or a sanitizer report.
std::string Run::LastWords() const {
  constexpr std::size_t kShown = 4000;  // the maximum number of bytes to return
  std::ifstream in(errors_);
  std::ostringstream text;
  text << in.rdbuf();
  std::string words = text.str();
  if (words.size() > kShown) words = "..." + words.substr(words.size() - kShown);
  return words.empty() ? "" : "; stderr of the workers: " + words;
}

}  // namespace

Result<ScenarioResult> RunScenario(const Workshop& workshop, const Scenario& scenario) {
  std::error_code failed;
  std::filesystem::remove_all(workshop.directory, failed);
  if (!failed) std::filesystem::create_directories(workshop.directory, failed);
  if (failed) return Error(Code::kIoError, workshop.directory + ": " + failed.message());
  return Run(workshop, scenario).Live();
}

}  // namespace beachdb::tools::crash
