#include "file_views/table_life.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "file_views/event_file.h"
#include "format/file_names.h"
#include "sstable/table_properties.h"

namespace beachdb {
namespace {

bool ListsFile(const nlohmann::json& event, const char* field, std::uint64_t number) {
  const auto files = event.find(field);
  return files != event.end() && files->is_array() &&
         std::find(files->begin(), files->end(), number) != files->end();
}

}  // namespace

Result<TableLife> LifeOfTable(FileSystem& fs, const std::string& directory, std::uint64_t number) {
  TableLife life;
  const auto add = [&](const nlohmann::json& event, std::string_view line) {
    const std::string kind = EventWord(event, "event");
    const bool reads_tables = kind == "compaction" || kind == "move" || kind == "collection";
    const bool consumed = reads_tables && ListsFile(event, "inputs", number);
    const bool made = kind != "log" && ListsFile(event, "outputs", number);
    if (!consumed && !made) return;
    life.events.push_back({std::string(line), event});
    life.used_up = life.used_up || (kind != "move" && consumed);
  };
  RETURN_IF_ERROR(EventFile(fs, directory).Read(add, std::to_string(number)));
  return life;
}

std::string OriginText(std::string_view origin, std::uint64_t job, int level,
                       const std::vector<std::uint64_t>& inputs) {
  if (origin == TableOriginName(TableOrigin::kIngest))
    return "added as a complete file, by a sorted load or an ingestion";
  std::string names;
  for (const std::uint64_t input : inputs) {
    if (!names.empty()) names += ' ';
    names += origin == TableOriginName(TableOrigin::kFlush) ? LogName(input) : TableName(input);
  }
  if (level < 0)
    return fmt::format("written by {} {} as a value table, from {}", origin, job, names);
  return fmt::format("written by {} {} into level {}, from {}", origin, job, level, names);
}

}  // namespace beachdb
