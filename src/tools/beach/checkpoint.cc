#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/database.h"

namespace beachdb::tools {

Outcome Checkpoint(const Common& common, const CheckpointArguments& arguments, Console& console) {
  auto opened = OpenDatabase(common, IfMissing::kRefuse);
  if (!opened.ok() && opened.error().code() == Code::kBusy && !IsHeldByServer(opened.error())) {
    return Error(
        Code::kBusy,
        opened.error().message() +
            "; that program can make a live checkpoint with Db::Checkpoint or beachdb_checkpoint");
  }
  ASSIGN_OR_RETURN(DatabaseUse db, std::move(opened));
  RETURN_IF_ERROR(db.Checkpoint(arguments.directory));
  ASSIGN_OR_RETURN(const auto tables, db.Tables());
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(
        JsonObject().Bytes("directory", arguments.directory).Add("files", tables.files).Text());
  } else {
    console.WriteLine(fmt::format("checkpoint of {} in {}", Counted(tables.files, "file"),
                                  Readable(arguments.directory)));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
