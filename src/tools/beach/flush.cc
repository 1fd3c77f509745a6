#include "base/json_object.h"
#include "base/try.h"
#include "text/numbers.h"
#include "tools/beach/database.h"

namespace beachdb::tools {

Outcome Flush(const Common& common, Console& console) {
  ASSIGN_OR_RETURN(DatabaseUse db, OpenDatabase(common, IfMissing::kRefuse));
  RETURN_IF_ERROR(db.Flush());
  ASSIGN_OR_RETURN(const auto tables, db.Tables());
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(JsonObject().Add("flushed", true).Add("files", tables.files).Text());
  } else {
    console.WriteLine("flushed: all data is in " + Counted(tables.files, "table file"));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
