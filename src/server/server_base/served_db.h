// Owns the server's database, and allows it to be replaced while it is being read. Each reader
// holds a shared pointer and finishes its work on the old database, which closes when the last
// reader releases it.
//
// Initially the database is the data directory itself, so the `beach` tool and the library can open
// it like any other database. After a replacement, the file ENGINE in the data directory names the
// subdirectory that holds the current database.
//
// Thread safety: thread-safe, but only the thread that writes to the database may call Replace.
// Errors: Open and Replace return the errors of Db::Open.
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
  // `prepare` is called for each newly opened database, before any reader can access it.
  ServedDb(FileSystem& fs, std::string directory, Options options,
           std::function<Status(Db&)> prepare)
      : fs_(fs),
        directory_(std::move(directory)),
        options_(std::move(options)),
        prepare_(std::move(prepare)) {}

  // In a member's directory, Open also takes the lock that excludes the offline tools.
  Status Open();
  // Releases the data directory, and serves an empty database in memory until the next Open.
  // REQUIRES: no other thread uses the current database.
  Status OpenPlaceholder() EXCLUDES(mu_);
  // Switches to the database in the subdirectory `folder` of the data directory. The switch is
  // durable, so it survives a crash. The caller must remove the files of the old database.
  Status Replace(const std::string& folder);

  std::shared_ptr<Db> Current() const EXCLUDES(mu_);
  std::string path() const EXCLUDES(mu_);  // the directory of the current database
  FileSystem& fs() const { return fs_; }

 private:
  // Opens the database at `path` and makes it the current one. Calls `before` after opening the
  // database and before readers can see it.
  Status Serve(std::string path, const std::function<Status()>& before) EXCLUDES(mu_);

  FileSystem& fs_;
  const std::string directory_;
  const Options options_;
  const std::function<Status(Db&)> prepare_;
  std::unique_ptr<FileLock> member_lock_;
  mutable Mutex mu_;
  std::shared_ptr<Db> db_ GUARDED_BY(mu_);
  std::string path_ GUARDED_BY(mu_);
};

}  // namespace beachdb
