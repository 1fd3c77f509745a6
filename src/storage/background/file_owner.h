// Whose file is it?
//
// People keep files of their own in the directory of a database, copy some of another one into it,
// and give them any name. So a name of ours (format/file_names.h) says what a file may be, and the
// file itself whether it is:
//
//   table, log, manifest   the header names this database; INGESTED notes a table from outside,
//                          which keeps the header it came with (tree/ingested_tables.h)
//   the next CURRENT       a line for CURRENT, or the beginning of one
//   RESTORING.tmp          it is empty
//
// What a crash leaves of a file that was just being made says less: it is empty, or has zeros from
// some byte of its header on. It counts as ours, as there is nothing in it that anybody could miss.
// All that is left in doubt is somebody else's: it is neither read as ours nor removed.
//
// Thread safety: all of it. Errors: only of reading.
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
  // Reads what INGESTED notes.
  explicit FileOwner(const EngineContext& context)
      : context_(context), ingested_(context.ingested.Read()) {}

  // Of a file that the manifest does not name: whether this database made it. REQUIRES: a table, a
  // log, a manifest or a temporary file.
  Result<bool> IsOurs(const std::string& name, const ParsedName& file) const;

  const IngestedTables::Notes& ingested() const { return ingested_; }

 private:
  const EngineContext& context_;
  const IngestedTables::Notes ingested_;
};

// The logs from number `lowest` on, ascending: whatever a crash, or damage, can have made of one of
// ours. Left out are files that no log has ever been.
Result<std::vector<std::uint64_t>> ListLogs(const EngineContext& context, std::uint64_t lowest);

// Whether a table or a log, of whatever database, is or has been under this name.
Result<bool> IsOfSomeDatabase(FileSystem& fs, const std::string& directory, const std::string& name,
                              const ParsedName& file);

// Of a temporary file: whether a database may have left it.
Result<bool> IsHalfMade(FileSystem& fs, const std::string& directory, std::string_view name);

}  // namespace beachdb
