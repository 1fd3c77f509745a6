#include "importer/rocksdb_options_file.h"

#include <cstddef>
#include <cstdint>

#include "base/try.h"
#include "importer/files.h"
#include "io/file_system.h"

namespace beachdb::importer {

Result<RocksDbOptionsFile> RocksDbOptionsFile::Read(const std::string& directory) {
  constexpr std::uint64_t kBytesMax = 256u << 20;
  ASSIGN_OR_RETURN(const auto names, ListSorted(directory));
  std::string newest;
  for (const std::string& name : names) {
    // The names are sorted, so the last of the longest ones has the highest number.
    if (name.starts_with("OPTIONS-") && name.find('.') == std::string::npos &&
        name.size() >= newest.size()) {
      newest = name;
    }
  }
  if (newest.empty()) return RocksDbOptionsFile("");
  ASSIGN_OR_RETURN(auto text, PosixFileSystem().ReadFile(directory + "/" + newest, kBytesMax));
  return RocksDbOptionsFile(std::move(text));
}

std::string RocksDbOptionsFile::Get(std::string_view section, std::string_view name) const {
  const std::size_t start = text_.find("\n[" + std::string(section) + "]");
  if (start == std::string::npos) return "";
  const std::string label = "\n  " + std::string(name) + "=";
  const std::size_t line = text_.find(label, start);
  if (line == std::string::npos || line > text_.find("\n[", start + 1)) return "";
  const std::size_t begin = line + label.size();
  std::string value = text_.substr(begin, text_.find_first_of("\r\n", begin) - begin);
  if (value == "nullptr") value.clear();
  return value;
}

std::string RocksDbOptionsFile::GetOfFamily(std::string_view family, std::string_view name) const {
  std::string section = "CFOptions \"";
  for (const char byte : family) {
    if (byte == '\\' || byte == '#' || byte == ':') section += '\\';  // RocksDB escapes these
    section += byte;
  }
  return Get(section + '"', name);
}

}  // namespace beachdb::importer
