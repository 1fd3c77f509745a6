#include "tools/beach/backup_archive.h"

#include <malloc.h>

#include <algorithm>
#include <thread>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/open_store.h"
#include "tools/beach/backup_keys.h"
#include "tools/beach/indexes.h"

namespace beachdb::tools {
namespace {

// Returns the name of an option in the arguments that only an archive has, or nullptr.
const char* OptionOfArchives(const BackupArguments& arguments) {
  if (!arguments.key_file.empty()) return "--key-file";
  if (arguments.at) return "--at";
  if (arguments.timeline) return "--timeline";
  if (arguments.part.count > 1) return "--part";
  if (arguments.events) return "--events";
  if (arguments.latest) return "--latest";
  if (arguments.age_max_ms) return "--max-age";
  if (arguments.no_restore) return "--no-restore";
  return arguments.temp_directory.empty() ? nullptr : "--temp-dir";
}

}  // namespace

Result<bool> NamesArchive(const BackupArguments& arguments) {
  const std::string& address = arguments.repository;
  const char* const option = OptionOfArchives(arguments);
  // If the directory cannot be listed, the command that follows reports why.
  const Result<std::vector<std::string>> names = PosixFileSystem().List(address);
  if (!names.ok()) return objects::IsUrl(address) || option != nullptr;
  if (std::find(names->begin(), names->end(), "REPOSITORY") == names->end()) {
    const auto is_of_archive = [](const std::string& name) {
      return name + "/" == archive::kLogsFolder || archive::ParseLogText(name).has_value();
    };
    return option != nullptr || std::any_of(names->begin(), names->end(), is_of_archive);
  }
  if (option == nullptr) return false;
  if (!arguments.key_file.empty()) {
    return Error(Code::kInvalidArgument, address +
                                             " is a repository, which is never encrypted: omit "
                                             "--key-file and BEACH_ARCHIVE_KEY_FILE");
  }
  return Error(
      Code::kInvalidArgument,
      fmt::format("{} needs an archive, but {} is a repository of backups: choose a backup "
                  "with --id",
                  option, address));
}

Result<SurveyedArchive> OpenArchive(const BackupArguments& arguments,
                                    std::optional<std::uint64_t> timeline) {
  // Many threads allocate the replies of the store. If each had an arena of its own, each would
  // keep the memory of its largest replies, which together is several times the read-ahead.
  ::mallopt(M_ARENA_MAX, 1);
  const std::string& address = arguments.repository;
  SurveyedArchive opened;
  ASSIGN_OR_RETURN(opened.store, OpenBackupStore(arguments));
  ASSIGN_OR_RETURN(opened.logs, archive::SurveyArchive(*opened.store, timeline));
  if (!opened.logs.empty()) return opened;
  const std::string url = opened.store->url();
  if (!objects::IsUrl(address)) {
    ASSIGN_OR_RETURN(const bool exists, PosixFileSystem().Exists(address));
    if (!exists) return Error(Code::kInvalidArgument, url + " does not exist: check the path");
  }
  return Error(Code::kInvalidArgument,
               timeline ? fmt::format("{} has no timeline {}: see beach backup list", url,
                                      archive::TimelineText(*timeline))
                        : url +
                              " holds no archive and no backups yet: wait for the first upload "
                              "of a new server, or else check the address and the server's log");
}

std::uint64_t SystemTimeMs() { return SystemClock().WallMicros() / 1000; }

Result<archive::Moment> ParseMomentOption(const std::string& option, const std::string& text) {
  return archive::ParseMoment(text, SystemTimeMs()).WithContext(option + ": ");
}

void StageProgress::Show(const archive::RestoreProgress& done) {
  using Stage = archive::RestoreProgress::Stage;
  if (!line_ || done.stage != stage_ || done.bytes < bytes_) {
    const char* const part = done.stage == Stage::kReadBase       ? "base"
                             : done.stage == Stage::kReadSegments ? "writes"
                                                                  : "database";
    line_.emplace(console_, fmt::format("{}: {}", what_, part), Progress::kBytes);
  }
  stage_ = done.stage;
  bytes_ = done.bytes;
  line_->Show(done.bytes, done.part, done.whole);
}

archive::RestoreOptions RestoreOptionsWith(StageProgress& progress) {
  archive::RestoreOptions options;
  options.database.write_buffer = options.database.memory_budget / 4;
  options.database.compaction_threads =
      std::clamp(static_cast<int>(std::thread::hardware_concurrency()) - 1, 1, 4);
  options.database.environment = &SystemEnvironment();
  options.network = &net::PosixNetwork();
  options.restart_indexes = RestartIndexes;
  options.progress = [&progress](const archive::RestoreProgress& done) { progress.Show(done); };
  return options;
}

Result<archive::RestoreRequest> RestoreRequestOf(const BackupArguments& arguments) {
  archive::RestoreRequest request{.timeline = arguments.timeline};
  if (arguments.id != 0) request.base = arguments.id;
  if (arguments.at) {
    ASSIGN_OR_RETURN(const archive::Moment moment, ParseMomentOption("--at", *arguments.at));
    RETURN_IF_ERROR(request.SetMoment(moment));
  }
  if (request.position && !request.position->IsComplete()) {
    return Error(
        Code::kInvalidArgument,
        "--at: this position lacks some shards: name a time, or a position from beach backup list");
  }
  return request;
}

std::string SayWarnings(const std::vector<std::string>& warnings) {
  std::vector<std::string> quoted;
  for (const std::string& warning : warnings) {
    Say("beach", "warning: " + warning);
    quoted.push_back(JsonText(warning));
  }
  return JsonArray(quoted);
}

}  // namespace beachdb::tools
