// Decides whether a file in the database directory belongs to this database.
//
// Users may keep their own files in the directory, or copy files from another database into it. A
// name that matches format/file_names.h is therefore not enough, and the contents must match too:
//
//   table, WAL, manifest   The header holds the ID of this database. An ingested table keeps its
//                          original header, so INGESTED lists it (tree/ingested_tables.h).
//   temporary CURRENT      The file holds a valid line for CURRENT, or a prefix of one.
//   RESTORING.tmp          The file is empty.
//
// A crash can leave a new file empty, or with only zeros after some byte of its header. Such a file
// counts as part of the database, because it holds no data that could be lost. In any other
// doubtful case the file counts as foreign, and is neither used nor removed.
//
// Thread safety: thread-safe. Errors come only from reading files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "format/file_names.h"
#include "tree/engine_context.h"

namespace beachdb {

class FileOwner {
 public:
  // Reads the INGESTED file, which lists the tables that were ingested into this database.
  explicit FileOwner(const EngineContext& context)
      : context_(context), ingested_(context.ingested.Read()) {}

  // Returns true if this database created the file `name`. Recovery calls this function to decide
  // whether a file that is not in the manifest may be removed.
  // REQUIRES: the name is that of a table, a WAL file, a manifest or a temporary file.
  Result<bool> IsOurs(const std::string& name, const ParsedName& file) const;

  const IngestedTables::Notes& ingested() const { return ingested_; }

 private:
  const EngineContext& context_;
  const IngestedTables::Notes ingested_;
};

// Returns the file numbers of all WAL files from `lowest` upward, in ascending order. Torn and
// corrupt WAL files are included. A file that is named like a WAL file is left out only if its
// contents prove that it is some other kind of file.
Result<std::vector<std::uint64_t>> ListLogs(const EngineContext& context, std::uint64_t lowest);

// Returns true if the file begins with a table header or a WAL header, no matter which database
// wrote the header.
Result<bool> IsOfSomeDatabase(FileSystem& fs, const std::string& directory, const std::string& name,
                              const ParsedName& file);

// Returns true if the contents of the temporary file `name` look like something that a database
// left behind.
Result<bool> IsHalfMade(FileSystem& fs, const std::string& directory, std::string_view name);

}  // namespace beachdb
