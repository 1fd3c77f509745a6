#include <array>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "manifest/manifest_dump.h"
#include "sstable/table_dump.h"
#include "tools/beach/commands.h"
#include "wal/log_dump.h"

namespace beachdb::tools {
namespace {

// Determines the file's type from its magic bytes. If the magic bytes are corrupt, the file name
// determines the type.
Result<FileType> TypeOf(File& file, const std::string& path) {
  std::array<char, kWalMagic.size()> bytes{};
  ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(0, bytes));
  const std::string_view magic(bytes.data(), got);
  if (magic == kWalMagic) return FileType::kLog;
  if (magic == kTableMagic) return FileType::kTable;
  if (magic == kManifestMagic) return FileType::kManifest;
  const auto named = ParseFileName(std::string_view(path).substr(path.rfind('/') + 1));
  if (named && named->number != 0) return named->type;
  return Error(Code::kInvalidArgument,
               fmt::format("{}: expected a log, a table or a MANIFEST, found a file that begins "
                           "with '{}'",
                           path, EscapeBytes(magic)));
}

}  // namespace

Outcome Dump(const Common& common, const DumpArguments& arguments, Console& console) {
  DumpRequest request = arguments.request;
  request.json = common.json;
  const auto dump = [&](FileSystem& fs, const std::string& path,
                        const DumpSink& out) -> Result<std::uint64_t> {
    ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
    ASSIGN_OR_RETURN(const FileType type, TypeOf(*file, path));
    if (type == FileType::kLog) return DumpLog(fs, path, {.operations = arguments.entries}, out);
    if (type == FileType::kManifest) return DumpManifest(fs, path, {}, out);
    TableDumpOptions options;
    options.entries = arguments.entries;
    return DumpTable(*file, options, out);
  };
  return DumpFiles("beach", dump, request, console);
}

}  // namespace beachdb::tools
