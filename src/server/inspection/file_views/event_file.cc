#include "file_views/event_file.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "text/encodings.h"
#include "text/numbers.h"

namespace beachdb {
namespace {

using Json = nlohmann::json;

// The event log is read in pieces of this many bytes. A line that is longer than one piece is
// skipped.
constexpr std::uint64_t kPiece = 1u << 20;
constexpr std::size_t kFilesShown = 8;  // the maximum number of file names in one list

std::string Names(const Json& event, const char* field, std::string (*name)(std::uint64_t)) {
  const auto found = event.find(field);
  if (found == event.end() || !found->is_array() || found->empty()) return "nothing";
  std::string names;
  std::size_t shown = 0;
  for (const Json& number : *found) {
    if (!number.is_number_unsigned()) continue;
    if (shown++ == kFilesShown) {
      return names + fmt::format(" and {} more", found->size() - kFilesShown);
    }
    if (!names.empty()) names += ' ';
    names += name(number.get<std::uint64_t>());
  }
  return names;
}

std::string Duration(std::uint64_t micros) {
  if (micros < 1000) return fmt::format("{} us", micros);
  if (micros < 1'000'000) return fmt::format("{}.{} ms", micros / 1000, micros % 1000 / 100);
  return fmt::format("{}.{} s", micros / 1'000'000, micros % 1'000'000 / 100'000);
}

// Returns a text that says how many entries and bytes the flush or compaction in `event` read,
// dropped and wrote.
std::string Work(const Json& event) {
  std::string text = fmt::format(": {}", Counted(EventNumber(event, "entries"), "entry"));
  const std::uint64_t shadowed = EventNumber(event, "shadowed");
  const std::uint64_t tombstones = EventNumber(event, "tombstones_dropped");
  if (shadowed > 0) text += fmt::format(", {} dropped as shadowed", Grouped(shadowed));
  if (tombstones > 0) text += fmt::format(", {} dropped", Counted(tombstones, "tombstone"));
  if (EventNumber(event, "bytes_read") > 0) {
    text += ", read " + FormatBytes(EventNumber(event, "bytes_read"));
  }
  return text + ", wrote " + FormatBytes(EventNumber(event, "bytes_written"));
}

std::string Story(const Json& event, const std::string& kind) {
  if (kind == "flush") {
    return fmt::format("{} -> L0 {}{}", Names(event, "inputs", LogName),
                       Names(event, "outputs", TableName), Work(event));
  }
  if (kind == "compaction") {
    return fmt::format("L{} -> L{}: {} -> {}{}", EventNumber(event, "input_level"),
                       EventNumber(event, "output_level"), Names(event, "inputs", TableName),
                       Names(event, "outputs", TableName), Work(event));
  }
  if (kind == "collection") {
    const std::uint64_t values = EventNumber(event, "entries");
    return fmt::format("{} -> {}: {}, {} dropped as dead, read {}, wrote {}",
                       Names(event, "inputs", TableName), Names(event, "outputs", TableName),
                       Counted(values, "value"), Grouped(EventNumber(event, "shadowed")),
                       FormatBytes(EventNumber(event, "bytes_read")),
                       FormatBytes(EventNumber(event, "bytes_written")));
  }
  if (kind == "move") {
    return fmt::format("L{} -> L{}: {}", EventNumber(event, "input_level"),
                       EventNumber(event, "output_level"), Names(event, "outputs", TableName));
  }
  if (kind == "ingest") {
    return fmt::format("L{}: {}{}", EventNumber(event, "output_level"),
                       Names(event, "outputs", TableName), Work(event));
  }
  if (kind == "recovery") {
    return fmt::format("{} from {} -> L0 {}", EventWord(event, "detail"),
                       Names(event, "inputs", LogName), Names(event, "outputs", TableName));
  }
  if (kind == "log") return Names(event, "outputs", LogName);
  return EventWord(event, "detail");
}

}  // namespace

EventFile::EventFile(FileSystem& fs, const std::string& directory)
    : fs_(fs), path_(JoinPath(directory, kEventsName)) {}

Result<std::uint64_t> EventFile::Read(
    const std::function<void(const nlohmann::json& event, std::string_view line)>& sink,
    std::string_view containing) {
  ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path_));
  if (!exists) return std::uint64_t{0};
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(path_, OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  // If the file has shrunk, it was truncated or replaced, so read it from the start.
  if (size < offset_) offset_ = 0;
  std::uint64_t events = 0;
  std::string piece;
  for (;;) {
    piece.resize(kPiece);
    ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(offset_, piece));
    piece.resize(got);
    const std::size_t end = piece.rfind('\n');
    if (end == std::string::npos) {
      if (got < kPiece) return events;
      // The chunk that was just read contains no newline, so the line is longer than a whole chunk.
      // The engine never writes such a long line, so skip the chunk.
      offset_ += got;
      continue;
    }
    for (std::size_t at = 0; at <= end;) {
      const std::size_t line_end = piece.find('\n', at);
      const std::string_view line = std::string_view(piece).substr(at, line_end - at);
      at = line_end + 1;
      if (line.find(containing) == std::string_view::npos) continue;
      const Json event = Json::parse(line, nullptr, false);
      if (!event.is_object()) continue;
      ++events;
      sink(event, line);
    }
    offset_ += end + 1;
  }
}

std::uint64_t EventNumber(const nlohmann::json& event, const char* name) {
  const auto found = event.find(name);
  return found != event.end() && found->is_number_unsigned() ? found->get<std::uint64_t>() : 0;
}

std::string EventWord(const nlohmann::json& event, const char* name) {
  const auto found = event.find(name);
  return found != event.end() && found->is_string() ? found->get<std::string>() : std::string();
}

std::string EventSummary(const nlohmann::json& event) {
  std::string story = Story(event, EventWord(event, "event"));
  if (EventNumber(event, "micros") > 0) {
    story += (story.empty() ? "" : ", ") + Duration(EventNumber(event, "micros"));
  }
  return story;
}

std::string EventText(const nlohmann::json& event) {
  const std::string kind = EventWord(event, "event");
  std::string story = EventSummary(event);
  if (const std::string reason = EventWord(event, "reason"); !reason.empty())
    story += " (reason: " + reason + ")";
  std::string text = fmt::format("{}  {:<10}  {}", EventWord(event, "time"), kind, story);
  // The event log may contain arbitrary bytes, so keep the event on one line and escape control
  // characters.
  std::replace(text.begin(), text.end(), '\n', ' ');
  text.erase(text.find_last_not_of(' ') + 1);
  return ForTerminal(text);
}

}  // namespace beachdb
