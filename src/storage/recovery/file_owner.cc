#include "recovery/file_owner.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "base/try.h"
#include "format/file_header.h"
#include "format/identity.h"
#include "format/text_line.h"
#include "wal/log_format.h"

namespace beachdb {
namespace {

// Returns up to `size` bytes from the start of the file, or nullopt if `path` is not a regular file
// that can be opened.
Result<std::optional<std::string>> ReadBeginning(FileSystem& fs, const std::string& path,
                                                 std::size_t size) {
  const auto kind = fs.KindOf(path);
  if (!kind.ok() || *kind != NameKind::kFile) return std::optional<std::string>();
  const auto file = fs.Open(path, OpenMode::kRead);
  if (!file.ok()) return std::optional<std::string>();
  std::string front(size, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, (*file)->ReadAt(0, front));
  front.resize(got);
  return std::optional(std::move(front));
}

// Returns true if a file starts with the header that this database would write. `front` holds the
// first bytes of the file, `database` is the database ID, and `magic` identifies the file type.
// Only the bytes up to the end of the database ID are compared. Trailing zeros are ignored, because
// a crash may have interrupted the write of the header.
bool BeginsAsFileOf(const DatabaseId& database, std::string_view front, std::string_view magic) {
  constexpr std::size_t kThroughDatabase = 40;  // header bytes up to the end of the database ID
  const std::string_view found = front.substr(0, kThroughDatabase);
  const std::string_view written = found.substr(0, found.find_last_not_of('\0') + 1);
  const auto matches = [&](std::uint32_t features) {
    return EncodeFileHeader({.magic = std::string(magic),
                             .incompatible_features = features,
                             .identity = {database, 0}})
        .starts_with(written);
  };
  // The known feature bits are the lowest bits, so this loop tries every combination of them.
  for (std::uint32_t features = 0; features <= kKnownIncompatible; ++features) {
    if (matches(features)) return true;
  }
  return false;
}

std::string_view MagicOf(FileType type) {
  return type == FileType::kTable ? kTableMagic
         : type == FileType::kLog ? kWalMagic
                                  : kManifestMagic;
}

// Returns true if the file at `path` is certainly not a WAL file, despite its name. The file must
// be too short to hold a WAL record, and must not start like any database file. The test is strict
// so that recovery never skips a corrupt WAL file, which may have held acknowledged writes.
Result<bool> WasNeverLog(FileSystem& fs, const std::string& path) {
  const auto size = fs.FileSize(path);
  if (!size.ok() || *size >= kLogDataStart) return false;
  ASSIGN_OR_RETURN(const auto front, ReadBeginning(fs, path, kFileHeaderSize));
  if (!front.has_value()) return false;
  constexpr std::string_view kEvent = R"({"time":")";
  constexpr std::string_view kBeginnings[] = {kWalMagic,       kTableMagic,    kManifestMagic,
                                              kManifestPrefix, kIdentityLabel, kEvent};
  return std::none_of(std::begin(kBeginnings), std::end(kBeginnings),
                      [&](std::string_view label) { return MayBeginWith(*front, label); });
}

}  // namespace

Result<bool> FileOwner::IsOurs(const std::string& name, const ParsedName& file) const {
  if (file.type == FileType::kTemporary) return IsHalfMade(context_.fs, context_.directory, name);
  const std::string path = JoinPath(context_.directory, name);
  ASSIGN_OR_RETURN(const auto front, ReadBeginning(context_.fs, path, kFileHeaderSize));
  if (!front.has_value()) return false;
  const std::string_view magic = MagicOf(file.type);
  const auto note = ingested_.find(file.number);
  const bool noted = file.type == FileType::kTable && note != ingested_.end();
  const auto header = DecodeFileHeader(*front, magic);
  if (!header.ok()) {
    return BeginsAsFileOf(context_.database, *front, magic) ||
           (noted && BeginsAsFileOf(note->second.database, *front, magic));
  }
  if (noted && header->identity == note->second) return true;
  // For a WAL file, the number in the header need not match the number in the name. A recycled WAL
  // file is renamed first, and its header is rewritten afterwards.
  return header->identity.database == context_.database &&
         (header->identity.number == file.number || file.type == FileType::kLog);
}

Result<std::vector<std::uint64_t>> ListLogs(const EngineContext& context, std::uint64_t lowest) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, context.fs.List(context.directory));
  std::vector<std::uint64_t> logs;
  for (const std::string& name : names) {
    const auto file = ParseFileName(name);
    if (!file || file->type != FileType::kLog || file->number < lowest) continue;
    ASSIGN_OR_RETURN(const bool never, WasNeverLog(context.fs, JoinPath(context.directory, name)));
    if (!never) logs.push_back(file->number);
  }
  std::sort(logs.begin(), logs.end());
  return logs;
}

Result<bool> IsOfSomeDatabase(FileSystem& fs, const std::string& directory, const std::string& name,
                              const ParsedName& file) {
  ASSIGN_OR_RETURN(const auto front,
                   ReadBeginning(fs, JoinPath(directory, name), kWalMagic.size()));
  return front.has_value() && MayBeginWith(*front, MagicOf(file.type));
}

Result<bool> IsHalfMade(FileSystem& fs, const std::string& directory, std::string_view name) {
  ASSIGN_OR_RETURN(const auto contents,
                   ReadBeginning(fs, JoinPath(directory, name), kTextLineSizeMax + 1));
  if (!contents.has_value()) return false;
  if (name == kRestoringName) return contents->empty();
  return contents->size() <= kTextLineSizeMax && MayBeginWith(*contents, kManifestPrefix);
}

}  // namespace beachdb
