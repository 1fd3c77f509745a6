// TableFileBuilder writes sorted input to a table file (SSTable) outside of any database.
// Db::Ingest can then add the file to a database as it is, without sorting or rewriting it.
//
//   auto table = TableFileBuilder::Create("/data/shells.sst");
//   if (!table.ok()) return table.error();
//   for (const auto& [key, value] : sorted) {
//     if (auto added = table->Add(key, value); !added.ok()) return added;
//   }
//   if (auto finished = table->Finish(); !finished.ok()) return finished;
//   return db.Ingest({"/data/shells.sst"});
//
// You can build any number of files in parallel, even in other processes or on other machines,
// because each file gets its own unique identity (see docs/internals/formats/sstable.md).
//
// A builder uses about 2.5 MiB of memory, plus 8 bytes per key.
//
// Thread safety: a TableFileBuilder is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb {

class TableFile;

// Options for TableFileBuilder::Create. Each field has the same meaning as the field of Options
// with the same name. An ingested file keeps the settings that it was built with, even if the
// database uses different ones.
struct TableFileOptions {
  std::size_t block_size = 4096;
  int filter_bits_per_key = 10;
  Compression compression = Compression::kLz4;
  bool direct_writes = true;
  Environment* environment = nullptr;  // see Options::environment
};

class TableFileBuilder {
 public:
  // Creates a new table file at `path`, and returns a builder for it. Returns kInvalidArgument if
  // the file already exists or an option is out of range.
  static Result<TableFileBuilder> Create(const std::string& path,
                                         const TableFileOptions& options = {});
  TableFileBuilder(TableFileBuilder&&) noexcept;
  TableFileBuilder& operator=(TableFileBuilder&&) noexcept;
  TableFileBuilder(const TableFileBuilder&) = delete;
  TableFileBuilder& operator=(const TableFileBuilder&) = delete;
  ~TableFileBuilder();  // Removes the file unless Finish has succeeded.

  // Adds an entry. Returns kInvalidArgument if the key is not greater than the previous key, or if
  // the key or the value exceeds the size limits. After an error, every later call returns the same
  // error.
  Status Add(std::string_view key, std::string_view value);

  // Completes the file, and syncs both the file and its directory. Returns kInvalidArgument if no
  // entries were added.
  Status Finish();

  // Returns the number of entries added so far.
  std::uint64_t entries() const;

  // Returns the size of the file so far, in bytes.
  std::uint64_t bytes() const;

 private:
  explicit TableFileBuilder(std::unique_ptr<TableFile> file);
  std::unique_ptr<TableFile> file_;
};

}  // namespace beachdb
