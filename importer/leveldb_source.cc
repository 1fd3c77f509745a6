// Reads a LevelDB database. LevelDB has no read-only mode: opening a database replays its WAL into
// new files and deletes old ones. It therefore opens a scratch directory of symbolic links instead.
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include <leveldb/db.h>
#include <leveldb/env.h>

#include "base/try.h"
#include "importer/files.h"
#include "importer/source.h"
#include "io/posix_error.h"

namespace beachdb::importer {
namespace {

// Keeps LevelDB from writing through the links, and from compacting.
class LinkedFilesEnv final : public leveldb::EnvWrapper {
 public:
  LinkedFilesEnv() : EnvWrapper(leveldb::Env::Default()) {}

  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    // Recovery writes on the opening thread, and compaction on another. A failed compaction only
    // prevents later writes.
    if (::gettid() != opening_thread_) return leveldb::Status::IOError("compaction is disabled");
    // After a crash, the source may hold an unused file with the number that LevelDB picks next.
    if (::unlink(name.c_str()) != 0 && errno != ENOENT) {
      return leveldb::Status::IOError(name, "cannot remove the link");
    }
    return target()->NewWritableFile(name, file);
  }

 private:
  const pid_t opening_thread_ = ::gettid();
};

Error LevelDbError(const leveldb::Status& status) {
  const std::string text = "LevelDB: " + status.ToString();
  if (text.find("does not match existing comparator") != std::string::npos) {
    return {Code::kNotSupported,
            text + "; only your application can read a database with its own comparator: make " +
                "it export the records, and use `beach load`"};
  }
  if (text.find("bad block type") != std::string::npos) {
    return {Code::kNotSupported,
            text + "; the linked LevelDB lacks the compression of this database: build the " +
                "importer with the LevelDB that wrote it (BEACHDB_LEVELDB_ROOT)"};
  }
  if (!status.IsCorruption()) return {Code::kIoError, text};
  return {Code::kCorruption, text + "; restore a backup, or repair a copy with leveldb::RepairDB"};
}

// Links the files that LevelDB only reads. It writes to LOCK and LOG, so they are left out.
Status LinkLevelDbFiles(const std::string& source, const std::string& scratch) {
  const std::unique_ptr<char, void (*)(void*)> absolute(::realpath(source.c_str(), nullptr),
                                                        std::free);
  if (absolute == nullptr) return PosixError("resolving " + source, errno);
  ASSIGN_OR_RETURN(const auto names, ListSorted(source));
  for (const std::string& name : names) {
    if (name != "CURRENT" && !name.starts_with("MANIFEST-") && !name.ends_with(".ldb") &&
        !name.ends_with(".sst") && !name.ends_with(".log")) {
      continue;
    }
    const std::string suffix = "/" + name;
    if (::symlink((absolute.get() + suffix).c_str(), (scratch + suffix).c_str()) != 0) {
      return PosixError("creating a link in " + scratch, errno);
    }
  }
  return OkStatus();
}

class LevelDbSource final : public Source {
 public:
  Status Open(const std::string& directory) {
    leveldb::Options options;
    options.env = &env_;
    options.paranoid_checks = true;  // otherwise recovery skips the damaged parts of a WAL
    leveldb::DB* db = nullptr;
    const leveldb::Status status = leveldb::DB::Open(options, directory, &db);
    db_.reset(db);
    if (!status.ok()) return LevelDbError(status);
    return OkStatus();
  }

  std::vector<std::string> Keyspaces() const override { return {"default"}; }

  Status Scan(const std::string& /*keyspace*/, const Visitor& visit) override {
    leveldb::ReadOptions options;
    options.verify_checksums = true;
    options.fill_cache = false;
    const std::unique_ptr<leveldb::Iterator> it(db_->NewIterator(options));
    // The iterator stays valid after it has skipped a damaged block, so only its status tells.
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      ASSIGN_OR_RETURN(const bool more, visit({{it->key().data(), it->key().size()},
                                               {it->value().data(), it->value().size()}}));
      if (!more) break;
    }
    if (!it->status().ok()) return LevelDbError(it->status());
    return OkStatus();
  }

 private:
  LinkedFilesEnv env_;
  std::unique_ptr<leveldb::DB> db_;
};

}  // namespace

Result<std::unique_ptr<Source>> OpenLevelDb(const Settings& settings, const std::string& scratch) {
  RETURN_IF_ERROR(LinkLevelDbFiles(settings.source, scratch));
  auto source = std::make_unique<LevelDbSource>();
  RETURN_IF_ERROR(source->Open(scratch));
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace beachdb::importer
