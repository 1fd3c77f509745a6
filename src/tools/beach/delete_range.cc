#include "base/json_object.h"
#include "base/try.h"
#include "tools/beach/database.h"

namespace beachdb::tools {
namespace {

// Adds the deletion of all keys with `prefix` to the batch. `prefix` must not be empty.
Status DeletePrefix(const std::string& prefix, WriteBatch& batch) {
  std::string end = prefix;
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) {
    end.back() = static_cast<char>(end.back() + 1);
    return batch.DeleteRange(prefix, end);
  }
  // The prefix consists only of 0xff bytes, so no larger key exists to serve as an exclusive upper
  // bound. Delete the range up to the largest possible key, and then delete that key separately.
  const std::string last(kMaxKeySize, '\xff');
  if (prefix < last) RETURN_IF_ERROR(batch.DeleteRange(prefix, last));
  return batch.Delete(last);
}

}  // namespace

Outcome DeleteRange(const Common& common, const DeleteRangeArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(const std::string prefix, ArgumentBytes(common, arguments.prefix));
  // Build the batch first, so that an invalid range fails before the database is opened.
  WriteBatch batch;
  RETURN_IF_ERROR(prefix.empty() ? batch.DeleteRange(from, to) : DeletePrefix(prefix, batch));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToChangeKeys(common, IfMissing::kRefuse));
  RETURN_IF_ERROR(db.Write(batch));
  RETURN_IF_ERROR(db.Close());
  if (common.json) console.WriteLine(JsonObject().Add("ranges_deleted", 1).Text());
  return kExitDone;
}

}  // namespace beachdb::tools
