#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "text/csv_text.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/beach/record_lines.h"
#include "tools/cli/progress.h"
#include "tools/import/text_input.h"

namespace beachdb::tools {
namespace {

Status PrintRecords(Records& it, const ScanArguments& arguments, ScanFormat format,
                    Console& console) {
  if (format == ScanFormat::kCsv) console.WriteLine(kCsvHeader);
  const std::uint64_t now_ms = SystemClock().WallMicros() / 1000;
  std::uint64_t shown = 0;
  for (; it.Valid(); it.Next()) {
    Result<std::string> formatted = ToLine(format, it, now_ms);
    if (!formatted.ok() && formatted.error().code() == Code::kConflict) continue;  // It expired.
    ASSIGN_OR_RETURN(const std::string line, std::move(formatted));
    if (shown == 0 && format == ScanFormat::kTsv && !console.out_is_terminal()) {
      console.Write(ByteOrderMarkFor(line));
    }
    console.WriteBytes(line);
    console.Write("\n");
    ++shown;
    if (shown == arguments.limit || console.closed()) break;
  }
  return it.status();
}

}  // namespace

Outcome Scan(const Common& common, const ScanArguments& arguments, Console& console) {
  Bounds bounds;
  ASSIGN_OR_RETURN(const IteratorOptions options, OptionsOf(common, arguments, bounds));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  {
    Records it = db.Walk(options, arguments.reverse ? ScanOrder::kReverse : ScanOrder::kForward);
    RETURN_IF_ERROR(
        PrintRecords(it, arguments, common.json ? ScanFormat::kJsonl : arguments.format, console));
  }
  RETURN_IF_ERROR(db.Close());
  return kExitDone;
}

Outcome Count(const Common& common, const ScanArguments& scan, Console& console) {
  Bounds bounds;
  ASSIGN_OR_RETURN(const IteratorOptions options, OptionsOf(common, scan, bounds));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  std::uint64_t records = 0;
  std::uint64_t key_bytes = 0;
  std::uint64_t value_bytes = 0;
  {
    Progress progress(console, "counting ", "records");
    Records it = db.Walk(options);
    for (; it.Valid(); it.Next()) {
      ++records;
      key_bytes += it.key().size();
      value_bytes += it.value().size();
      constexpr std::uint64_t kOften = 4096;
      if (records % kOften == 0) progress.Show(records, 0, 0);
    }
    RETURN_IF_ERROR(it.status());
  }
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("records", records)
                          .Add("key_bytes", key_bytes)
                          .Add("value_bytes", value_bytes)
                          .Text());
  } else {
    console.WriteLine(fmt::format("{}, {} of keys and {} of values", Counted(records, "record"),
                                  FormatBytes(key_bytes), FormatBytes(value_bytes)));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
