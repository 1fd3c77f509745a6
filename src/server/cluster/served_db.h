// The database of a server. It can be replaced while it is read: readers hold a reference, finish
// on the old one, and the last of them closes it.
//
// The data directory is the database itself, so `beach` and the library open it as any other, until
// it is replaced: from then on the file ENGINE names the folder in it that is.
//
// Thread safety: all of it; Replace by whoever writes. Errors: those of Db::Open.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "beachdb/db.h"
#include "io/file_system.h"

namespace beachdb {

class ServedDb {
 public:
  // `prepare` gets each database before any reader does.
  ServedDb(FileSystem& fs, std::string directory, Options options,
           std::function<Status(Db&)> prepare)
      : fs_(fs),
        directory_(std::move(directory)),
        options_(std::move(options)),
        prepare_(std::move(prepare)) {}

  Status Open();
  // Serves the database in that folder of the data directory from now on, after a crash, too. The
  // files of the old one are the caller's to remove.
  Status Replace(const std::string& folder);

  std::shared_ptr<Db> Current() const EXCLUDES(mu_);
  std::string path() const EXCLUDES(mu_);  // of the current one
  FileSystem& fs() const { return fs_; }

 private:
  // `folder` empty: the data directory. `before` runs between the opening and the first reader.
  Status Serve(const std::string& folder, const std::function<Status()>& before) EXCLUDES(mu_);

  FileSystem& fs_;
  const std::string directory_;
  const Options options_;
  const std::function<Status(Db&)> prepare_;
  mutable Mutex mu_;
  std::shared_ptr<Db> db_ GUARDED_BY(mu_);
  std::string path_ GUARDED_BY(mu_);
};

}  // namespace beachdb
