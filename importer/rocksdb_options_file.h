// Reads the OPTIONS file of a RocksDB database as text. RocksDB's own parser rejects files of newer
// versions, and drops the names of the comparators and operators that it does not know.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"

namespace beachdb::importer {

class RocksDbOptionsFile {
 public:
  // Reads the newest OPTIONS file in `directory`. The result is empty if there is none.
  static Result<RocksDbOptionsFile> Read(const std::string& directory);

  bool empty() const { return text_.empty(); }

  // Returns the value of an option, or an empty string if it is missing or "nullptr".
  std::string Get(std::string_view section, std::string_view name) const;
  std::string GetOfFamily(std::string_view family, std::string_view name) const;

 private:
  explicit RocksDbOptionsFile(std::string text) : text_(std::move(text)) {}

  std::string text_;
};

}  // namespace beachdb::importer
