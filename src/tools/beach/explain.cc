#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "types/description.h"

namespace beachdb::tools {
namespace {

void Print(const Common& common, const std::string& text, const std::string& json,
           Console& console) {
  if (common.json) {
    console.WriteLine(json);
  } else {
    console.Write(text);
  }
}

// Returns a hint to run `beach compact` if the scan's trace shows that a compaction would make the
// scan faster. Otherwise returns an empty string.
std::string Conclusion(const ScanExplanation& scan) {
  // Suggest a compaction if level 0 has at least this many sorted runs. Each run slows the scan
  // down, because the scan must merge all runs at every step.
  constexpr std::uint64_t kManyRuns = 4;
  constexpr std::uint64_t kManyDead = 1000;
  const auto runs = static_cast<std::uint64_t>(
      std::count_if(scan.runs.begin(), scan.runs.end(),
                    [](const ExplainedRun& run) { return run.level == 0 && run.files > 0; }));
  const std::uint64_t dead =
      scan.tombstones + scan.older_versions + scan.range_deleted + scan.expired;
  std::string why;
  if (runs >= kManyRuns) why = Counted(runs, "run") + " of level 0 to merge";
  if (dead > scan.records && dead >= kManyDead) {
    why += (why.empty() ? "" : " and ") + Counted(dead, "dead entry") + " for " +
           Counted(scan.records, "record");
  }
  return why.empty() ? why : "\n" + why + ": `beach compact` makes such scans faster\n";
}

std::string Described(const KeyVersion& version) {
  switch (version.kind) {
    case VersionKind::kPut:
      return "value of " + Counted(version.value_bytes, "byte");
    case VersionKind::kDelete:
      return "deletion";
    case VersionKind::kPutExpiring:
      return fmt::format("value of {}, expires at {}", Counted(version.value_bytes, "byte"),
                         version.expires_at);
    case VersionKind::kDeleteRange:
      return "deletion of its range";
    case VersionKind::kPutMarked:
      return "marked put of " + Counted(version.value_bytes, "byte") +
             (version.expires_at != 0 ? fmt::format(", expires at {}", version.expires_at) : "");
  }
  return "unknown";
}

std::string PlaceOf(const KeyVersion& version) {
  if (version.level < 0) return "memory";
  return fmt::format("level {}, {}", version.level, TableName(version.table));
}

Status PrintExplained(const Common& common, Client::Words what, Console& console) {
  if (common.json) what.insert(what.begin(), "JSON");
  what.insert(what.begin(), "BEACH.EXPLAIN");
  ASSIGN_OR_RETURN(const std::string told, common.remote->AskText(what));
  Print(common, ForTerminal(told), told, console);
  return OkStatus();
}

}  // namespace

Outcome ExplainGet(const Common& common, const ExplainGetArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  if (common.remote != nullptr) {
    RETURN_IF_ERROR(PrintExplained(common, {"GET", key}, console));
    ASSIGN_OR_RETURN(const Answer exists, common.remote->Ask({"EXISTS", key}));
    return exists.integer == 1 ? kExitDone : kExitNotFound;
  }
  ASSIGN_OR_RETURN(GetExplanation explanation, db.local().Explain(key));
  std::optional<types::Metadata> metadata;
  if (explanation.value && types::TypeOfMetadata(*explanation.value)) {
    ASSIGN_OR_RETURN(metadata, db.MetadataOf(key));
  }
  RETURN_IF_ERROR(db.Close());
  if (metadata) {
    const std::string text = explanation.ToString() + types::CollectionLine(*metadata);
    explanation.value.reset();
    Print(common, text, types::WithCollection(explanation.ToJson(), *metadata), console);
    return kExitDone;
  }
  Print(common, explanation.ToString(), explanation.ToJson(), console);
  return explanation.value ? kExitDone : kExitNotFound;
}

Outcome ExplainScan(const Common& common, const ScanArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(const std::string prefix, ArgumentBytes(common, arguments.prefix));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  if (common.remote != nullptr) {
    const std::string limit = std::to_string(arguments.limit);
    Client::Words what = {"RANGE", from, to, "PREFIX", prefix};
    if (arguments.reverse) what.emplace_back("REV");
    if (arguments.limit > 0) what.insert(what.end(), {"LIMIT", limit});
    RETURN_IF_ERROR(PrintExplained(common, what, console));
    return kExitDone;
  }
  IteratorOptions bounds;
  bounds.lower = from;
  bounds.upper = to;
  bounds.prefix = prefix;
  ASSIGN_OR_RETURN(
      const ScanExplanation explanation,
      db.local().ExplainScan(bounds, arguments.reverse ? ScanOrder::kReverse : ScanOrder::kForward,
                             arguments.limit));
  RETURN_IF_ERROR(db.Close());
  Print(common, explanation.ToString() + Conclusion(explanation), explanation.ToJson(), console);
  return kExitDone;
}

Outcome History(const Common& common, const HistoryArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const std::vector<KeyVersion> versions, db.History(key));
  std::optional<types::Metadata> metadata;
  if (!versions.empty() && versions.front().kind == VersionKind::kPutMarked) {
    ASSIGN_OR_RETURN(metadata, db.MetadataOf(key));
  }
  RETURN_IF_ERROR(db.Close());
  for (const KeyVersion& version : versions) {
    const bool is_current_metadata = metadata && &version == versions.data();
    if (common.json) {
      console.WriteLine(is_current_metadata ? types::WithCollection(version.ToJson(), *metadata)
                                            : version.ToJson());
      continue;
    }
    console.WriteLine(
        fmt::format("seqno {:<12} {:<24} {}", version.seqno, Described(version), PlaceOf(version)));
    if (is_current_metadata) console.Write("  " + types::CollectionLine(*metadata));
  }
  if (versions.empty() && !common.json) {
    Say("beach", "no version of this key is stored: " + Readable(key));
  }
  return versions.empty() ? kExitNotFound : kExitDone;
}

}  // namespace beachdb::tools
