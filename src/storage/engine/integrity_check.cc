#include "engine/integrity_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "engine/tree_check.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest_dump.h"
#include "read/value_cursor.h"
#include "recovery/checked_logs.h"
#include "sstable/table_iterator.h"
#include "tree/read_state.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSmallFileMax = 4096;  // the size limit of CURRENT and IDENTITY, in bytes

// Follows the references of one table, and adds them to `live`, which has one element for each
// value table. Returns false if the table cannot be read to its end.
bool FollowReferencesOf(const ReadState& state, TableSlot& slot, std::vector<ValueCount>& live,
                        VerifyReport& report) {
  const auto table = slot.Open();
  if (!table.ok()) return false;
  ValueCursor values(state, ScanKind::kNoFill);
  std::string first_problem;
  std::uint64_t lost = 0;
  TableIterator entry(**table, ScanKind::kCompact);
  for (entry.SeekToFirst(); entry.Valid(); entry.Next()) {
    const Kind kind = TrailerKind(entry.trailer());
    if (!IsReference(kind)) continue;
    const Reference reference = ReferenceIn(kind, entry.value());
    if (const std::size_t i = state.version->FindOrigin(reference.origin); i < live.size()) {
      live[i] += ValueCount::Of(reference);
    }
    const auto value = values.Read(entry.user_key(), TrailerSeqno(entry.trailer()), reference);
    if (value.ok() || lost++ > 0) continue;
    first_problem = fmt::format("{}: the value of '{}' cannot be read: {}", (*table)->path(),
                                EscapeBytes(entry.user_key()), value.error().message());
  }
  if (lost > 1)
    first_problem += fmt::format("; {} more values of this table cannot be read", lost - 1);
  if (lost > 0) report.problems.push_back(first_problem);
  return entry.status().ok();
}

// Checks the references of all levels against the value tables, for VerifyDepth::kTree.
// Reads the value of every reference, and recounts the live values of every value table. Adds a
// problem to `report` for each table with references that lead nowhere, and for each wrong count.
// A table that cannot be read is skipped, because the check of that file reports it.
void CheckReferences(const ReadState& state, VerifyReport& report) {
  const std::vector<ValueTable>& tables = state.version->values;
  std::vector<ValueCount> live(tables.size());
  bool complete = true;
  for (const LevelView& level : state.levels) {
    for (const TableRef& slot : level.tables()) {
      if (slot->file().references.values == 0) continue;
      complete = FollowReferencesOf(state, *slot, live, report) && complete;
    }
  }
  for (std::size_t i = 0; complete && i < tables.size(); ++i) {
    if (live[i] == tables[i].live()) continue;
    report.problems.push_back(fmt::format("{}: the levels refer to {} of it, the manifest says {}",
                                          TableName(tables[i].file->number), live[i].ToString(),
                                          tables[i].live().ToString()));
  }
}

std::string PathOf(const EngineContext& context, std::string_view name) {
  return JoinPath(context.directory, name);
}

template <typename T>
void Expect(VerifyReport& report, const std::string& path, std::string_view what, const T& found,
            const T& recorded) {
  if (found == recorded) return;
  report.problems.push_back(path + ": " + std::string(what) + " is " + found +
                            ", the manifest says " + recorded);
}

std::string Hex8(std::uint32_t number) { return fmt::format("{:08x}", number); }

// `values` is the manifest's record of the table if it is a value table, and otherwise nullptr.
void CheckTable(TableSlot& slot, const ValueTable* values, VerifyReport& report) {
  ++report.files;
  const auto opened = slot.Open();
  if (!opened.ok()) {
    report.problems.push_back(opened.error().message());
    return;
  }
  Table& table = **opened;
  const FileMetadata& recorded = slot.file();
  Table::VerifyResult found = table.Verify();
  report.bytes += recorded.size;
  report.blocks += found.blocks;
  report.entries += found.entries;
  const bool readable = found.problems.empty();
  std::move(found.problems.begin(), found.problems.end(), std::back_inserter(report.problems));
  if (!readable) return;
  const TableProperties& properties = table.properties();
  const std::string& path = table.path();
  Expect(report, path, "the number of entries", std::to_string(found.entries),
         std::to_string(recorded.entries));
  Expect(report, path, "the number of tombstones", std::to_string(properties.tombstones),
         std::to_string(recorded.tombstones));
  Expect(report, path, "the number of distinct keys", std::to_string(properties.distinct_keys),
         std::to_string(recorded.distinct_keys));
  const auto in_quotes = [](std::string_view key) { return "'" + EscapeBytes(key) + "'"; };
  Expect(report, path, "the smallest key", in_quotes(properties.smallest_key),
         in_quotes(recorded.smallest));
  Expect(report, path, "the largest key", in_quotes(properties.largest_key),
         in_quotes(recorded.largest));
  Expect(report, path, "the smallest seqno",
         std::to_string(properties.smallest_seqno + recorded.base_seqno()),
         std::to_string(recorded.smallest_seqno));
  Expect(report, path, "the largest seqno",
         std::to_string(properties.largest_seqno + recorded.base_seqno()),
         std::to_string(recorded.largest_seqno));
  Expect(report, path, "the number of range tombstones",
         std::to_string(properties.range_tombstones), std::to_string(recorded.range_tombstones));
  const auto role = [](bool holds_values) {
    return std::string(holds_values ? "a value table" : "a table of a level");
  };
  Expect(report, path, "the file", role(properties.job.is_value_table), role(values != nullptr));
  Expect(report, path, "the sum of its references", found.references.ToString(),
         recorded.references.ToString());
  if (values != nullptr) {
    Expect(report, path, "the size of its values", std::to_string(properties.raw_value_bytes),
           std::to_string(values->total.bytes));
  }
  Expect(report, path, "the checksum of the whole file", Hex8(found.file_checksum),
         Hex8(recorded.checksum));
}

Status CheckManifest(EngineContext& context, std::uint64_t live_manifest, VerifyReport& report) {
  report.files += 3;
  const std::string current_path = PathOf(context, kCurrentName);
  ASSIGN_OR_RETURN(const std::string current, context.fs.ReadFile(current_path, kSmallFileMax));
  const auto number = DecodeCurrent(current);
  if (!number.ok()) {
    report.problems.push_back(context.directory + "/" + number.error().message());
    return OkStatus();
  }
  if (*number != live_manifest) {
    report.problems.push_back(current_path + ": names " + ManifestName(*number) +
                              ", the live one is " + ManifestName(live_manifest));
  }
  ASSIGN_OR_RETURN(const std::string identity,
                   context.fs.ReadFile(PathOf(context, kIdentityName), kSmallFileMax));
  const auto id = DecodeIdentity(identity);
  if (!id.ok()) {
    report.problems.push_back(context.directory + "/" + id.error().message());
  } else if (*id != context.database) {
    report.problems.push_back(PathOf(context, kIdentityName) + ": names " + FormatDatabaseId(*id) +
                              ", this database is " + FormatDatabaseId(context.database));
  }
  const std::string manifest_path = PathOf(context, ManifestName(live_manifest));
  ASSIGN_OR_RETURN(const std::uint64_t problems,
                   DumpManifest(context.fs, manifest_path, {}, [](const DumpLine&) {}));
  ASSIGN_OR_RETURN(const std::uint64_t size, context.fs.FileSize(manifest_path));
  report.bytes += current.size() + identity.size() + size;
  if (problems > 0) {
    report.problems.push_back(manifest_path + ": " + std::to_string(problems) +
                              " problems; manifest_dump shows them");
  }
  return OkStatus();
}

// Checks the WAL by running recovery without applying the records. Damage to acknowledged writes is
// reported, but the incomplete tail of a log that is being written is not.
Status CheckLogs(EngineContext& context, LsmTree& tree, VerifyReport& report) {
  const Logger silent([](LogLevel, std::string_view) {});
  // Read the WAL up to three times before reporting corruption, because a concurrent write can
  // cause a false alarm. A record that is still being written looks damaged. If a later record
  // states that the damaged record was already synced, the reader reports corruption. A false alarm
  // disappears on a retry, but real corruption does not.
  constexpr int kLooksMax = 3;
  for (int look = 1;; ++look) {
    const std::vector<std::uint64_t> logs = tree.LogNumbers();
    if (logs.empty()) return OkStatus();
    const auto read = RecoverCheckedLogs(
        context.fs, context.directory, context.database, tree.manifest_state(), logs, silent,
        [](Seqno, std::uint64_t, std::string_view) { return OkStatus(); });
    if (read.ok()) {
      report.files += logs.size();
      report.bytes += read->bytes;
      return OkStatus();
    }
    // Retry with a fresh list of logs, because a flush may have made one of them obsolete.
    if (look < kLooksMax) continue;
    // Ignore the error if the set of WAL files has changed, because a flush may have removed the
    // file that could not be read.
    if (tree.LogNumbers() != logs) return OkStatus();
    if (read.error().code() != Code::kCorruption) return read.error();
    report.files += logs.size();
    report.problems.push_back(read.error().message());
    return OkStatus();
  }
}

}  // namespace

VerifyReport CheckTableContents(LsmTree& tree, const VerifyOptions& options) {
  VerifyReport report;
  const ReadStateRef state = tree.TakeCurrent();
  std::uint64_t whole = SizeOf(state->version->AllFiles());
  std::uint64_t done = 0;
  if (options.depth == VerifyDepth::kTree) whole *= 2;
  const auto passed = [&](const FileMetadata& file) {
    done += file.size;
    if (options.progress) options.progress(done, whole);
  };
  for (const LevelView& level : state->levels) {
    for (const TableRef& slot : level.tables()) {
      CheckTable(*slot, nullptr, report);
      passed(slot->file());
    }
  }
  for (std::size_t i = 0; i < state->values.size(); ++i) {
    CheckTable(*state->values[i], &state->version->values[i], report);
    passed(state->values[i]->file());
  }
  if (options.depth == VerifyDepth::kTree) {
    CheckTree(*state, passed, report);
    CheckReferences(*state, report);
    for (const TableRef& slot : state->values) passed(slot->file());
  }
  return report;
}

Result<VerifyReport> CheckIntegrity(EngineContext& context, LsmTree& tree,
                                    const VerifyOptions& options) {
  VerifyReport report = CheckTableContents(tree, options);
  RETURN_IF_ERROR(tree.HoldManifest(
      [&](std::uint64_t number) { return CheckManifest(context, number, report); }));
  RETURN_IF_ERROR(CheckLogs(context, tree, report));
  return report;
}

}  // namespace beachdb
