// The temporary files that keep a query's memory independent of the archive's size. They need not
// survive a crash. No class is thread-safe, but several writers may share a database.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/db.h"
#include "history/family_logs.h"
#include "history/reading.h"
#include "io/file_system.h"
#include "kv/batch_format.h"
#include "types/records.h"

namespace beachdb::history {

// Creates the directory, runs `work`, and removes the directory even if that has failed.
Status WithScratchDirectory(const Source& source, const std::string& directory,
                            const std::function<Status()>& work);

// Creates the database `name` in `directory`. Nothing expires in it, and its budget is 32 MiB.
Result<Db> OpenScratchDb(const Source& source, const std::string& directory, std::string_view name);

// Visits all records of a database in order.
Status VisitAll(Reading& reading, const Db& db,
                const std::function<Status(std::string_view key, std::string_view value)>& visit);

// Combines writes into batches. They may be invisible until Flush.
class BatchingWriter {
 public:
  explicit BatchingWriter(Db& db) : db_(db) {}

  Status Put(const types::Record& record);
  // REQUIRES: the operation is a put, a delete or a range delete.
  Status Apply(const BatchOp& op);
  Status Flush();

 private:
  Status FlushIfFull();

  Db& db_;
  WriteBatch pending_;
};

// A file of batches, which lets a query pass over them several times after one download.
class Spool {
 public:
  // The offsets of consecutive batches.
  struct Extent {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };

  explicit Spool(std::unique_ptr<File> file) : file_(std::move(file)) {}

  // Appends a batch, and extends `extent`, which must be empty or end with the latest batch.
  Status Append(const Commit& commit, std::string_view batch, Extent& extent);
  Status Visit(Reading& reading, Extent extent, const BatchVisitor& visit);

 private:
  Status Flush();

  std::unique_ptr<File> file_;
  std::uint64_t written_ = 0;
  std::string pending_;
};

}  // namespace beachdb::history
