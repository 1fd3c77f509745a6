// A small file in the data directory with which a node remembers something about its archive.
//
//   <label> 1 <decimal number> ... <CRC-32C>\n
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb::archive {

struct NodeFile {
  std::string Encode(std::initializer_list<std::uint64_t> numbers) const;
  // Returns the `count` numbers of a line, or nullopt if it is damaged.
  std::optional<std::vector<std::uint64_t>> Decode(std::string_view line, std::size_t count) const;

  std::string PathIn(const std::string& directory) const;
  // Returns the contents, or nullopt if the file is missing or does not start with the label.
  Result<std::optional<std::string>> Read(FileSystem& fs, const std::string& directory) const;
  // Creates or replaces the file durably. Returns kInvalidArgument if an unrelated file has its
  // name.
  Status Write(FileSystem& fs, const std::string& directory, std::string_view line) const;
  // Returns the warning about a file that Decode has refused.
  std::string DamageText(const std::string& directory) const;

  std::string_view name;
  std::string_view label;  // ends in a space
};

}  // namespace beachdb::archive
