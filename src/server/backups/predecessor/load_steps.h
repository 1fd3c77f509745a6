// Builds a database from Redis's files, and puts it into the data directory. Each step is durable
// before the next one begins:
//
//   1. If a database is there, build the new one in RESTORING.work. Then create REDIS-REPLACE, and
//      move the old one aside (see earlier_database.h).
//   2. Write REDIS-LOAD, with the text of the later marker.
//   3. Build the database, unless step 1 has. Store its position, and publish it like a restore
//      (see archive/restore/restore_target.h).
//   4. Write the marker beside Redis's files, and remove the user's request for the load.
//   5. Remove REDIS-REPLACE, and then REDIS-LOAD. Only then does the server open the database.
//
// A start that finds REDIS-LOAD and CURRENT continues with step 4. Otherwise it moves the old
// database back, and decides again. Without those two files, it never removes the remains of a
// database or of a restore.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "archive/restore/restore_target.h"
#include "beachdb/result.h"
#include "predecessor/fingerprint.h"
#include "predecessor/redis_files.h"
#include "service/service.h"

namespace beachdb::predecessor {

inline constexpr std::string_view kPendingLoadName = "REDIS-LOAD";

// The names in a data directory, which need not exist.
struct DataDirectory {
  static Result<DataDirectory> Read(FileSystem& fs, const std::string& path);

  bool has(std::string_view name) const;
  bool has_database() const;

  std::vector<std::string> names;
};

// Lifetime: the object holds the directory's lock from the first step that needs it.
class LoadSteps {
 public:
  explicit LoadSteps(service::Service& node) : node_(node) {}

  // Completes or undoes an interrupted load. A first load that has to start again keeps REDIS-LOAD.
  Status Recover();
  // Returns kBusy if another server uses the directory.
  Status Lock();
  // Runs all steps. If `replaces` is false, the directory must hold no files of a database. The
  // directory is as before after any error in building the database.
  Status Run(const RedisFolder& folder, const RedisFiles& files, bool replaces,
             const std::function<bool()>& should_stop);
  // Removes the files of an interrupted first load, apart from REDIS-LOAD.
  Status AbandonFirstLoad();

 private:
  struct Plan {
    const RedisFolder& folder;
    const RedisFiles& files;
    const std::function<bool()>& should_stop;
    Fingerprints present = {};
    std::string marker = {};
  };

  Result<std::string> MarkerAfter(const Plan& plan) const;
  Status CheckUnused();
  Status Build(const Plan& plan);
  Status BuildFirst(const Plan& plan);
  Status BuildAndSetAside(const Plan& plan);
  Status StorePosition(const Plan& plan);
  Status Finish();
  Status Undo();

  service::Service& node_;
  const service::Settings& settings_ = node_.settings;
  const std::string& directory_ = settings_.dir;
  FileSystem& fs_ = node_.environment.file_system();
  archive::RestoreTarget target_{fs_, directory_};
  bool is_locked_ = false;
};

}  // namespace beachdb::predecessor
