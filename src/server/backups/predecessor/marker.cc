#include "predecessor/marker.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/labelled_file.h"
#include "predecessor/fingerprint.h"

namespace beachdb::predecessor {
namespace {

// Returns the first word and the rest of each line.
std::vector<std::pair<std::string_view, std::string_view>> FieldsOfMarker(std::string_view text) {
  std::vector<std::pair<std::string_view, std::string_view>> fields;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (const std::size_t space = line.find(' '); space != std::string_view::npos)
      fields.emplace_back(line.substr(0, space), line.substr(space + 1));
  }
  return fields;
}

// In a marker of release 0.5.0, each line holds the fingerprint and the name of one file.
bool IsChecksum(std::string_view word) {
  return word.size() == 8 && word.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

void AddFilesOfOldMarker(std::string_view text, FileSystem& fs, const service::Settings& settings,
                         const RedisFolder& folder, Marker& marker) {
  const auto is_listed = [&](const std::string& path) {
    const std::string print = FingerprintOf(fs, path);
    return print.ends_with(" 0") || text.find("\n" + print + " ") != std::string_view::npos;
  };
  const Fingerprints prints = FingerprintsOf(fs, settings, folder);
  const std::vector<std::string> logs = ListAppendOnlyFiles(fs, folder);
  if (!prints.append_only.empty() && std::ranges::all_of(logs, is_listed))
    marker.append_only.insert(prints.append_only);
  if (!prints.snapshot.empty() && is_listed(folder.snapshot))
    marker.snapshots.insert(prints.snapshot);
  marker.program = ProgramOf(fs, folder.snapshot);
  for (const std::string& path : logs) {
    if (marker.program.empty()) marker.program = ProgramOf(fs, path);
  }
}

}  // namespace

std::string MarkerHeading(const service::Settings& settings) {
  return fmt::format("# beachd has loaded Redis's data into {}, ", settings.dir);
}

std::string EncodeMarker(const Marker& marker, const service::Settings& settings) {
  std::string text = MarkerHeading(settings) +
                     "or has saved it from there.\n"
                     "# While this marker exists, beachd refuses to start without its database.\n";
  for (const std::string& print : marker.snapshots) text += "snapshot " + print + "\n";
  for (const std::string& print : marker.append_only) text += "append-only " + print + "\n";
  for (const std::string& print : marker.skipped) text += "skipped " + print + "\n";
  if (marker.saved_at != 0) text += fmt::format("saved-at {}\n", marker.saved_at);
  if (!marker.program.empty()) text += "program " + marker.program + "\n";
  return text;
}

Marker DecodeMarker(std::string_view text, FileSystem& fs, const service::Settings& settings,
                    const RedisFolder& folder) {
  Marker marker;
  bool is_old = false;
  for (const auto& [name, value] : FieldsOfMarker(text)) {
    if (name == "snapshot") marker.snapshots.emplace(value);
    if (name == "append-only") marker.append_only.emplace(value);
    if (name == "skipped") marker.skipped.emplace(value);
    if (name == "saved-at") marker.saved_at = ParseNumber<std::uint64_t>(value).value_or(0);
    if (name == "program") marker.program = value;
    is_old = is_old || IsChecksum(name);
  }
  if (is_old) AddFilesOfOldMarker(text, fs, settings, folder, marker);
  return marker;
}

Result<Marker> ReadMarker(FileSystem& fs, const service::Settings& settings,
                          const RedisFolder& folder) {
  if (folder.marker.empty()) return Marker();
  ASSIGN_OR_RETURN(const std::string text, fs.ReadFile(folder.marker, kMarkerBytesMax));
  return DecodeMarker(text, fs, settings, folder);
}

// Both programs write their version as the first auxiliary field, with lengths of one byte.
std::string ProgramOf(FileSystem& fs, const std::string& path) {
  constexpr std::size_t kHeaderBytes = 9;
  if (path.empty()) return "";
  const auto front = ReadLabelledFile(fs, path, "");
  if (!front.ok() || !*front || (*front)->size() < kHeaderBytes) return "";
  std::string_view rest = std::string_view(**front).substr(kHeaderBytes);
  for (const std::string_view name : {"redis", "valkey"}) {
    const std::string field =
        fmt::format("{}{}{}-ver", '\xfa', static_cast<char>(name.size() + 4), name);
    if (!rest.starts_with(field) || rest.size() == field.size()) continue;
    rest = rest.substr(field.size() + 1, static_cast<unsigned char>(rest[field.size()]));
    return fmt::format("{} {}", name, rest.substr(0, rest.find_first_not_of("0123456789.")));
  }
  return "";
}

bool NamesOtherSnapshot(std::string_view text, const service::Settings& settings) {
  const auto escaped = [](const std::string& name) { return EscapeBytes(name, name.size()); };
  return std::ranges::any_of(FieldsOfMarker(text), [&](const auto& field) {
    const std::string_view name = field.second.substr(field.second.find(' ') + 1);
    return IsChecksum(field.first) && name != escaped(settings.dbfilename) &&
           name != escaped(settings.appendfilename) && !name.ends_with(".aof") &&
           !name.ends_with(".base.rdb");
  });
}

}  // namespace beachdb::predecessor
