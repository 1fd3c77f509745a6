#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/inspect/recorded_clock.h"

namespace beachdb::tools {

Outcome Compact(const Common& common, const CompactArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenDatabase(common, IfMissing::kRefuse));
  if (common.remote == nullptr) {
    // Expired values stay until a clock is chosen.
    ASSIGN_OR_RETURN(const auto own_time, OwnClockTime(common.directory));
    if (!own_time) RETURN_IF_ERROR(db.local().SetClock({}));
  }
  ASSIGN_OR_RETURN(const auto before, db.Tables());
  RETURN_IF_ERROR(db.CompactRange(from, to));
  ASSIGN_OR_RETURN(const auto after, db.Tables());
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("files_before", before.files)
                          .Add("bytes_before", before.bytes)
                          .Add("files_after", after.files)
                          .Add("bytes_after", after.bytes)
                          .Text());
  } else {
    console.WriteLine(fmt::format("compacted: {}, {} -> {}, {}", Counted(before.files, "file"),
                                  FormatBytes(before.bytes), Counted(after.files, "file"),
                                  FormatBytes(after.bytes)));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
