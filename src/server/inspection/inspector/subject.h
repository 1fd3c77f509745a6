// The database that one request of the inspector looks at. The program creates a Subject for each
// request, because a server can replace its database and `beach inspect` reopens its directory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "io/clock.h"
#include "io/file_system.h"

namespace beachdb::service {
struct Service;
struct Shard;
}  // namespace beachdb::service

namespace beachdb::inspector {

class ArchiveSearch;
class SampleLog;

struct Subject {
  FileSystem& fs;
  Clock& clock;
  std::uint64_t started;  // when the program started, in nanoseconds on the monotonic clock
  std::string directory;  // the directory that holds the files of `db`
  Result<std::shared_ptr<Db>> db;         // the database, or the reason why it cannot be opened
  service::Service* service = nullptr;    // nullptr for `beach inspect`
  const SampleLog* samples = nullptr;     // nullptr if the program records none
  const service::Shard* shard = nullptr;  // the shard of `db`; nullptr for `beach inspect`
  ArchiveSearch* archive = nullptr;       // nullptr unless a server keeps an archive

  // Only `beach inspect` sets these two fields. They describe the process that has the database
  // open, if there is one, and the error of its background work.
  std::optional<std::string> writer = {};
  std::string writer_error = {};
};

}  // namespace beachdb::inspector
