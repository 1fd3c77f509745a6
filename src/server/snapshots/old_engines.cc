#include "snapshots/old_engines.h"

#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {

Status RemoveEngine(FileSystem& fs, const std::string& directory, const std::string& path) {
  return path == directory ? RemoveEngineFiles(fs, directory) : RemoveTree(fs, path);
}

Status RemoveOldEngines(FileSystem& fs, const std::string& directory, const std::string& current) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    const bool old = IsEngineFolderName(name) && !current.ends_with("/" + name);
    if (old || name.starts_with(kSendFolderPrefix))
      RETURN_IF_ERROR(RemoveTree(fs, JoinPath(directory, name)));
  }
  return current == directory ? OkStatus() : RemoveEngineFiles(fs, directory);
}

}  // namespace beachdb::cluster
