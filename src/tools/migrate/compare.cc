// Implements `beach compare`, which prints the differences that comparison.h finds among the keys,
// and those among the function libraries and the search indexes.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/numbers.h"
#include "tools/beach/indexes.h"
#include "tools/beach/remote.h"
#include "tools/cli/progress.h"
#include "tools/migrate/comparison.h"
#include "tools/migrate/migrate.h"
#include "tools/migrate/server_data.h"

namespace beachdb::tools {
namespace {

class DifferenceReport {
 public:
  DifferenceReport(const Common& common, Comparison& comparison, Console& console)
      : common_(common), comparison_(comparison), console_(console) {}

  Status CompareKeys() {
    Progress progress(console_, "comparing", "keys");
    return comparison_.CompareAll(
        [&](std::int64_t database, const KeyDifferences& differences) -> Result<bool> {
          for (const auto& [key, difference] : differences) Report(database, key, difference);
          progress.Show(comparison_.keys(), 0, 0);
          return !console_.closed();
        });
  }

  // Reports the function libraries that differ. Returns false if a server refuses to list them.
  Result<bool> CompareLibraries() {
    std::set<std::pair<std::string, std::string>>
        expected;  // Primaries may differ from each other.
    for (RedisNode& node : comparison_.redis().all) {
      const Result<Libraries> listed = ListLibraries(node.connection);
      if (!listed.ok()) return SkipLibraries(listed.error());
      expected.insert(listed->begin(), listed->end());
    }
    const Answer list = comparison_.beachd().Call({"FUNCTION", "LIST", "WITHCODE"});
    if (!list.status.ok()) return SkipLibraries(list.status.error());
    const Libraries found = LibrariesOf(list);
    std::map<std::string, std::string> faults;
    for (const auto& library : found) faults[library.first] = "it exists only in BeachDB";
    for (const auto& library : expected) faults.erase(library.first);
    for (const auto& [name, code] : expected) {
      if (!found.contains(name)) {
        faults[name] = "it is missing in BeachDB";
      } else if (found.at(name) != code) {
        faults[name] = "the code differs";
      }
    }
    for (const auto& [name, fault] : faults) {
      ++differences_;
      console_.WriteLine(common_.json
                             ? JsonObject().Bytes("library", name).Add("difference", fault).Text()
                             : fmt::format("function library '{}': {}", EscapeBytes(name), fault));
    }
    return true;
  }

  // Reports the indexes of the source that `beachd` lacks.
  Status CompareIndexes() {
    const auto listed = ListSearchIndexes(comparison_.redis().all.front().connection);
    if (!listed.ok()) {
      if (listed.error().code() != Code::kInvalidArgument) return listed.error();
      Say("beach", "note: the search indexes were not compared: " + listed.error().message());
      return OkStatus();
    }
    const IndexDefinitions& expected = *listed;
    if (expected.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const std::unique_ptr<Remote> beachd, Remote::Connect(common_));
    ASSIGN_OR_RETURN(const IndexDefinitions found, IndexesOfServer(*beachd));
    for (const IndexDefinition& index : expected) {
      const auto same_name =
          std::ranges::find(found, index.RecordKey(), &IndexDefinition::RecordKey);
      const bool is_missing = same_name == found.end();
      if (index.arguments.empty() && !is_missing) {
        Say("beach", "note: " + index.Describe() + " exists, but its schema was not compared");
      } else if (is_missing || *same_name != index) {
        const std::string fault =
            is_missing ? "it is missing in BeachDB" : "the schema or the aliases differ";
        ++differences_;
        console_.WriteLine(common_.json ? JsonObject()
                                              .Raw("database", std::to_string(index.database))
                                              .Bytes("index", index.name)
                                              .Add("difference", fault)
                                              .Text()
                                        : index.Describe() + ": " + fault);
      }
    }
    return OkStatus();
  }

  std::uint64_t differences() const { return differences_; }

 private:
  // Returns false for a refusal, and the error if a server is unavailable.
  static Result<bool> SkipLibraries(const Error& error) {
    if (error.code() == Code::kIoError || error.code() == Code::kBusy) return error;
    Say("beach", "note: cannot list the function libraries: " + error.message());
    return false;
  }

  void Report(std::int64_t database, const std::string& key, const std::string& difference) {
    ++differences_;
    console_.WriteLine(common_.json ? JsonObject()
                                          .Raw("database", std::to_string(database))
                                          .Bytes("key", key)
                                          .Add("difference", difference)
                                          .Text()
                                    : fmt::format("database {}, key '{}': {}", database,
                                                  EscapeBytes(key), difference));
  }

  const Common& common_;
  Comparison& comparison_;
  Console& console_;
  std::uint64_t differences_ = 0;
};

}  // namespace

Outcome Compare(const Common& common, const CompareArguments& arguments, Console& console) {
  RETURN_IF_ERROR(CheckWholeServer(common, "compare"));
  ASSIGN_OR_RETURN(const std::unique_ptr<Comparison> comparison,
                   Comparison::Connect(common, arguments.source,
                                       {.ttl_tolerance_ms = arguments.ttl_tolerance_ms}));
  if (const Status is_primary = CheckIsPrimary(comparison->redis().all.front().info);
      !is_primary.ok())
    Say("beach", "note: " + is_primary.error().message() + "; compare the primary before a switch");
  DifferenceReport report(common, *comparison, console);
  RETURN_IF_ERROR(report.CompareKeys());
  ASSIGN_OR_RETURN(const bool has_compared_libraries, report.CompareLibraries());
  RETURN_IF_ERROR(report.CompareIndexes());
  const std::uint64_t keys = comparison->keys();
  const std::uint64_t differences = report.differences();
  const std::uint64_t in_detail = comparison->differences_in_detail();
  if (in_detail > 0) {
    Say("beach", fmt::format("note: in {}, the delivery counts or the consumers without pending "
                             "entries differ; Redis does not replicate all changes to them",
                             Counted(in_detail, "stream")));
  }
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("compared", keys)
                          .Add("different", differences)
                          .Add("libraries_compared", has_compared_libraries)
                          .Text());
  } else {
    console.WriteLine(
        fmt::format("compared {} of Redis: {}{}", Counted(keys, "key"),
                    differences == 0 ? "no differences" : Counted(differences, "difference"),
                    has_compared_libraries ? "" : "; the function libraries were not compared"));
  }
  return differences == 0 ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
