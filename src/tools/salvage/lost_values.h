// Reports the large values that a salvage needs and cannot read.
//
// Damage in a value table is not a loss by itself, because it may affect only dead values. Each
// reference that leads to no readable value is a loss, and is reported with its key.
//
// This class is not thread-safe. It lists single keys in up to 4 MiB of memory. After that, it
// reports one range of keys for each file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/reference.h"
#include "tools/salvage/report.h"
#include "tools/salvage/source.h"

namespace beachdb::tools {

class LostValues {
 public:
  // `source` and `report` must outlive this object.
  LostValues(const SalvageSource& source, SalvageReport& report);

  // Records an unreadable part of a value table, and adds a note about it to the report.
  void AddDamage(Loss damage);
  // Adds the loss of a value to the report. REQUIRES: keys are added in ascending order.
  void Add(std::string_view key, const Reference& reference);

 private:
  // Returns the name of the file that should hold the values of `origin`.
  std::string FileOf(std::uint64_t origin) const;

  const SalvageSource& source_;
  SalvageReport& report_;
  std::map<std::string, std::vector<Loss>> damage_;  // keyed by file name
  std::size_t listed_bytes_ = 0;
  // For each file, the position in report_.losses of the loss that holds its range of keys.
  std::map<std::string, std::size_t> ranges_;
};

}  // namespace beachdb::tools
