#include "tools/salvage/lost_values.h"

#include <utility>

#include <fmt/format.h>

#include "format/file_names.h"

namespace beachdb::tools {

LostValues::LostValues(const SalvageSource& source, SalvageReport& report)
    : source_(source), report_(report) {
  for (const Loss& missing : source.missing_value_tables) AddDamage(missing);
}

void LostValues::AddDamage(Loss damage) {
  report_.notes.push_back(fmt::format("bytes {} to {} of the value table {} cannot be read: {}",
                                      damage.begin, damage.end, damage.file, damage.reason));
  std::vector<Loss>& of_file = damage_[damage.file];
  of_file.push_back(std::move(damage));
}

// Without a MANIFEST, only the file that first held the value is known.
std::string LostValues::FileOf(std::uint64_t origin) const {
  if (source_.version == nullptr) return TableName(origin);
  const std::vector<ValueTable>& tables = source_.version->values;
  const std::size_t i = source_.version->FindOrigin(origin);
  return TableName(i < tables.size() ? tables[i].file->number : origin);
}

void LostValues::Add(std::string_view key, const Reference& reference) {
  constexpr std::size_t kListedBytesMax = 4u << 20;
  Loss loss{.file = FileOf(reference.origin),
            .begin = 0,
            .end = 0,
            .reason = {},
            .from = std::string(key),
            .to = std::string(key),
            .entries = 1};
  if (listed_bytes_ >= kListedBytesMax) {
    const auto [range, is_new] = ranges_.emplace(loss.file, report_.losses.size());
    if (is_new) {
      loss.reason =
          "too many values are lost to list them: the keys with those values are left out";
      report_.losses.push_back(std::move(loss));
    } else {
      Loss& earlier = report_.losses[range->second];
      earlier.to = std::move(loss.to);
      earlier.entries = earlier.entries.value_or(0) + 1;
    }
    return;
  }
  loss.reason =
      fmt::format("the key is left out, because its value of {} bytes is lost", reference.size);
  for (const Loss& damage : damage_[loss.file]) {
    if (key < damage.from || (damage.to && *damage.to < key)) continue;
    loss.begin = damage.begin;
    loss.end = damage.end;
    break;
  }
  listed_bytes_ += sizeof(Loss) + 2 * key.size() + loss.reason.size();
  report_.losses.push_back(std::move(loss));
}

}  // namespace beachdb::tools
