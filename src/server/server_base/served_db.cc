#include "server_base/served_db.h"

#include <string_view>

#include "base/logger.h"
#include "base/try.h"
#include "format/member_files.h"
#include "server_base/data_directory.h"

namespace beachdb {

Status ServedDb::Open() {
  if (options_.log_owner == LogOwner::kCaller && member_lock_ == nullptr) {
    ASSIGN_OR_RETURN(const bool member, IsMemberDirectory(fs_, directory_));
    if (member) {
      ASSIGN_OR_RETURN(member_lock_, LockMemberDirectory(fs_, directory_));
      RETURN_IF_ERROR(ExcludeOlderBuilds(fs_, directory_));
    }
  }
  ASSIGN_OR_RETURN(std::string path, EnginePath(fs_, directory_));
  return Serve(std::move(path), OkStatus);
}

Status ServedDb::OpenPlaceholder() {
  // The usual lines about a new database would read as if the server had created one.
  const auto log_problems = [logger = Logger(options_.log)](LogLevel level, std::string_view line) {
    if (level >= LogLevel::kWarning) logger.Log(level, line);
  };
  ASSIGN_OR_RETURN(Db opened, Db::OpenInMemory({.memory_budget = 4u << 20,
                                                .write_buffer = 64u << 10,
                                                .log = log_problems,
                                                .environment = options_.environment}));
  auto db = std::make_shared<Db>(std::move(opened));
  {
    MutexLock lock(mu_);
    db_.swap(db);
    path_ = directory_;
  }
  db.reset();  // The old database closes while the directory is still locked.
  member_lock_.reset();
  return OkStatus();
}

Status ServedDb::Replace(const std::string& folder) {
  return Serve(directory_ + "/" + folder, [&] {
    return ReplaceFileDurably(fs_, directory_, kEngineName, EncodeEngineFile(folder));
  });
}

Status ServedDb::Serve(std::string path, const std::function<Status()>& before) {
  Options options = options_;
  options.create_if_missing = path == directory_;
  ASSIGN_OR_RETURN(Db opened, Db::Open(path, options));
  RETURN_IF_ERROR(prepare_(opened));
  RETURN_IF_ERROR(before());
  // The swap below leaves the old database in `db`. Because `db` is declared before the lock, the
  // old database is released only after the mutex has been unlocked.
  auto db = std::make_shared<Db>(std::move(opened));
  MutexLock lock(mu_);
  db_.swap(db);
  path_.swap(path);
  return OkStatus();
}

std::shared_ptr<Db> ServedDb::Current() const {
  MutexLock lock(mu_);
  return db_;
}

std::string ServedDb::path() const {
  MutexLock lock(mu_);
  return path_;
}

}  // namespace beachdb
