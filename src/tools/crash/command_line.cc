#include "tools/crash/command_line.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/try.h"
#include "io/clock.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/progress.h"
#include "tools/crash/campaign.h"
#include "tools/crash/controller.h"
#include "tools/crash/worker.h"

namespace beachdb::tools::crash {
namespace {

constexpr const char* kAbout =
    R"(Kills processes that write to a real database, and checks the data that they leave.

Worker processes run a workload that is generated from a seed. Each worker is killed at a failpoint
or at a random moment, and another process then opens the database. It must find every acknowledged
operation, each unfinished operation completely or not at all, and no other data. Forward scans,
reverse scans and lookups must agree, and a deep Verify must find no problem.

The page cache survives when a process dies, so this program tests process crashes. It does not
test power loss.)";

constexpr const char* kFooter = R"(Examples:
  crash run                                     every failpoint and random kills (about a minute)
  crash run --profile full --seed 7             several times as many scenarios
  crash run --crash-point flush_after_publish   crash at one failpoint (may be repeated)
  crash run --fault-point wal_sync --threads 4  inject an error at one failpoint
  crash run --seconds 600 --seed 100            repeat for ten minutes, with seeds 100, 101, ...
  crash replay failure.json --attempts 20       repeat a recorded scenario until it fails

Exit codes: 0 all checks passed; 1 a check failed (the artifact file has the details), or a
failpoint was never hit; 2 invalid command line or artifact; 4 the harness itself could not run.)";

struct Arguments {
  CampaignOptions campaign;
  std::string directory;
  std::string artifact = "crash-failure.json";
  bool keep_artifact = false;
  std::uint64_t seconds = 0;
  std::uint64_t attempts = 1;
};

// The totals of a run. They are printed in the summary line, which `make soak` also reads.
struct Tally {
  std::uint64_t scenarios = 0, cycles = 0, crashes = 0, kills = 0, errors_hit = 0, operations = 0;
  std::set<std::string> crashed_at, failed_at;

  void Add(const Scenario& scenario, const ScenarioResult& result) {
    ++scenarios;
    cycles += result.cycles.size();
    for (const CycleResult& cycle : result.cycles) {
      if (cycle.end == "died at a failpoint") ++crashes;
      if (cycle.end == "killed by the harness") ++kills;
      for (const Event& event : cycle.events) operations += event.kind == "ack" ? 1 : 0;
    }
    if (!result.point_hit) return;
    const bool error = scenario.name.find("=error") != std::string::npos;
    errors_hit += error ? 1 : 0;
    (error ? failed_at : crashed_at).insert(scenario.point);
  }
};

Status WriteFile(const std::string& path, const std::string& text) {
  std::ofstream out(path, std::ios::trunc);
  out << text;
  out.close();
  if (!out) return Error(Code::kIoError, "writing " + path + " failed");
  return OkStatus();
}

Result<Workshop> OpenWorkshop(const Arguments& arguments) {
  std::error_code failed;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", failed);
  if (failed) return Error(Code::kIoError, "/proc/self/exe: " + failed.message());
  std::string directory = arguments.directory;
  if (directory.empty()) {
    directory = (std::filesystem::temp_directory_path() / fmt::format("beachdb-crash-{}", getpid()))
                    .string();
  }
  return Workshop{.program = program.string(), .directory = directory};
}

// Fails if the working directory of the harness holds files that the harness did not create. The
// harness is about to empty the directory, which would delete those files.
Status CheckDirectory(const Workshop& workshop) {
  std::error_code failed;
  if (!std::filesystem::exists(workshop.directory, failed)) return OkStatus();
  for (const auto& entry : std::filesystem::directory_iterator(workshop.directory, failed)) {
    const std::string name = entry.path().filename().string();
    if (name == "new" || name == "copy" || name == "workers.stderr") continue;
    return Error(
        Code::kInvalidArgument,
        workshop.directory + " holds " + name +
            ", which this program did not create: give --dir a directory that may be emptied");
  }
  return OkStatus();
}

std::string ReplayLine(const std::string& artifact) {
  return "replay: crash replay " + artifact + " --attempts 20";
}

void PrintSummary(const Tally& tally, std::uint64_t seed, double seconds) {
  std::printf(
      "PROOF crash seed=%llu scenarios=%llu cycles=%llu crashes=%llu kills=%llu errors=%llu "
      "operations=%llu crash_points=%zu/%zu fault_points=%zu/%zu seconds=%.1f\n",
      static_cast<unsigned long long>(seed), static_cast<unsigned long long>(tally.scenarios),
      static_cast<unsigned long long>(tally.cycles), static_cast<unsigned long long>(tally.crashes),
      static_cast<unsigned long long>(tally.kills),
      static_cast<unsigned long long>(tally.errors_hit),
      static_cast<unsigned long long>(tally.operations), tally.crashed_at.size(),
      CrashPoints().size(), tally.failed_at.size(), FaultPoints().size(), seconds);
}

// Runs one scenario and returns whether it passed. A failed scenario is saved with its result in a
// JSON file, which `crash replay` can run again.
Result<bool> LiveOne(const Workshop& workshop, const Scenario& scenario, const Arguments& arguments,
                     Tally& tally) {
  ASSIGN_OR_RETURN(ScenarioResult result, RunScenario(workshop, scenario));
  tally.Add(scenario, result);
  if (result.failure.empty() && !scenario.point.empty() && !result.point_hit) {
    result.failure = scenario.point + " was never hit: the workload does not reach it";
  }
  const bool failed = !result.failure.empty();
  if (failed) {
    std::printf("FAILED %s (seed %llu): %s\n", scenario.name.c_str(),
                static_cast<unsigned long long>(scenario.seed), result.failure.c_str());
    std::printf("%s\n", ReplayLine(arguments.artifact).c_str());
  }
  if (failed || arguments.keep_artifact) {
    RETURN_IF_ERROR(WriteFile(arguments.artifact, WriteArtifact({scenario, std::move(result)})));
  }
  return !failed;
}

Result<ExitCode> RunCampaign(const Arguments& arguments) {
  ASSIGN_OR_RETURN(const Workshop workshop, OpenWorkshop(arguments));
  RETURN_IF_ERROR(CheckDirectory(workshop));
  const std::uint64_t started = SystemClock().MonotonicNanos();
  const auto seconds = [started] {
    return static_cast<double>(SystemClock().MonotonicNanos() - started) / 1e9;
  };
  Tally tally;
  bool good = true;
  const Console console;
  Progress progress(console, "crashing ", "scenarios");
  CampaignOptions round = arguments.campaign;
  do {
    const std::vector<Scenario> scenarios = PlanCampaign(round);
    const std::uint64_t before = tally.scenarios;
    for (const Scenario& scenario : scenarios) {
      ASSIGN_OR_RETURN(good, LiveOne(workshop, scenario, arguments, tally));
      progress.Show(tally.scenarios, tally.scenarios - before, scenarios.size());
      // The time limit does not apply to the first round of scenarios, so that every failpoint is
      // tested at least once.
      const bool time_is_up = round.seed != arguments.campaign.seed &&
                              seconds() >= static_cast<double>(arguments.seconds);
      if (!good || time_is_up) break;
    }
    ++round.seed;
  } while (good && seconds() < static_cast<double>(arguments.seconds));
  PrintSummary(tally, arguments.campaign.seed, seconds());
  if (!good) return kExitNotFound;  // After a failure, keep the files for debugging.
  std::error_code ignored;
  std::filesystem::remove_all(workshop.directory, ignored);
  return kExitDone;
}

Result<ExitCode> Replay(const Arguments& arguments) {
  std::ifstream in(arguments.artifact);
  if (!in) return Error(Code::kInvalidArgument, arguments.artifact + ": cannot be read");
  std::ostringstream text;
  text << in.rdbuf();
  ASSIGN_OR_RETURN(const Artifact artifact,
                   ReadArtifact(text.str()).WithContext(arguments.artifact + ": "));
  ASSIGN_OR_RETURN(const Workshop workshop, OpenWorkshop(arguments));
  RETURN_IF_ERROR(CheckDirectory(workshop));
  std::printf("recorded: %s\n",
              artifact.result.failure.empty() ? "no failure" : artifact.result.failure.c_str());
  for (std::uint64_t attempt = 1; attempt <= arguments.attempts; ++attempt) {
    ASSIGN_OR_RETURN(const ScenarioResult result, RunScenario(workshop, artifact.scenario));
    if (result.failure.empty()) continue;
    std::printf("attempt %llu: FAILED %s: %s\nthe files are in %s\n",
                static_cast<unsigned long long>(attempt), artifact.scenario.name.c_str(),
                result.failure.c_str(), workshop.directory.c_str());
    return kExitNotFound;
  }
  std::printf("%llu attempts: no failure\n", static_cast<unsigned long long>(arguments.attempts));
  std::error_code ignored;
  std::filesystem::remove_all(workshop.directory, ignored);
  return kExitDone;
}

void AddRun(CLI::App& app, Arguments& arguments) {
  static const std::map<std::string, Profile> kProfiles = {{"ci", Profile::kCi},
                                                           {"full", Profile::kFull}};
  CampaignOptions& campaign = arguments.campaign;
  CLI::App* command = app.add_subcommand("run", "generate and run crash scenarios");
  command->add_option("--seed", campaign.seed, "the seed for workloads and kill times; default 1");
  command->add_option("--profile", campaign.profile, "ci (default) or full")
      ->transform(CLI::CheckedTransformer(kProfiles))
      ->option_text("ci|full");
  command
      ->add_option("--crash-point", campaign.crash_points,
                   "crash only at this failpoint; may be repeated")
      ->check(CLI::IsMember(CrashPoints()))
      ->option_text("NAME");
  command
      ->add_option("--fault-point", campaign.fault_points,
                   "inject errors only at this failpoint; may be repeated")
      ->check(CLI::IsMember(FaultPoints()))
      ->option_text("NAME");
  command->add_option("--threads", campaign.threads, "threads per worker; default: 1 or 3")
      ->check(CLI::Range(1, 64));
  command->add_option("--ops", campaign.ops, "operations per worker process; default 200")
      ->check(CLI::PositiveNumber);
  command->add_option("--random-kills", campaign.random_kills, "number of random-kill cycles")
      ->check(CLI::PositiveNumber);
  command
      ->add_option("--seconds", arguments.seconds,
                   "continue with the following seeds for this many seconds")
      ->check(CLI::PositiveNumber);
  command
      ->add_option("--dir", arguments.directory,
                   "a directory for the databases; emptied before each scenario")
      ->option_text("DIR");
  command
      ->add_option("--artifact", arguments.artifact,
                   "the file that records a failed scenario; default crash-failure.json")
      ->option_text("FILE");
  command->add_flag("--always", arguments.keep_artifact,
                    "write the artifact of the last scenario even if it passed");
}

void AddReplay(CLI::App& app, Arguments& arguments) {
  CLI::App* command = app.add_subcommand("replay", "run a recorded scenario again");
  command->add_option("ARTIFACT", arguments.artifact)->required();
  command->add_option("--attempts", arguments.attempts, "the maximum number of runs; default 1")
      ->check(CLI::PositiveNumber);
  command->add_option("--dir", arguments.directory)->option_text("DIR");
}

}  // namespace

int RunCrash(int argc, char** argv, const char* version) {
  Arguments arguments;
  CLI::App app(kAbout, "crash");
  app.footer(kFooter);
  app.set_version_flag("--version", std::string("crash ") + version);
  app.require_subcommand(1);
  AddRun(app, arguments);
  AddReplay(app, arguments);
  app.add_subcommand("worker",
                     "internal: run a worker that reads its workload from standard input");
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& e) {  // CLI11 throws this for --help and --version.
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    return Fail("crash",
                Error(Code::kInvalidArgument, fmt::format("{}; see crash --help", e.what())));
  }
  // Ignore SIGPIPE, so that writing to the pipe of a dead worker does not kill this process.
  std::signal(SIGPIPE, SIG_IGN);
  if (app.got_subcommand("worker")) return RunWorker();
  const auto outcome = app.got_subcommand("run") ? RunCampaign(arguments) : Replay(arguments);
  if (!outcome.ok()) return Fail("crash", outcome.error());
  return *outcome;
}

}  // namespace beachdb::tools::crash
