#include "tree/ingested_tables.h"

#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/parse_number.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/text_line.h"

namespace beachdb {
namespace {

constexpr std::string_view kLabel = "table ";
// The maximum size of the INGESTED file in bytes. A larger file is not read.
constexpr std::uint64_t kSizeMax = 256u << 20;

std::string_view TakeWord(std::string_view& words) {
  const std::size_t end = words.find(' ');
  const std::string_view word = words.substr(0, end);
  words.remove_prefix(end == std::string_view::npos ? words.size() : end + 1);
  return word;
}

std::optional<std::pair<std::uint64_t, FileIdentity>> ParseNote(std::string_view line) {
  const auto decoded = DecodeTextLine(line, kIngestedName);
  if (!decoded.ok() || !decoded->starts_with(kLabel)) return std::nullopt;
  std::string_view words = std::string_view(*decoded).substr(kLabel.size());
  const auto number = ParseNumber<std::uint64_t>(TakeWord(words));
  const auto database = ParseDatabaseId(TakeWord(words));
  const auto original_number = ParseNumber<std::uint64_t>(TakeWord(words));
  if (!number || !database.ok() || !original_number) return std::nullopt;
  return std::pair(*number, FileIdentity{*database, *original_number});
}

}  // namespace

IngestedTables::IngestedTables(FileSystem& fs, const std::string& directory)
    : fs_(fs), directory_(directory), path_(JoinPath(directory, kIngestedName)) {}

Result<IngestedTables::Holder> IngestedTables::Look() const {
  ASSIGN_OR_RETURN(const NameKind kind, fs_.KindOf(path_));
  if (kind == NameKind::kNothing) return Holder::kMissing;
  if (kind != NameKind::kFile) return Holder::kForeign;
  ASSIGN_OR_RETURN(const auto file, fs_.Open(path_, OpenMode::kRead));
  std::string front(kLabel.size(), '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, front));
  return MayBeginWith({front.data(), got}, kLabel) ? Holder::kOurs : Holder::kForeign;
}

Status IngestedTables::Note(const Notes& tables) {
  MutexLock lock(mu_);
  return Append(tables);
}

Status IngestedTables::Append(const Notes& tables) {
  std::string lines;
  for (const auto& [number, identity] : tables) {
    lines += EncodeTextLine(fmt::format("{}{:06} {} {}", kLabel, number,
                                        FormatDatabaseId(identity.database), identity.number));
  }
  ASSIGN_OR_RETURN(const Holder holder, Look());
  if (holder == Holder::kForeign)
    // A file named INGESTED exists, but belongs to another program. Do not modify that file, and do
    // not record the ingested tables. As a result, a crash may leave a table file that is never
    // cleaned up.
    return OkStatus();
  const bool exists = holder == Holder::kOurs;
  // FAILPOINT: ingest_note
  const auto file = Step("ingest_note", [&] {
    return fs_.Open(path_, exists ? OpenMode::kReadWrite : OpenMode::kCreate);
  });
  if (!file.ok()) return file.error();
  ASSIGN_OR_RETURN(std::uint64_t end, (*file)->Size());
  // A crash may have left an incomplete last line, so write a newline before the new lines. If the
  // file is even shorter than kLabel, the word that starts every line, overwrite the file from the
  // beginning instead. The file must always start with kLabel.
  if (end < kLabel.size()) end = 0;
  if (end > 0) lines.insert(0, 1, '\n');
  RETURN_IF_ERROR((*file)->WriteAt(end, lines));
  // FAILPOINT: ingest_note_sync
  RETURN_IF_ERROR(SyncStep("ingest_note_sync", [&] { return (*file)->Sync(); }));
  if (exists) return OkStatus();
  // FAILPOINT: ingest_note_directory_sync
  return SyncStep("ingest_note_directory_sync", [&] { return fs_.SyncDirectory(directory_); });
}

IngestedTables::Notes IngestedTables::Read() const {
  MutexLock lock(mu_);
  Notes notes;
  const auto holder = Look();
  if (!holder.ok() || *holder != Holder::kOurs) return notes;
  const auto contents = fs_.ReadFile(path_, kSizeMax);
  if (!contents.ok()) return notes;
  std::string_view rest = *contents;
  while (!rest.empty()) {
    // Take the next line, including its newline. If no newline is left, npos + 1 wraps to 0, which
    // gives an empty line and ends the loop.
    const std::string_view line = rest.substr(0, rest.find('\n') + 1);
    if (line.empty()) break;
    if (const auto note = ParseNote(line)) notes.insert_or_assign(note->first, note->second);
    rest.remove_prefix(line.size());
  }
  return notes;
}

void IngestedTables::Reset(const Notes& live, const Logger& logger) {
  MutexLock lock(mu_);
  // The file is deleted and then written again. A crash in between is harmless, because the next
  // open rebuilds the list from the live tables in the manifest.
  const auto holder = Look();
  if (!holder.ok() || *holder == Holder::kForeign) return;
  Status reset;
  // FAILPOINT: ingest_note_remove
  if (*holder == Holder::kOurs)
    reset = Step("ingest_note_remove", [&] { return fs_.RemoveFile(path_); });
  if (reset.ok() && !live.empty()) reset = Append(live);
  if (!reset.ok()) logger.Warning("recording the ingested tables: " + reset.ToString());
}

}  // namespace beachdb
