#include "background/busy_tables.h"

#include <algorithm>
#include <string_view>

#include "base/check.h"

namespace beachdb {

void BusyTables::Add(const CompactionPlan& plan) {
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) CHECK(numbers_.insert(file->number).second);
  }
  writing_.push_back(ExtentOf(plan));
}

void BusyTables::Remove(const CompactionPlan& plan) {
  const std::uint64_t first = plan.inputs.front()->number;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) numbers_.erase(file->number);
  }
  std::erase_if(writing_, [&](const Extent& extent) { return extent.first_input == first; });
}

bool BusyTables::IsAwaited(const CompactionPlan& plan) const {
  if (awaited_.empty()) return false;
  const Extent extent = ExtentOf(plan);
  return std::any_of(awaited_.begin(), awaited_.end(), [&](const Extent& awaited) {
    return awaited.first_input != 0 && awaited.input_level <= extent.output_level &&
           extent.input_level <= awaited.output_level && awaited.smallest <= extent.largest &&
           extent.smallest <= awaited.largest;
  });
}

int BusyTables::LevelFor(const Version& version, const FileMetadata& table) const {
  const std::string_view smallest = table.smallest;
  const std::string_view largest = table.largest;
  int level = 0;
  for (int deeper = 0; deeper < kLevels; ++deeper) {
    if (!version.Overlapping(deeper, &smallest, &largest).empty()) break;
    const bool contested =
        std::any_of(writing_.begin(), writing_.end(), [&](const Extent& writing) {
          return writing.output_level == deeper && writing.smallest <= table.largest &&
                 table.smallest <= writing.largest;
        });
    if (!contested) level = deeper;
  }
  return level;
}

BusyTables::Extent BusyTables::ExtentOf(const CompactionPlan& plan) {
  Extent extent{.first_input = plan.inputs.front()->number,
                .input_level = plan.input_level,
                .output_level = plan.output_level,
                .smallest = plan.inputs.front()->smallest,
                .largest = plan.inputs.front()->largest};
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) {
      extent.smallest = std::min(extent.smallest, file->smallest);
      extent.largest = std::max(extent.largest, file->largest);
    }
  }
  return extent;
}

}  // namespace beachdb
