// Determines which files of a corrupt database a salvage reads.
//
// The MANIFEST lists the live files, and the file CURRENT names the MANIFEST. If CURRENT is
// unreadable, the newest MANIFEST is used. That is safe because the engine finishes writing a new
// MANIFEST before it updates CURRENT. If that MANIFEST is also unreadable, all table and WAL files
// in the directory are used.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/file_system.h"
#include "manifest/file_metadata.h"
#include "manifest/manifest_state.h"
#include "manifest/version.h"
#include "tools/salvage/lost_references.h"
#include "tools/salvage/report.h"

namespace beachdb::tools {

struct SalvageSource {
  struct Table {
    std::uint64_t number = 0;
    FileRef recorded;           // the table's entry in the MANIFEST, or nullptr
    bool holds_values = false;  // true if the MANIFEST lists it as a value table
  };

  std::string directory;
  DatabaseId identity{};
  bool has_manifest = false;
  Seqno last_seqno = 0;             // the highest seqno in tables, according to the MANIFEST
  std::vector<Table> tables;        // the table files that exist, sorted by number
  std::vector<std::uint64_t> logs;  // the WAL files that exist, sorted by number
  VersionRef version;               // the tables according to the MANIFEST, or nullptr
  ManifestState state;              // the state that the MANIFEST records, if there is one
  // The files that the MANIFEST lists but that do not exist, as far as they concern large values.
  std::vector<LostReferences> lost_references;
  std::vector<Loss> missing_value_tables;

  // Inspects the directory, and adds missing or unreadable files to the report. Fails with
  // kInvalidArgument if the path is not a directory with database files. Fails with kBusy if a
  // process has the database open, and with kCorruption if no file has a readable database ID.
  static Result<SalvageSource> Look(FileSystem& fs, const std::string& directory,
                                    SalvageReport& report);
};

}  // namespace beachdb::tools
