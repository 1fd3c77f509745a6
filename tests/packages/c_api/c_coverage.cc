#include "tests/packages/c_api/c_coverage.h"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <string_view>

#include <fmt/format.h>

#include "tests/packages/c_api/header_reader.h"

namespace beachdb {
namespace {

namespace fs = std::filesystem;

// Maps each C++ class to the prefix of its members' C names. If a class has two prefixes, both C
// functions must exist.
const std::map<std::string, std::vector<std::string>>& Prefixes() {
  static const std::map<std::string, std::vector<std::string>> kPrefixes = {
      {"", {"beachdb_"}},
      {"Db", {"beachdb_"}},
      {"Error", {"beachdb_error_"}},
      {"Iterator", {"beachdb_iterator_"}},
      {"Keyspace", {"beachdb_keyspace_"}},
      {"PinnedValue", {"beachdb_pinned_"}},
      {"Snapshot", {"beachdb_snapshot_"}},
      {"Stats", {"beachdb_stats_"}},
      {"ValueStats", {"beachdb_value_stats_"}},
      {"VerifyReport", {"beachdb_verify_report_"}},
      {"WriteBatch", {"beachdb_batch_"}},
      {"BackupOptions", {"beachdb_backup_options_set_"}},
      {"Options", {"beachdb_options_set_"}},
      {"WriteOptions", {"beachdb_write_options_set_"}},
      {"ReadOptions", {"beachdb_read_options_set_", "beachdb_iterator_options_set_"}},
      {"IteratorOptions", {"beachdb_iterator_options_set_"}},
      {"ScanOptions", {"beachdb_iterator_options_set_"}},
      {"Code", {"BEACHDB_"}},
      {"Compression", {"BEACHDB_COMPRESSION_"}},
      {"Durability", {"BEACHDB_"}},
      {"LogLevel", {"BEACHDB_LOG_"}},
      {"LogOwner", {"BEACHDB_LOG_OWNER_"}},
      {"MemTableKind", {"BEACHDB_MEMTABLE_"}},
      {"ScanOrder", {"BEACHDB_SCAN_"}},
      {"BulkLoad", {"beachdb_bulk_load_"}},
      {"Change", {"beachdb_change_feed_"}},
      {"ChangeFeed", {"beachdb_change_feed_"}},
      {"ChangeFeedStats", {"beachdb_change_feed_stats_"}},
      {"ChangeKind", {"BEACHDB_CHANGE_"}},
      {"IngestMode", {"BEACHDB_INGEST_"}},
      {"PauseKind", {"BEACHDB_PAUSE_"}},
      {"Retries", {"beachdb_retries_"}},
      {"RequestKind", {"BEACHDB_REQUEST_"}},
      {"Transaction", {"beachdb_transaction_"}},
      {"TableFileBuilder", {"beachdb_table_file_"}},
      {"TableFileOptions", {"beachdb_table_file_options_set_"}},
  };
  return kPrefixes;
}

// Returns true if `member` is exempt from the check, because C offers it in another form or does
// not need it.
bool IsToldOtherwise(const Member& member) {
  static const std::set<std::string_view> kTold = {
      "Options::environment",  // takes a C++ object
      "TableFileOptions::environment",
      "BackupOptions::environment",
      "Error::WithContext",  // only needed to propagate errors in C++
      "OkStatus",            // is NULL in C
      "Db::GetStats",        // C has beachdb_stats_to_string and _to_json
      "Db::GetValueStats",
      "Db::RefuseMarkedValues",  // is called by every open in C
      "MarkedValueError",
      "Db::GetChangeFeedStats",
      "ChangeFeed::kForever",  // is BEACHDB_FOREVER
      "ChangeFeed::changes",   // C has beachdb_change_feed_count and one function for each field
      "kExplainedValueTables",
      "FindingName",      // appears in the JSON of an explanation
      "EventKindName",    // appears in the JSON of an event
      "VersionKindName",  // appears in the JSON of a key version
      // These are templates over C++ types. Other languages build keys themselves, as described in
      // docs/internals/formats/key.md.
      "KeyNumber",
      "EncodeKey",
      "DecodeKey",
  };
  // C returns a handle and an error handle instead of a Result. It receives statistics,
  // explanations and events as JSON. A separate test checks that the JSON names every statistic.
  static const std::set<std::string_view> kScopes = {
      "Result", "VerifyOptions", "VerifyDepth", "LevelStats", "TableStats", "ValueTableStats",
      "MemTableStats", "JobStats", "Event", "EventKind", "Finding", "VersionKind", "KeyVersion",
      "GetExplanation", "ScanExplanation", "ExplainedTable", "ExplainedRun", "ExplainedMemTable",
      "ExplainedLevel", "ExplainedBlock",
      "BatchBuilder",            // only chains calls, which C makes one by one
      "KeyWriter", "KeyReader",  // not needed, like EncodeKey
      // C uses plain arguments and beachdb_lookups_t instead of these structs.
      "BatchWrite", "KeyLookup", "LookupOptions", "RangeEstimate", "TransactOptions",
      "WriteRequest",    // is the plain struct beachdb_write_request_t
      "ChangePosition",  // is a string in C
      // C receives these reports as JSON, and progress as callback arguments.
      "BackupInfo", "BackupList", "BackupVerifyReport", "PruneReport", "BackupProgress"};
  const bool is_figure = (member.scope == "Stats" || member.scope == "ValueStats" ||
                          member.scope == "ChangeFeedStats") &&
                         member.kind == MemberKind::kField;
  return is_figure || kScopes.contains(member.scope) || kTold.contains(member.QualifiedName());
}

// Returns the C spelling of a member's name, so "MultiGet" becomes "multi_get". Enumerators and
// constants lose their leading k and become upper case.
std::string SnakeCase(const Member& member) {
  std::string name = member.name;
  const bool has_k = member.kind == MemberKind::kEnumerator || member.kind == MemberKind::kConstant;
  if (has_k && name.starts_with('k')) name.erase(0, 1);
  std::string snake;
  for (const char c : name) {
    const bool upper = std::isupper(static_cast<unsigned char>(c)) != 0;
    if (upper && !snake.empty() && snake.back() != '_') snake += '_';
    snake += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  if (has_k) {
    std::transform(snake.begin(), snake.end(), snake.begin(),
                   [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  }
  return snake;
}

std::string TextOf(const fs::path& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

// Returns the names of all BeachDB functions, enumerators and macros in c.h.
std::set<std::string> WordsOfC(const fs::path& path) {
  static const std::regex kComment("//[^\n]*");
  static const std::regex kWord(R"(\b(?:BEACHDB_[A-Z0-9_]+|beachdb_[a-z0-9_]+(?=\()))");
  const std::string text = std::regex_replace(TextOf(path), kComment, "");
  std::set<std::string> words;
  for (std::sregex_iterator it(text.begin(), text.end(), kWord), end; it != end; ++it) {
    words.insert(it->str());
  }
  return words;
}

}  // namespace

std::vector<std::string> CheckCCoverage(const fs::path& root) {
  const fs::path folder = root / "include" / "beachdb";
  const std::set<std::string> words = WordsOfC(folder / "c.h");
  std::vector<fs::path> headers;
  for (const auto& entry : fs::directory_iterator(folder)) {
    // client.h is skipped because C programs connect to the server with hiredis.
    const fs::path name = entry.path().filename();
    if (name != "c.h" && name != "client.h") headers.push_back(entry.path());
  }
  std::sort(headers.begin(), headers.end());

  std::vector<std::string> complaints;
  for (const fs::path& header : headers) {
    for (const Member& member : PublicMembers(TextOf(header))) {
      if (IsToldOtherwise(member)) continue;
      const std::string where =
          fmt::format("{}: {}", header.filename().string(), member.QualifiedName());
      const auto prefixes = Prefixes().find(member.scope);
      if (prefixes == Prefixes().end()) {
        complaints.push_back(where +
                             ": tests/packages/c_api/c_coverage.cc knows no C name for its class");
        continue;
      }
      for (std::string prefix : prefixes->second) {
        if (member.kind == MemberKind::kConstant) prefix = "BEACHDB_";
        const std::string want = prefix + SnakeCase(member);
        if (!words.contains(want)) complaints.push_back(where + ": c.h lacks " + want);
      }
    }
  }
  return complaints;
}

}  // namespace beachdb
