#include "cluster/served_db.h"

#include "base/try.h"

namespace beachdb {

Status ServedDb::Open() {
  const std::string file = directory_ + "/ENGINE";
  ASSIGN_OR_RETURN(const bool named, fs_.Exists(file));
  if (!named) return Serve("", OkStatus);
  constexpr std::uint64_t kNameMax = 256;
  ASSIGN_OR_RETURN(const std::string line, fs_.ReadFile(file, kNameMax));
  if (line.size() < 2 || line.find_first_of("/\n") != line.size() - 1) {
    return Error(
        Code::kCorruption,
        file + ": expected one line with the name of a subdirectory of the data directory");
  }
  return Serve(line.substr(0, line.size() - 1), OkStatus);
}

Status ServedDb::Replace(const std::string& folder) {
  return Serve(folder, [&]() -> Status {
    RETURN_IF_ERROR(fs_.WriteFileSynced(directory_ + "/ENGINE.new", folder + "\n"));
    RETURN_IF_ERROR(fs_.Rename(directory_ + "/ENGINE.new", directory_ + "/ENGINE"));
    return fs_.SyncDirectory(directory_);
  });
}

Status ServedDb::Serve(const std::string& folder, const std::function<Status()>& before) {
  std::string path = folder.empty() ? directory_ : directory_ + "/" + folder;
  Options options = options_;
  options.create_if_missing = folder.empty();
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
