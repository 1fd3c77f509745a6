#include "predecessor/folder_owner.h"

#include <climits>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/data_directory.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

bool IsIntactOwnerLine(std::string_view line) {
  return line == OwnerLine(line.substr(0, line.rfind(' ')));
}

}  // namespace

std::string OwnerLine(std::string_view dbfilename) {
  return fmt::format("{} {:08x}\n", dbfilename, crc32c::Value(dbfilename));
}

bool HasOtherOwner(FileSystem& fs, const std::string& folder, const service::Settings& settings) {
  const Result<std::string> line = fs.ReadFile(JoinPath(folder, kOwnerName), PATH_MAX);
  return line.ok() && IsIntactOwnerLine(*line) && *line != OwnerLine(settings.dbfilename);
}

Status CheckOwner(FileSystem& fs, const service::Settings& settings) {
  if (settings.redis_dir.empty()) return OkStatus();
  const std::string path = JoinPath(settings.dir, kOwnerName);
  const Result<std::string> line = fs.ReadFile(path, PATH_MAX);
  // Opening the database reports a folder that cannot be read.
  if (!line.ok() || *line == OwnerLine(settings.dbfilename)) return OkStatus();
  if (!IsIntactOwnerLine(*line)) {
    return service::InvalidArgument(
        path +
        " is damaged, so the database may be that of another dbfilename: delete the file, and "
        "first start the server that has used this folder");
  }
  // Only the option dir leads to any other folder that has another owner.
  if (settings.dir != JoinPath(settings.redis_dir, service::Settings().dir)) return OkStatus();
  return Error(Code::kBusy,
               fmt::format("{} belongs to a server with another dbfilename: start again without "
                           "the option dir to get another folder, or delete {} to take this one",
                           settings.dir, path));
}

Status RecordOwner(FileSystem& fs, const service::Settings& settings) {
  if (settings.redis_dir.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_owner, fs.Exists(JoinPath(settings.dir, kOwnerName)));
  if (has_owner) return OkStatus();
  return ReplaceFileDurably(fs, settings.dir, kOwnerName, OwnerLine(settings.dbfilename));
}

}  // namespace beachdb::predecessor
