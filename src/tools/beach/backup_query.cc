#include "tools/beach/backup_query.h"

#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/strings.h"
#include "base/utc_time.h"
#include "service/keyspace.h"
#include "tools/beach/interruption.h"

namespace beachdb::tools {

CLI::Option* AddMomentOption(CLI::App& command, const char* name,
                             std::optional<archive::Moment>& moment, const char* about) {
  const auto take = [name, &moment](const std::string& text) {
    Result<archive::Moment> parsed = archive::ParseMoment(text, SystemTimeMs());
    if (!parsed.ok()) throw CLI::ValidationError(name, parsed.error().message());
    moment = *std::move(parsed);
  };
  return command.add_option_function<std::string>(name, take, about)->type_name("MOMENT");
}

CLI::Option* AddDatabaseOption(CLI::App& command, const char* name, std::optional<int>& database,
                               const char* about) {
  return AddNumber(command, name, 0, about, [name, &database](std::uint64_t number) {
    if (number >= service::kDatabases)
      throw CLI::ValidationError(name, fmt::format("expected 0 to 15, found {}", number));
    database = static_cast<int>(number);
  });
}

void AddIncompleteOption(CLI::App& command, bool& allows_incomplete) {
  command.add_flag("--allow-incomplete", allows_incomplete,
                   "go on with a warning if the archive or the moments leave out some writes");
}

void RefuseSelectOption(const CLI::App& backup) {
  if (backup.get_parent()->count("--select") > 0)
    throw CLI::ValidationError("--select", "use --database instead");
}

history::Source SourceOf(const SurveyedArchive& opened, const BackupArguments& arguments) {
  return {.store = opened.store.get(),
          .network = &net::PosixNetwork(),
          .environment = &SystemEnvironment(),
          .now_ms = SystemTimeMs(),
          .timeline = arguments.timeline,
          .logs = opened.logs};
}

history::Source SourceOf(const SurveyedArchive& opened, const BackupArguments& arguments,
                         Progress& progress) {
  history::Source source = SourceOf(opened, arguments);
  source.progress = [&progress](const history::Progress& done) {
    progress.Show(done.bytes, done.shards_done, done.shards > 1 ? done.shards : 0);
    return Interruption::Check();
  };
  return source;
}

history::CommandParts CommandPartsOf(const BackupArguments& arguments) {
  history::CommandParts parts;
  parts.url = arguments.repository;
  if (!arguments.key_file.empty())
    parts.options = "--key-file " + history::ShellWord(arguments.key_file);
  return parts;
}

std::string UndoCommand(const history::CommandParts& parts) {
  return history::BackupCommand("recover", parts) + " --connect ADDRESS";
}

std::string CoverageText(const history::Coverage& coverage) {
  return fmt::format("read timeline {} from {} to {}, and downloaded {}",
                     archive::TimelineText(coverage.timeline), TimeText(coverage.from_ms),
                     TimeText(coverage.to_ms), FormatBytes(coverage.bytes));
}

JsonObject ReportCoverage(const history::Coverage& coverage) {
  return JsonObject()
      .Add("timeline", archive::TimelineText(coverage.timeline))
      .Add("from_ms", coverage.from_ms)
      .Add("to_ms", coverage.to_ms)
      .Add("downloaded_bytes", coverage.bytes)
      .Raw("warnings", SayWarnings(coverage.warnings));
}

}  // namespace beachdb::tools
