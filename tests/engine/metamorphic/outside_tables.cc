#include "tests/engine/metamorphic/outside_tables.h"

#include "base/try.h"

namespace beachdb::metamorphic {

Result<std::vector<std::string>> MakeTables(const std::map<std::string, std::string>& entries,
                                            std::size_t count, const std::string& path,
                                            const TableFileOptions& options) {
  const std::size_t share = (entries.size() + count - 1) / count;
  std::vector<std::string> paths;
  for (auto entry = entries.begin(); entry != entries.end();) {
    paths.push_back(path + std::to_string(paths.size()));
    ASSIGN_OR_RETURN(TableFileBuilder table, TableFileBuilder::Create(paths.back(), options));
    for (std::size_t i = 0; i < share && entry != entries.end(); ++i, ++entry) {
      RETURN_IF_ERROR(table.Add(entry->first, entry->second));
    }
    RETURN_IF_ERROR(table.Finish());
  }
  return paths;
}

}  // namespace beachdb::metamorphic
