#include "manifest/version_builder.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/try.h"

namespace beachdb {

VersionBuilder::VersionBuilder(const Version& base) : version_(base) {
  for (int level = 0; level < kLevels; ++level) {
    for (const FileRef& file : version_.levels[level]) {
      live_.emplace(file->number, Live{level, file.get()});
    }
  }
  for (const ValueTable& table : version_.values) {
    first_origins_.emplace(table.file->number, table.first_origin);
  }
}

Status VersionBuilder::Apply(const VersionEdit& edit) {
  for (const auto& removed : edit.removed) RETURN_IF_ERROR(Remove(removed));
  for (const auto& added : edit.added) RETURN_IF_ERROR(Add(added));
  for (const std::uint64_t number : edit.removed_values) RETURN_IF_ERROR(RemoveValues(number));
  for (const ValueTable& table : edit.added_values) RETURN_IF_ERROR(AddValues(table));
  for (const auto& [origin, count] : edit.dropped_references) {
    RETURN_IF_ERROR(DropReferences(origin, count));
  }
  return OkStatus();
}

Status VersionBuilder::Remove(const VersionEdit::Removed& removed) {
  const auto live = live_.find(removed.number);
  if (live == live_.end() || live->second.level != removed.level) {
    const std::string where = live == live_.end()
                                  ? "it is in no level"
                                  : "it is in level " + std::to_string(live->second.level);
    return Error(Code::kCorruption, "table " + std::to_string(removed.number) +
                                        " is removed from level " + std::to_string(removed.level) +
                                        ", but " + where);
  }
  const auto place = PlaceOf(removed.level, *live->second.file);
  CHECK((*place)->number == removed.number);
  live_.erase(live);
  version_.levels[removed.level].erase(place);
  return OkStatus();
}

Status VersionBuilder::Add(const VersionEdit::Added& added) {
  const auto live = live_.find(added.file.number);
  if (live != live_.end()) {
    return Error(Code::kCorruption, "table " + std::to_string(added.file.number) +
                                        " is added to level " + std::to_string(added.level) +
                                        ", but it is in level " +
                                        std::to_string(live->second.level));
  }
  if (first_origins_.contains(added.file.number)) {
    return Error(Code::kCorruption, "table " + std::to_string(added.file.number) +
                                        " is added to a level, but it is a value table");
  }
  auto file = std::make_shared<const FileMetadata>(added.file);
  std::vector<FileRef>& files = version_.levels[added.level];
  const auto place = PlaceOf(added.level, *file);
  if (place != files.begin()) {
    RETURN_IF_ERROR(CheckNeighbours(added.level, **std::prev(place), *file));
  }
  if (place != files.end()) RETURN_IF_ERROR(CheckNeighbours(added.level, *file, **place));
  live_.emplace(file->number, Live{added.level, file.get()});
  files.insert(place, std::move(file));
  return OkStatus();
}

Status VersionBuilder::RemoveValues(std::uint64_t number) {
  const auto live = first_origins_.find(number);
  if (live == first_origins_.end()) {
    return Error(Code::kCorruption,
                 "value table " + std::to_string(number) + " is removed, but it is not live");
  }
  const auto place = static_cast<std::ptrdiff_t>(version_.FindOrigin(live->second));
  version_.values.erase(version_.values.begin() + place);
  first_origins_.erase(live);
  return OkStatus();
}

Status VersionBuilder::AddValues(const ValueTable& table) {
  const std::string name = "value table " + std::to_string(table.file->number);
  if (live_.contains(table.file->number) || first_origins_.contains(table.file->number)) {
    return Error(Code::kCorruption, name + " is added, but a live table has that number");
  }
  std::vector<ValueTable>& values = version_.values;
  const auto place = std::partition_point(values.begin(), values.end(), [&](const ValueTable& t) {
    return t.last_origin < table.first_origin;
  });
  if (place != values.end() && place->first_origin <= table.last_origin) {
    return Error(Code::kCorruption, name + " is added, but value table " +
                                        std::to_string(place->file->number) +
                                        " serves some of its origins");
  }
  first_origins_.emplace(table.file->number, table.first_origin);
  values.insert(place, table);
  return OkStatus();
}

Status VersionBuilder::DropReferences(std::uint64_t origin, const ValueCount& count) {
  const std::size_t i = version_.FindOrigin(origin);
  const ValueCount live = i < version_.values.size() ? version_.values[i].live() : ValueCount();
  if (!live.Covers(count) || (live.values == count.values && live.bytes != count.bytes) ||
      live.values == 0) {
    return Error(Code::kCorruption, "references to " + count.ToString() + " of origin " +
                                        std::to_string(origin) + " are dropped, but " +
                                        live.ToString() + " are live");
  }
  version_.values[i].dead += count;
  return OkStatus();
}

std::vector<FileRef>::iterator VersionBuilder::PlaceOf(int level, const FileMetadata& file) {
  std::vector<FileRef>& files = version_.levels[level];
  return std::partition_point(files.begin(), files.end(),
                              [&](const FileRef& f) { return ComesBefore(level, *f, file); });
}

VersionRef VersionBuilder::Finish() && {
  return std::make_shared<const Version>(std::move(version_));
}

}  // namespace beachdb
