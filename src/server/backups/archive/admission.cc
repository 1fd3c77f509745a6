#include "archive/admission.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// A log without a base holds nothing that can be restored, so it does not occupy the archive.
Result<bool> LogHasBase(const LogCatalog& catalog) {
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog.ListBases());
  return !numbers.usable.empty();
}

// Returns nullopt if the description is missing or damaged.
Result<std::optional<LogDescription>> IntactDescription(const LogCatalog& catalog) {
  Result<std::optional<LogDescription>> read = catalog.ReadDescription();
  if (read.ok() || read.error().code() != Code::kCorruption) return read;
  return std::optional<LogDescription>();
}

}  // namespace

Status RefuseOtherDatabase(objects::ObjectStore& store, const std::string& database) {
  ASSIGN_OR_RETURN(const std::vector<LogId> logs, ListLogs(store));
  std::optional<std::string> other;
  for (const LogId log : logs) {
    const LogCatalog catalog(store, log);
    // A damaged log may be this database's own, and a new log uses none of its names in any case.
    ASSIGN_OR_RETURN(const std::optional<LogDescription> description, IntactDescription(catalog));
    // Any database may add backups, so they neither occupy the archive nor give a right to it.
    if (!description || description->source == SourceKind::kBackups) continue;
    if (description->database == database) return OkStatus();
    if (other) continue;
    ASSIGN_OR_RETURN(const bool has_base, LogHasBase(catalog));
    if (has_base) other = description->database;
  }
  if (!other) return OkStatus();
  return Error(Code::kConflict,
               fmt::format("{0} is the archive of another database ({1}, and this one is {2}): "
                           "give this server another prefix, or restore that database with "
                           "`beach backup restore {0} DIR`",
                           store.url(), *other, database));
}

Status MayStartEmpty(objects::ObjectStore& store, const std::string& database) {
  ASSIGN_OR_RETURN(const std::set<LogId> logs, FindAllLogs(store));
  if (!database.empty()) {
    for (const LogId log : logs) {
      ASSIGN_OR_RETURN(const auto description, IntactDescription(LogCatalog(store, log)));
      if (description && description->database == database)
        return RefuseOtherDatabase(store, database);
    }
  }
  for (const LogId log : logs) {
    ASSIGN_OR_RETURN(const bool has_base, LogHasBase(LogCatalog(store, log)));
    if (!has_base) continue;
    return Error(Code::kConflict,
                 fmt::format("the archive {0} already holds data, but this server is empty: "
                             "restore the data with `beach backup restore {0} DIR`, or give "
                             "--archive another prefix to start without it",
                             store.url()));
  }
  return OkStatus();
}

Status RegisterLog(objects::ObjectStore& store, const LogDescription& description) {
  const LogCatalog catalog(store, description.id);
  const std::string name = DescriptionName(description.id);
  Result<std::optional<LogDescription>> read = catalog.ReadDescription();
  // Damage must not stop the backups. A survey reports it.
  if (!read.ok() && read.error().code() == Code::kCorruption) read = std::optional(description);
  ASSIGN_OR_RETURN(std::optional<LogDescription> stored, std::move(read));
  if (!stored) {
    if (description.source != SourceKind::kBackups)
      RETURN_IF_ERROR(RefuseOtherDatabase(store, description.database));
    // Another node of the cluster may be first, with another time of creation.
    RETURN_IF_ERROR(store.Create(name, EncodeLogDescription(description)));
    ASSIGN_OR_RETURN(stored, catalog.ReadDescription());
    if (!stored) return Error(Code::kIoError, name + ": the store cannot find this new object");
  }
  if (stored->database != description.database || stored->source != description.source) {
    return Error(
        Code::kConflict,
        fmt::format("the log {} in {} belongs to another source ({}, with the database {}): use "
                    "another prefix",
                    LogText(description.id), store.url(), SourceKindName(stored->source),
                    stored->database));
  }
  ASSIGN_OR_RETURN(const objects::Creation again,
                   store.Create(name, EncodeLogDescription(*stored)));
  if (again == objects::Creation::kExists) return OkStatus();
  return Error(Code::kNotSupported,
               store.url() +
                   " ignores conditional writes (If-None-Match), so two writers could damage the "
                   "archive: write to a store that has them or to a directory; for Google Cloud "
                   "Storage, use gs://bucket/prefix");
}

}  // namespace beachdb::archive
