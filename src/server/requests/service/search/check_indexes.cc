#include "service/search/check_indexes.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "search/write/checker.h"
#include "service/search/stores.h"
#include "types/checker.h"
#include "types/snapshot_records.h"

namespace beachdb::service {

Result<std::vector<std::string>> CheckCollectionsAndIndexes(const Db& db) {
  types::SnapshotRecords records(db);
  ASSIGN_OR_RETURN(types::CollectionsReport report, types::CheckAllCollections(records));
  std::vector<std::string>& problems = report.problems;
  const auto note = [&problems](std::string problem) {
    if (problems.size() < types::CollectionsReport::kProblemsMax)
      problems.push_back(std::move(problem));
  };
  ASSIGN_OR_RETURN(const std::vector<search::Index> indexes,
                   search::ListIndexes(records, std::nullopt));
  for (const search::Index& index : indexes) {
    SnapshotStore store(records, index.database);
    if (index.previous != nullptr)
      RETURN_IF_ERROR(search::CheckIndex(store, *index.previous, note));
    RETURN_IF_ERROR(search::CheckIndex(store, index, note));
  }
  return std::move(problems);
}

}  // namespace beachdb::service
