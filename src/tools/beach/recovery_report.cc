#include "tools/beach/recovery_report.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_query.h"

namespace beachdb::tools {
namespace {

// The word for one key and the JSON field of the total, in the order of undo::KeyOutcome.
constexpr std::array<std::pair<const char*, const char*>, undo::kKeyOutcomes> kKeyOutcomeNames = {{
    {"restored", "restored"},
    {"removed", "removed"},
    {"already_recovered", "already_recovered"},
    {"expired", "expired"},
    {"conflict", "conflicts"},
    {"failed", "failed"},
}};
constexpr std::string_view kStartOfKeyList = R"({"keys":[)";

}  // namespace

void RecoveryReport::Show(Line line, std::uint64_t count) {
  // The progress would erase the end of the list, whose last line may be unfinished.
  if (has_listed_ && style_.is_json && console_.out_is_terminal()) return;
  std::optional<Progress>& progress = lines_.at(static_cast<std::size_t>(line));
  if (!progress && line == Line::kKeys) {
    progress.emplace(console_, style_.is_dry_run ? "checking" : "recovering", "keys");
  } else if (!progress) {
    progress.emplace(console_,
                     line == Line::kStaged ? "sending a large key" : "reading the archive",
                     Progress::kBytes);
  }
  progress->Show(count, read_.shards_done, read_.shards > 1 ? read_.shards : 0);
}

void RecoveryReport::ShowReading(const history::Progress& done) {
  read_ = done;
  if (staged_bytes_ == 0 && (keys_ == 0 || done.stage == history::Progress::Stage::kReadSegments))
    Show(Line::kDownload, done.bytes);
}

void RecoveryReport::ShowStaged(std::uint64_t bytes) {
  staged_bytes_ += bytes;
  if (bytes > 0) Show(Line::kStaged, staged_bytes_);
}

void RecoveryReport::AddKey(const undo::KeyChange& change, undo::KeyResult result) {
  const auto outcome = static_cast<std::size_t>(result.outcome);
  ++counts_.at(outcome);
  if (result.retracted) {
    std::uint64_t& count = counts_.at(static_cast<std::size_t>(*result.retracted));
    count -= std::min<std::uint64_t>(count, 1);
  }
  if (change.receipts > 0) {
    const bool are_back = result.outcome == undo::KeyOutcome::kRestored ||
                          result.outcome == undo::KeyOutcome::kAlreadyRecovered;
    receipts_ += result.outcome == undo::KeyOutcome::kRestored ? change.receipts : 0;
    result.detail +=
        fmt::format("{}{} the jobs of {}", result.detail.empty() ? "" : "; ",
                    are_back ? "with" : "it lacks", Counted(change.receipts, "receipt"));
  }
  staged_bytes_ = 0;
  lines_.back().reset();
  ++keys_;
  const bool is_listed =
      style_.lists_all || change.receipts > 0 || result.outcome >= undo::KeyOutcome::kConflict;
  if (is_listed && console_.out_is_terminal()) {
    for (std::optional<Progress>& line : lines_) line.reset();
  } else {
    Show(Line::kKeys, keys_);
  }
  if (!is_listed) return;
  if (style_.is_json) {
    console_.WriteLine(std::exchange(has_listed_, true) ? "," : kStartOfKeyList);
    JsonObject key;
    key.Add("outcome", kKeyOutcomeNames.at(outcome).first)
        .Add("database", change.database)
        .Bytes("key", change.key);
    console_.Write(key.Add("detail", result.detail).Text());
  } else {
    PrintLine(result, fmt::format("db {}  {}", change.database, Readable(change.key)));
  }
}

void RecoveryReport::AddDefinition(const undo::Definition& definition,
                                   const undo::KeyResult& result) {
  const auto outcome = static_cast<std::size_t>(result.outcome);
  ++definition_counts_.at(outcome);
  const bool has_database = definition.kind != undo::Definition::Kind::kLibrary;
  JsonObject json;
  json.Add("outcome", kKeyOutcomeNames.at(outcome).first).Add("kind", definition.kind_name());
  if (has_database) json.Add("database", definition.database);
  definitions_.push_back(json.Bytes("name", definition.name).Add("detail", result.detail).Text());
  if (style_.is_json) return;
  for (std::optional<Progress>& line : lines_) line.reset();
  PrintLine(result, fmt::format("{} {}{}", definition.kind_name(), Readable(definition.name),
                                has_database ? fmt::format(" of db {}", definition.database) : ""));
}

void RecoveryReport::PrintLine(const undo::KeyResult& result, const std::string& subject) const {
  const char* word = kKeyOutcomeNames.at(static_cast<std::size_t>(result.outcome)).first;
  if (style_.is_dry_run && result.outcome == undo::KeyOutcome::kRestored) word = "restore";
  if (style_.is_dry_run && result.outcome == undo::KeyOutcome::kRemoved) word = "remove";
  console_.Write(
      fmt::format("{:<8}  {}{}\n", word, subject,
                  result.detail.empty() ? "" : ForTerminal("  (" + result.detail + ")")));
}

void RecoveryReport::PrintTotals() const {
  using enum undo::KeyOutcome;
  if (!definitions_.empty()) {
    console_.WriteLine(fmt::format("{} {} of {} indexes, aliases and libraries",
                                   style_.is_dry_run ? "would restore" : "restored",
                                   Grouped(DefinitionsWith(kRestored)),
                                   Grouped(definitions_.size())));
  }
  if (keys_ == 0) return console_.WriteLine("no selected key has changed between --from and --to");
  std::string line =
      fmt::format("{} {}, {} {}; {}", style_.is_dry_run ? "would restore" : "restored",
                  Counted(CountOf(kRestored), "key"), style_.is_dry_run ? "remove" : "removed",
                  Grouped(CountOf(kRemoved)), Counted(CountOf(kConflict), "conflict"));
  for (const auto& [outcome, words] :
       {std::pair(kFailed, "failed"), std::pair(kAlreadyRecovered, "already recovered"),
        std::pair(kExpired, "expired in the meantime (see --ttl)")}) {
    if (CountOf(outcome) > 0) line += fmt::format(", {} {}", Grouped(CountOf(outcome)), words);
  }
  console_.WriteLine(line);
}

Result<ExitCode> RecoveryReport::Finish(const Result<history::Coverage>& read) {
  using enum undo::KeyOutcome;
  for (std::optional<Progress>& line : lines_) line.reset();
  if (!read.ok() && keys_ == 0 && definitions_.empty()) return read.error();
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start_;
  JsonObject totals = read.ok() ? ReportCoverage(*read) : JsonObject();
  if (style_.is_json) {
    totals.Add("dry_run", style_.is_dry_run).Add("complete", read.ok());
    for (std::size_t i = 0; i < counts_.size(); ++i)
      totals.Add(kKeyOutcomeNames.at(i).second, counts_.at(i));
    totals.Add("receipts", receipts_).Raw("definitions", JsonArray(definitions_));
    if (!has_listed_) console_.Write(kStartOfKeyList);
    console_.WriteLine("]," + totals.Add("seconds", elapsed.count()).Text().substr(1));
  } else {
    if (read.ok())
      console_.WriteLine(fmt::format("{} in {:.1f} s", CoverageText(*read), elapsed.count()));
    PrintTotals();
    if (read.ok() && style_.is_dry_run &&
        CountOf(kRestored) + CountOf(kRemoved) + DefinitionsWith(kRestored) > 0)
      console_.WriteLine("this was a dry run: add --yes to apply these changes");
  }
  if (!read.ok())
    return read.error().WithContext(
        "the recovery is incomplete, and the same command continues it: ");
  if (CountOf(kFailed) + DefinitionsWith(kFailed) > 0) return kExitKeysFailed;
  return CountOf(kConflict) + DefinitionsWith(kConflict) > 0 ? kExitNotFound : kExitDone;
}

}  // namespace beachdb::tools
