// Implements `beach diff`. It scans both databases side by side in key order, and holds only one
// record of each in memory.
#include <algorithm>
#include <cstdint>
#include <ctime>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "text/csv_text.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/beach/record_lines.h"
#include "tools/cli/progress.h"
#include "tools/inspect/recorded_clock.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

struct Differences {
  std::uint64_t only_first = 0;  // the number of keys that only the first database has
  std::uint64_t only_second = 0;
  std::uint64_t other_values = 0;

  std::uint64_t All() const { return only_first + only_second + other_values; }
};

// Returns the record as `beach scan` would print it, marked with `side`. `side` is '-' for the
// first database and '+' for the second.
Result<std::string> ToLine(ScanFormat format, char side, const Records& at) {
  ASSIGN_OR_RETURN(const std::string line, ToLine(format, at, /*now_ms=*/0));
  switch (format) {
    case ScanFormat::kText:
      return fmt::format("{} {}", side, line);
    case ScanFormat::kHex:
    case ScanFormat::kTsv:
      return fmt::format("{}\t{}", side, line);
    case ScanFormat::kCsv:
      return fmt::format("{},{}", side, line);
    case ScanFormat::kJsonl:
      return fmt::format("{{\"diff\":\"{}\",{}", side, std::string_view(line).substr(1));
  }
  return line;
}

// Compares the current keys of the two iterators. Returns a negative number if the key of `first`
// comes next in key order, a positive number if the key of `second` comes next, and 0 if the keys
// are equal. Returns an error if either iterator has failed. Otherwise the failed iterator's
// remaining keys would be reported as missing.
Result<int> WhoIsNext(const Records& first, const Records& second) {
  if (!first.Valid()) RETURN_IF_ERROR(first.status());
  if (!second.Valid()) RETURN_IF_ERROR(second.status());
  if (!first.Valid()) return 1;
  if (!second.Valid()) return -1;
  return first.key().compare(second.key());
}

// Returns a 64-bit digest of a collection's contents that does not depend on its layout.
Result<std::uint64_t> DigestOf(const types::Collection& collection) {
  const types::Type type = collection.metadata.type;
  const bool is_ordered = type != types::Type::kHash && type != types::Type::kSet;
  std::uint64_t digest = 0;
  std::string bytes;
  RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row row) -> Result<bool> {
    bytes = is_ordered ? std::to_string(digest) + ' ' : "";
    types::AppendRow(bytes, row);
    digest += std::hash<std::string>()(bytes);
    return true;
  }));
  return digest;
}

Result<bool> HaveSameValue(const Records& first, const Records& second) {
  if (first.is_collection() != second.is_collection()) return false;
  if (!first.is_collection()) return first.value() == second.value();
  ASSIGN_OR_RETURN(const types::Collection one, first.OpenCollection());
  ASSIGN_OR_RETURN(const types::Collection other, second.OpenCollection());
  if (one.metadata.type != other.metadata.type || one.metadata.count != other.metadata.count)
    return false;
  ASSIGN_OR_RETURN(const std::uint64_t digest, DigestOf(one));
  ASSIGN_OR_RETURN(const std::uint64_t other_digest, DigestOf(other));
  return digest == other_digest;
}

Result<Differences> Compare(Records& first, Records& second, const DiffArguments& arguments,
                            ScanFormat format, Console& console) {
  const auto print = [&](char side, const Records& at) -> Status {
    if (arguments.count) return OkStatus();
    ASSIGN_OR_RETURN(const std::string line, ToLine(format, side, at));
    console.WriteBytes(line);
    console.Write("\n");
    return OkStatus();
  };
  // Show a progress line only if the differences are not printed to the terminal. Otherwise the
  // progress line and the differences would garble each other.
  std::optional<Progress> progress;
  if (arguments.count || !console.out_is_terminal()) progress.emplace(console, "comparing", "keys");
  std::uint64_t keys = 0;
  Differences found;
  while ((first.Valid() || second.Valid()) && !console.closed()) {
    ASSIGN_OR_RETURN(const int next, WhoIsNext(first, second));
    ASSIGN_OR_RETURN(const bool same, next == 0 ? HaveSameValue(first, second) : false);
    if (!same) {
      if (next <= 0) RETURN_IF_ERROR(print('-', first));
      if (next >= 0) RETURN_IF_ERROR(print('+', second));
      ++(next < 0 ? found.only_first : next > 0 ? found.only_second : found.other_values);
      if (found.All() == arguments.scan.limit) return found;
    }
    constexpr std::uint64_t kOften = 4096;
    if (++keys % kOften == 0 && progress) progress->Show(keys, 0, 0);
    if (next <= 0) first.Next();
    if (next >= 0) second.Next();
  }
  RETURN_IF_ERROR(first.status());
  RETURN_IF_ERROR(second.status());
  return found;
}

void PrintCount(const Common& common, const Differences& found, Console& console) {
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("only_first", found.only_first)
                          .Add("only_second", found.only_second)
                          .Add("other_values", found.other_values)
                          .Text());
  } else {
    console.WriteLine(
        fmt::format("{} only in the first, {} only in the second, {} with another value",
                    Counted(found.only_first, "key"), Counted(found.only_second, "key"),
                    Counted(found.other_values, "key")));
  }
}

Result<DatabaseUse> OpenBeside(const std::string& directory) {
  Common common;
  common.directory = directory;
  return OpenToRead(common);
}

}  // namespace

Outcome Diff(const Common& common, const DiffArguments& arguments, Console& console) {
  Bounds bounds;
  ASSIGN_OR_RETURN(const IteratorOptions options, OptionsOf(common, arguments.scan, bounds));
  ASSIGN_OR_RETURN(DatabaseUse first, OpenBeside(arguments.first));
  ASSIGN_OR_RETURN(DatabaseUse second, OpenBeside(arguments.second));
  // Set the clocks of both databases to the same fixed time. Otherwise a key could expire after one
  // database has read it but before the other does, and would be reported as a difference.
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  ASSIGN_OR_RETURN(const auto first_time, OwnClockTime(arguments.first));
  ASSIGN_OR_RETURN(const auto second_time, OwnClockTime(arguments.second));
  const std::uint64_t time =
      first_time || second_time ? std::max(first_time.value_or(0), second_time.value_or(0)) : now;
  RETURN_IF_ERROR(first.local().SetClock([time] { return time; }));
  RETURN_IF_ERROR(second.local().SetClock([time] { return time; }));
  const ScanFormat format = common.json ? ScanFormat::kJsonl : arguments.scan.format;
  if (format == ScanFormat::kCsv && !arguments.count) {
    console.WriteLine(fmt::format("diff,{}", kCsvHeader));
  }
  Differences found;
  {
    Records of_first = first.Walk(options);
    Records of_second = second.Walk(options);
    ASSIGN_OR_RETURN(found, Compare(of_first, of_second, arguments, format, console));
  }
  RETURN_IF_ERROR(first.Close());
  RETURN_IF_ERROR(second.Close());
  if (arguments.count) PrintCount(common, found, console);
  return found.All() == 0 ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
