#include "daemon/startup/foreign_writes.h"

#include <optional>
#include <vector>

#include "base/try.h"
#include "io/environment.h"
#include "search/catalog.h"
#include "server_base/data_directory.h"
#include "service/write/own_writes.h"
#include "types/direct_records.h"

namespace beachdb::server {

Status ReindexAfterForeignWrites(Db& db, const Logger& logger) {
  ASSIGN_OR_RETURN(const bool is_changed, service::HasForeignWrites(db));
  if (!is_changed) return OkStatus();
  // A server on a full disk must start, and these writes free more space than they take.
  types::DirectRecords records(db, types::DirectRecords::Space::kReserve);
  ASSIGN_OR_RETURN(const std::vector<search::Index> indexes,
                   search::ListIndexes(records, std::nullopt));
  if (indexes.empty()) return OkStatus();
  logger.Warning(
      "another program has written to the database, so its search indexes are built again while "
      "queries wait; to avoid that, write through the server");
  return search::RestartBackfills(records).WithContext("restarting the search indexes: ");
}

Status ReindexAfterForeignWrites(const std::string& directory, const Options& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   EnginePath(options.environment->file_system(), directory));
  {
    Options quiet = options;
    quiet.log = [](LogLevel, std::string_view) {};
    // The server opens the database next, and then creates it or reports why it cannot be read.
    const Result<Db> view = Db::OpenReadOnly(path, quiet);
    if (!view.ok()) return OkStatus();
    ASSIGN_OR_RETURN(const bool is_changed, service::HasForeignWrites(*view));
    if (!is_changed) return OkStatus();
  }
  ASSIGN_OR_RETURN(Db db, Db::Open(path, options));
  RETURN_IF_ERROR(ReindexAfterForeignWrites(db, Logger(options.log)));
  RETURN_IF_ERROR(db.Flush());
  return db.Close();
}

}  // namespace beachdb::server
