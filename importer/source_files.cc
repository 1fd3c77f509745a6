#include "importer/source_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <vector>

#include "base/try.h"
#include "io/posix_error.h"

namespace beachdb::importer {
namespace {

struct Detected {
  Kind kind;
  std::string path;
  std::string lock_path;
};

Error UnknownSource(const std::string& path) {
  return {Code::kInvalidArgument,
          path + " is not a RocksDB, LevelDB or LMDB database: name a directory that holds the " +
              "file CURRENT or data.mdb, or an LMDB data file"};
}

Result<Detected> DetectFile(const std::string& path) {
  // LMDB's magic number follows the first page header, whose size depends on the version.
  constexpr std::size_t kHeaderBytesMax = 32;
  ASSIGN_OR_RETURN(const std::string start, ReadStart(path, kHeaderBytesMax));
  if (start.find("\xde\xc0\xef\xbe") == std::string::npos) return UnknownSource(path);
  constexpr std::string_view kData = "data.mdb";
  const bool in_directory = path == kData || path.ends_with("/data.mdb");
  const std::string beside = path.substr(0, path.size() - (in_directory ? kData.size() : 0));
  if (in_directory && ::access((beside + "lock.mdb").c_str(), F_OK) == 0) {
    return Detected{Kind::kLmdb, path, beside + "lock.mdb"};
  }
  return Detected{Kind::kLmdb, path, path + "-lock"};
}

Result<Detected> Detect(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) {
    if (errno != ENOENT) return PosixError("reading " + path, errno);
    return Error(Code::kInvalidArgument, path + " does not exist: check the path of the source");
  }
  if (S_ISREG(info.st_mode)) return DetectFile(path);
  if (!S_ISDIR(info.st_mode)) return UnknownSource(path);

  ASSIGN_OR_RETURN(const auto names, ListSorted(path));
  const auto has = [&](std::string_view prefix) {
    return std::any_of(names.begin(), names.end(),
                       [&](const std::string& name) { return name.starts_with(prefix); });
  };
  if (has("data.mdb") && has("CURRENT")) {
    return Error(Code::kInvalidArgument,
                 path + " holds an LMDB database and another one: name its file data.mdb, or " +
                     "move that file away");
  }
  if (has("data.mdb")) return DetectFile(path + "/data.mdb");
  if (!has("CURRENT")) return UnknownSource(path);
  ASSIGN_OR_RETURN(const std::string current, ReadStart(path + "/CURRENT", 64));
  if (current.find(' ') != std::string::npos) {  // only BeachDB puts a checksum after the name
    return Error(Code::kInvalidArgument,
                 path + " is a BeachDB database already: copy it with `beach checkpoint`");
  }
  const Kind kind = has("IDENTITY") || has("OPTIONS-") ? Kind::kRocksDb : Kind::kLevelDb;
  return Detected{kind, path, path + "/LOCK"};
}

}  // namespace

std::string_view KindName(Kind kind) {
  if (kind == Kind::kLmdb) return "LMDB";
  return kind == Kind::kRocksDb ? "RocksDB" : "LevelDB";
}

Result<SourceFiles> SourceFiles::Claim(const std::string& path) {
  ASSIGN_OR_RETURN(const Detected found, Detect(path));
  Descriptor lock(::open(found.lock_path.c_str(), O_RDONLY | O_CLOEXEC));
  // A checkpoint or a copy may have no lock file.
  if (lock.number() < 0 && errno != ENOENT) return PosixError("opening " + found.lock_path, errno);
  SourceFiles files(found.kind, found.path, found.lock_path, std::move(lock));
  RETURN_IF_ERROR(files.CheckUnused());
  ASSIGN_OR_RETURN(files.description_, files.Describe());
  return files;
}

Status SourceFiles::CheckUnused() const {
  if (lock_.number() < 0) return OkStatus();
  struct flock range {};
  range.l_whence = SEEK_SET;
  bool used = false;
  if (kind_ == Kind::kLmdb) {
    // Every process that has the environment open holds a shared lock on the lock file.
    range.l_type = F_WRLCK;
    if (::fcntl(lock_.number(), F_OFD_GETLK, &range) != 0) {
      return PosixError("testing the lock " + lock_path_, errno);
    }
    used = range.l_type != F_UNLCK;
  } else {
    // RocksDB and LevelDB lock with fcntl, and some ports of LevelDB lock with flock.
    range.l_type = F_RDLCK;
    used = ::fcntl(lock_.number(), F_OFD_SETLK, &range) != 0 ||
           ::flock(lock_.number(), LOCK_SH | LOCK_NB) != 0;
    if (used && errno != EAGAIN && errno != EACCES) {
      return PosixError("locking " + lock_path_, errno);
    }
  }
  if (!used) return OkStatus();
  return Error(Code::kBusy, path_ + " is in use: stop the program that has it open, or import a " +
                                "checkpoint or copy of it");
}

Result<std::string> SourceFiles::Describe() const {
  std::vector<std::string> paths = {path_};
  if (kind_ != Kind::kLmdb) {
    ASSIGN_OR_RETURN(paths, ListSorted(path_));
    for (std::string& name : paths) name.insert(0, path_ + "/");
  }
  std::string description;
  for (const std::string& path : paths) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) return PosixError("reading " + path, errno);
    description += path;
    for (const auto number : {info.st_size, info.st_mtim.tv_sec, info.st_mtim.tv_nsec}) {
      description += ' ' + std::to_string(number);
    }
  }
  return description;
}

Status SourceFiles::CheckUnchanged() const {
  RETURN_IF_ERROR(CheckUnused());
  ASSIGN_OR_RETURN(const std::string description, Describe());
  if (description == description_) return OkStatus();
  return Error(Code::kBusy, path_ + " changed during the import: stop the program that writes " +
                                "to it, and import it again");
}

}  // namespace beachdb::importer
