// Finds the data files in Redis's directory, and chooses those that Redis would read.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "service/settings.h"

namespace beachdb::predecessor {

inline constexpr std::string_view kMarkerName = "beachd-loaded.txt";

// Returns the folder of a server that shares Redis's directory with another one.
std::string FolderOfInstance(const service::Settings& settings);
// Returns the name of the marker (see marker.h), which depends on the database's folder.
std::string MarkerName(const service::Settings& settings);
// Return the file that a user creates to let the next start load Redis's files, whatever the
// database holds. That start removes it.
std::string LoadRequestName(const service::Settings& settings);
std::string LoadRequestPath(const service::Settings& settings);
// Returns the option appendonly, or Redis's default if the server starts like Redis.
service::AppendOnly AppendOnlyOf(const service::Settings& settings);

// The paths of what a directory holds. A path is empty if nothing of its kind exists.
struct RedisFolder {
  std::string directory;
  std::string snapshot;
  std::string single_aof;
  std::string aof_folder;  // A folder without data of this server does not count.
  std::string marker;
  std::vector<std::string> others;   // They look like Redis's, but no option names them.
  std::vector<std::string> unknown;  // Their names are neither Redis's nor the engine's.

  const std::string& aof() const { return aof_folder.empty() ? single_aof : aof_folder; }
  const std::string& data() const { return aof().empty() ? snapshot : aof(); }
};

// Looks into `directory`, which need not exist.
Result<RedisFolder> InspectFolder(FileSystem& fs, const service::Settings& settings,
                                  const std::string& directory);
// Looks into redis-dir, and into dir if the former has neither data nor a marker.
Result<RedisFolder> FindRedisFolder(FileSystem& fs, const service::Settings& settings);
// Adds to `folder.others` each subdirectory that has a manifest, but not the name in appenddirname.
// It ignores what it cannot read, such as lost+found.
void FindOtherAofFolders(FileSystem& fs, const service::Settings& settings, RedisFolder& folder);

inline std::string ManifestName(const service::Settings& settings) {
  return settings.appendfilename + ".manifest";
}
// Returns the manifest in `aof_folder`, or an empty string if there is none.
Result<std::string> ReadManifest(FileSystem& fs, const service::Settings& settings,
                                 const std::string& aof_folder);
// Returns whether the manifest starts with the sentence that makes Redis refuse it.
Result<bool> IsBlocked(FileSystem& fs, const service::Settings& settings,
                       const RedisFolder& folder);
// Returns the append-only files in their order, or kInvalidArgument if the manifest is malformed
// or a file is missing. REQUIRES: the folder has such files.
Result<std::vector<std::string>> PathsOfAof(FileSystem& fs, const service::Settings& settings,
                                            const RedisFolder& folder);

// A file or folder with data that the load does not read.
struct SkippedData {
  std::string path;
  std::string reason;
  std::string remedy;  // how to choose this data instead

  std::string Describe() const {
    return "the server leaves out " + path + ", because " + reason +
           "; if it has the newer data, start " + remedy;
  }
};

struct RedisFiles {
  bool is_append_only = false;
  std::vector<std::string> paths;  // in the order of the replay
  std::vector<SkippedData> skipped = {};
};

// Returns the files to load, which may be none. Returns kInvalidArgument if the user must choose or
// a file is missing.
Result<RedisFiles> ChooseFiles(FileSystem& fs, const service::Settings& settings,
                               const RedisFolder& folder);

// Return the shell commands that request a load, and that hide files from the next start.
std::string LoadCommand(const service::Settings& settings);
std::string MoveAwayCommand(const std::vector<std::string>& paths);
std::string ShellWord(const std::string& path);

}  // namespace beachdb::predecessor
