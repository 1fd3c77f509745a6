#include "archive/names.h"

#include <algorithm>
#include <cstddef>

#include <fmt/format.h>

#include "archive/clock_steps.h"
#include "archive/text_object.h"
#include "base/parse_number.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kSegmentNameSuffix = ".segment";
constexpr std::string_view kBaseNameSuffix = ".base";
constexpr std::string_view kAgeListNameSuffix = ".ages";
constexpr std::size_t kBaseFileNameBytesMax = 128;

// Removes `prefix` from `text`, or returns false if the text does not start with it.
bool SkipNamePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::optional<std::uint64_t> NumberInName(std::string_view name, std::string_view folder,
                                          std::string_view suffix) {
  if (!SkipNamePrefix(name, folder) || !name.ends_with(suffix)) return std::nullopt;
  name.remove_suffix(suffix.size());
  return ParsePaddedNumber(name);
}

}  // namespace

std::string TimelineText(std::uint64_t timeline) { return fmt::format("{:016x}", timeline); }

std::optional<std::uint64_t> ParseTimeline(std::string_view text) {
  return ParseHexDigits(text, 16);
}

std::string TimelineAndShardText(LogId log) {
  const std::string timeline = "timeline " + TimelineText(log.timeline);
  return log.log == 0 ? timeline : fmt::format("{}, shard {},", timeline, log.log);
}

std::string LogText(LogId log) { return fmt::format("{:016x}-{}", log.timeline, log.log); }

std::optional<LogId> ParseLogText(std::string_view text) {
  const std::optional<std::uint64_t> timeline = ParseTimeline(TakeField(text, '-'));
  const std::optional<std::uint32_t> number = ParseCanonicalNumber<std::uint32_t>(text);
  if (!timeline || !number) return std::nullopt;
  return LogId{*timeline, *number};
}

std::string DescriptionName(LogId log) { return std::string(kLogsFolder) + LogText(log); }

std::optional<LogId> ParseDescriptionName(std::string_view name) {
  if (!SkipNamePrefix(name, kLogsFolder)) return std::nullopt;
  return ParseLogText(name);
}

std::string LogFolder(LogId log) { return LogText(log) + "/"; }
std::string SegmentsFolder(LogId log) { return LogText(log) + "/segments/"; }
std::string BasesFolder(LogId log) { return LogText(log) + "/bases/"; }
std::string PiecesFolder(LogId log) { return LogText(log) + "/pieces/"; }
std::string EventsFolder(LogId log) { return LogText(log) + "/events/"; }
std::string AgesFolder(LogId log) { return LogText(log) + "/ages/"; }

std::string SegmentName(LogId log, std::uint64_t after) {
  return fmt::format("{}{:020}{}", SegmentsFolder(log), after, kSegmentNameSuffix);
}

std::optional<std::uint64_t> ParseSegmentName(LogId log, std::string_view name) {
  return NumberInName(name, SegmentsFolder(log), kSegmentNameSuffix);
}

std::string BaseName(LogId log, std::uint64_t number) {
  return fmt::format("{}{:020}{}", BasesFolder(log), number, kBaseNameSuffix);
}

std::optional<std::uint64_t> ParseBaseName(LogId log, std::string_view name) {
  const std::optional<std::uint64_t> number = NumberInName(name, BasesFolder(log), kBaseNameSuffix);
  if (!number || *number == 0) return std::nullopt;
  return number;
}

std::string PieceFolderText(PieceFolder folder) {
  return fmt::format("{:020}-{:016x}", folder.number, folder.attempt);
}

std::optional<PieceFolder> ParsePieceFolderText(std::string_view text) {
  const std::optional<std::uint64_t> number = ParsePaddedNumber(TakeField(text, '-'));
  const std::optional<std::uint64_t> attempt = ParseHexDigits(text, 16);
  if (!number || !attempt) return std::nullopt;
  return PieceFolder{*number, *attempt};
}

bool IsBaseFileName(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '.' ||
           c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= kBaseFileNameBytesMax && name.front() != '.' &&
         std::all_of(name.begin(), name.end(), is_allowed);
}

std::string PieceName(LogId log, PieceFolder folder, std::string_view file, std::uint64_t piece) {
  return fmt::format("{}{}/{}.{}", PiecesFolder(log), PieceFolderText(folder), file, piece);
}

std::optional<PieceId> ParsePieceName(LogId log, std::string_view name) {
  if (!SkipNamePrefix(name, PiecesFolder(log))) return std::nullopt;
  const std::optional<PieceFolder> folder = ParsePieceFolderText(TakeField(name, '/'));
  const std::size_t dot = name.rfind('.');
  if (!folder || dot == std::string_view::npos) return std::nullopt;
  const std::string_view file = name.substr(0, dot);
  const std::optional<std::uint64_t> piece = ParsePlainNumber(name.substr(dot + 1));
  if (!piece || !IsBaseFileName(file)) return std::nullopt;
  return PieceId{*folder, std::string(file), *piece};
}

std::string EventKindText(const LogEvent& event) {
  switch (event.kind) {
    case LogEventKind::kFlushAll:
      return "flushall";
    case LogEventKind::kFlushDb:
      return fmt::format("flushdb-{}", event.database);
    case LogEventKind::kRangeDelete:
      return "range-delete";
    case LogEventKind::kGap:
      return "gap";
    case LogEventKind::kMassDelete:
      return "mass-delete";
  }
  return {};
}

std::string EventName(LogId log, const LogEvent& event) {
  return fmt::format("{}{:020}-{:020}-{}{}", EventsFolder(log), event.time_ms, event.position,
                     EventKindText(event),
                     event.kind == LogEventKind::kMassDelete ? fmt::format("-{}", event.keys) : "");
}

std::optional<LogEvent> ParseEventName(LogId log, std::string_view name) {
  if (!SkipNamePrefix(name, EventsFolder(log))) return std::nullopt;
  const std::optional<std::uint64_t> time_ms = ParsePaddedNumber(TakeField(name, '-'));
  const std::optional<std::uint64_t> position = ParsePaddedNumber(TakeField(name, '-'));
  if (!time_ms || !position) return std::nullopt;
  if (SkipNamePrefix(name, "mass-delete-")) {
    const std::optional<std::uint64_t> keys = ParsePlainNumber(name);
    if (!keys) return std::nullopt;
    return LogEvent{*time_ms, *position, LogEventKind::kMassDelete, 0, *keys};
  }
  if (SkipNamePrefix(name, "flushdb-")) {
    const std::optional<std::uint32_t> database = ParseCanonicalNumber<std::uint32_t>(name);
    if (!database) return std::nullopt;
    return LogEvent{*time_ms, *position, LogEventKind::kFlushDb, *database};
  }
  for (const LogEventKind kind :
       {LogEventKind::kFlushAll, LogEventKind::kRangeDelete, LogEventKind::kGap}) {
    const LogEvent event{*time_ms, *position, kind, 0};
    if (name == EventKindText(event)) return event;
  }
  return std::nullopt;
}

std::string AgeListName(LogId log, std::uint64_t id) {
  return fmt::format("{}{:016x}{}", AgesFolder(log), id, kAgeListNameSuffix);
}

std::optional<std::uint64_t> ParseAgeListName(LogId log, std::string_view name) {
  if (!SkipNamePrefix(name, AgesFolder(log)) || !name.ends_with(kAgeListNameSuffix))
    return std::nullopt;
  name.remove_suffix(kAgeListNameSuffix.size());
  return ParseHexDigits(name, 16);
}

std::string RunsFolder(LogId log) { return LogFolder(log) + "runs/"; }

std::string RunName(LogId log, const SegmentRun& run) {
  return fmt::format("{}{:020}-{:020}-{}", RunsFolder(log), run.after, run.last, run.count);
}

std::optional<SegmentRun> ParseRunName(LogId log, std::string_view name) {
  if (!SkipNamePrefix(name, RunsFolder(log))) return std::nullopt;
  const std::optional<std::uint64_t> after = ParsePaddedNumber(TakeField(name, '-'));
  const std::optional<std::uint64_t> last = ParsePaddedNumber(TakeField(name, '-'));
  const std::optional<std::uint64_t> count = ParsePlainNumber(name);
  if (!after || !last || !count || *last <= *after) return std::nullopt;
  return SegmentRun{*after, *last, *count};
}

bool IsObjectOfLog(LogId log, std::string_view name) {
  return ParseSegmentName(log, name) || ParseBaseName(log, name) || ParsePieceName(log, name) ||
         ParseEventName(log, name) || ParseClockStepName(log, name) ||
         ParseAgeListName(log, name) || ParseRunName(log, name);
}

std::string KeepName(const KeepEntry& entry) {
  return fmt::format("{}{:016x}-{:020}-{}", kKeepFolder, entry.timeline, entry.number, entry.nanos);
}

std::optional<KeepEntry> ParseKeepName(std::string_view name) {
  if (!SkipNamePrefix(name, kKeepFolder)) return std::nullopt;
  const std::optional<std::uint64_t> timeline = ParseTimeline(TakeField(name, '-'));
  const std::optional<std::uint64_t> number = ParsePaddedNumber(TakeField(name, '-'));
  const std::optional<std::uint64_t> nanos = ParsePlainNumber(name);
  if (!timeline || !number || !nanos || *nanos == 0) return std::nullopt;
  return KeepEntry{*timeline, *number, *nanos};
}

}  // namespace beachdb::archive
