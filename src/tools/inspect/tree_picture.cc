#include "tools/inspect/tree_picture.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "engine/tree_stats.h"
#include "format/file_names.h"
#include "server_base/option_keys.h"
#include "text/encodings.h"
#include "text/numbers.h"

namespace beachdb::tools {
namespace {

// The maximum number of output lines that list the files of one level. If the level has more files,
// the last line gives the number of files that are not shown.
constexpr std::size_t kFilesDrawn = 6;
constexpr std::size_t kBarCells = 20;
constexpr std::size_t kNarrowest = 50;
constexpr std::string_view kIndent = "    ";

std::vector<const TableStats*> FilesOf(const Stats& stats, int level) {
  std::vector<const TableStats*> files;
  for (const TableStats& table : stats.tables) {
    if (table.level == level) files.push_back(&table);
  }
  return files;
}

class Painter {
 public:
  Painter(const Stats& stats, const TreeValues& values, const PictureOptions& options)
      : stats_(stats),
        values_(values),
        options_(options),
        width_(std::max(options.width, kNarrowest)),
        line_max_(options.long_lines == LongLines::kCut ? width_ : std::string::npos) {
    for (const TableStats& table : stats.tables) {
      borders_.push_back(table.smallest_key);
      borders_.push_back(table.largest_key);
    }
    std::sort(borders_.begin(), borders_.end());
    borders_.erase(std::unique(borders_.begin(), borders_.end()), borders_.end());
  }

  std::string Paint() {
    Summary();
    for (const LevelStats& level : stats_.levels) {
      const auto files = FilesOf(stats_, level.level);
      if (files.empty()) continue;
      LevelLine(level, files.size());
      // Draw the files' key ranges side by side on one line. Skip level 0, because its files
      // overlap.
      if (level.level > 0 && files.size() > 1) Strip(files);
      FileLines(files.size(), [&](std::size_t i) { FileLine(*files[i]); });
    }
    if (!values_.stats.tables.empty()) ValueLines();
    return std::move(out_);
  }

 private:
  void Line(std::string_view text) {
    out_ += FirstColumns(text, line_max_);
    out_ += '\n';
  }

  template <typename Draw>
  void FileLines(std::size_t files, Draw draw) {
    for (std::size_t i = 0; i < files; ++i) {
      if (i + 1 == kFilesDrawn && files > kFilesDrawn) {
        return Line(fmt::format("{}... {} more", kIndent, Counted(files - i, "file")));
      }
      draw(i);
    }
  }

  void Summary() {
    std::uint64_t bytes = values_.stats.bytes;
    std::uint64_t entries = 0;
    std::uint64_t levels = 0;
    for (const LevelStats& level : stats_.levels) {
      bytes += level.bytes;
      entries += level.entries;
      levels += level.files > 0 ? 1 : 0;
    }
    const std::size_t value_tables = values_.stats.tables.size();
    Line(fmt::format("{} in {}{}, {} on disk, {}", Counted(stats_.tables.size(), "file"),
                     Counted(levels, "level"),
                     value_tables > 0 ? " and " + Counted(value_tables, "value table") : "",
                     FormatBytes(bytes), Counted(entries, "entry")));
    if (stats_.pending_compaction_bytes > 0) {
      Line("compactions still have to write about " + FormatBytes(stats_.pending_compaction_bytes));
    }
    // Show memory usage only for an open database. A memory budget of 0 means that the statistics
    // were read from the files of a closed database.
    if (stats_.memory_budget > 0)
      Line(fmt::format("memtables {}, block cache {}, of a budget of {}",
                       FormatBytes(stats_.memtable_bytes), FormatBytes(stats_.block_cache_bytes),
                       FormatBytes(stats_.memory_budget)));
    if (!stats_.background_error.empty()) Line("error: " + stats_.background_error);
  }

  std::uint64_t ReferencedBytes(const LevelStats& level) const {
    return values_.referenced_bytes[static_cast<std::size_t>(level.level)];
  }

  // Returns a bar that shows the level's size as a fraction of its target size. If the level has no
  // target size, the bar shows its share of the total size of all levels.
  std::string Bar(const LevelStats& level) const {
    std::uint64_t whole = level.target_bytes;
    if (whole == 0) {
      for (const LevelStats& l : stats_.levels) whole += l.bytes + ReferencedBytes(l);
    }
    return Bar(level.bytes + ReferencedBytes(level), whole, level.score);
  }

  std::string Bar(std::uint64_t part, std::uint64_t whole, double score) const {
    const double fraction = whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
    auto filled = static_cast<std::size_t>(std::min(fraction, 1.0) * kBarCells);
    if (filled == 0 && part > 0) filled = 1;
    if (options_.ink == Ink::kPlain) {
      return "[" + std::string(filled, '#') + std::string(kBarCells - filled, '.') + "]";
    }
    std::string bar = score > 1 ? "\x1b[33m" : "\x1b[32m";
    for (std::size_t i = 0; i < kBarCells; ++i) bar += i < filled ? "█" : "░";
    return bar + "\x1b[0m";
  }

  void LevelLine(const LevelStats& level, std::size_t files) {
    std::string text = FormatBytes(level.bytes);
    if (ReferencedBytes(level) > 0)
      text += " + " + FormatBytes(ReferencedBytes(level)) + " in values";
    if (level.target_bytes != 0) text += " of " + FormatBytes(level.target_bytes);
    text += ", " + Counted(files, "file");
    text += ", " + Counted(level.entries, "entry");
    if (level.tombstones > 0) text += ", " + Counted(level.tombstones, "tombstone");
    if (level.range_tombstones > 0) {
      text += ", " + Counted(level.range_tombstones, "range tombstone");
    }
    BarLine(fmt::format("L{}", level.level), Bar(level), text);
  }

  void BarLine(std::string_view label, std::string_view bar, std::string_view text) {
    out_ += '\n';
    // Truncate only the text beside the bar, not the whole line. The bar contains colour codes,
    // which add bytes but take up no columns, so the length of the whole line would be miscounted.
    const std::size_t beside = kIndent.size() + kBarCells + 4;
    const std::size_t room = line_max_ == std::string::npos ? line_max_ : line_max_ - beside;
    out_ += fmt::format("{:<4}{}  {}\n", label, bar, FirstColumns(text, room));
  }

  void ValueLines() {
    const ValueStats& values = values_.stats;
    BarLine("V", Bar(values.live_bytes, values.live_bytes + values.dead_bytes, 0),
            fmt::format("{}, {}, values {} live, {} dead", FormatBytes(values.bytes),
                        Counted(values.tables.size(), "value table"),
                        FormatBytes(values.live_bytes), FormatBytes(values.dead_bytes)));
    FileLines(values.tables.size(), [&](std::size_t i) {
      const ValueTableStats& table = values.tables[i];
      Line(fmt::format("{}{:<12} {:>10} {:>16}  {} dead", kIndent, TableName(table.number),
                       FormatBytes(table.bytes),
                       Counted(table.live_values + table.dead_values, "value"),
                       Grouped(table.dead_values)));
    });
  }

  std::size_t ColumnOf(const std::string& key, std::size_t cells) const {
    if (borders_.size() < 2) return 0;
    const auto rank = static_cast<std::size_t>(
        std::lower_bound(borders_.begin(), borders_.end(), key) - borders_.begin());
    return rank * (cells - 1) / (borders_.size() - 1);
  }

  // Draws one line that shows which part of the database's key range each file covers. Adjacent
  // files are drawn with different characters, so that they can be told apart.
  void Strip(const std::vector<const TableStats*>& files) {
    const std::size_t cells = width_ - kIndent.size() - 2;
    std::string strip(cells, ' ');
    for (std::size_t i = 0; i < files.size(); ++i) {
      const std::size_t begin = ColumnOf(files[i]->smallest_key, cells);
      const std::size_t end = ColumnOf(files[i]->largest_key, cells);
      for (std::size_t c = begin; c <= end; ++c) strip[c] = i % 2 == 0 ? '=' : '-';
    }
    Line(fmt::format("{}|{}|", kIndent, strip));
  }

  void FileLine(const TableStats& file) {
    std::string line = fmt::format("{}{:<12} {:>10} {:>16}  ", kIndent, TableName(file.number),
                                   FormatBytes(file.bytes), Counted(file.entries, "entry"));
    if (file.ingested) line += "ingested  ";
    const std::size_t room = line_max_ > line.size() + 12 ? (line_max_ - line.size() - 4) / 2 : 4;
    // EscapeBytes appends "..." when it truncates, so leave three columns for that.
    const std::size_t limit = room > 7 ? room - 3 : 4;
    line += EscapeBytes(file.smallest_key, limit) + " .. " + EscapeBytes(file.largest_key, limit);
    Line(line);
  }

  const Stats& stats_;
  const TreeValues& values_;
  const PictureOptions options_;
  const std::size_t width_;
  const std::size_t line_max_;
  std::vector<std::string> borders_;  // the smallest and largest keys of all files, sorted
  std::string out_;
};

std::string FileJson(const TableStats& file) {
  JsonObject json;
  json.Add("number", file.number)
      .Bytes("name", TableName(file.number))
      .Add("bytes", file.bytes)
      .Add("entries", file.entries)
      .Add("tombstones", file.tombstones)
      .Add("range_tombstones", file.range_tombstones)
      .Add("ingested", file.ingested)
      .Bytes("smallest_key", file.smallest_key)
      .Bytes("largest_key", file.largest_key);
  // A server's options end a table even if all keys of its clients are text, as a script may
  // assume.
  if (IsStoredOptionKey(file.largest_key)) json.Bytes("largest_key", EscapeBytes(file.largest_key));
  return json.Text();
}

std::string ValueTableJson(const ValueTableStats& table) {
  return JsonObject()
      .Add("number", table.number)
      .Bytes("name", TableName(table.number))
      .Add("bytes", table.bytes)
      .Add("live_values", table.live_values)
      .Add("live_bytes", table.live_bytes)
      .Add("dead_values", table.dead_values)
      .Add("dead_bytes", table.dead_bytes)
      .Bytes("smallest_key", table.smallest_key)
      .Bytes("largest_key", table.largest_key)
      .Text();
}

}  // namespace

TreeValues TreeValues::Of(const Version& version) {
  TreeValues values{.stats = ValueStatsOf(version)};
  for (std::size_t level = 0; level < version.levels.size(); ++level) {
    values.referenced_bytes[level] =
        WeightOf(version.levels[level]) - SizeOf(version.levels[level]);
  }
  return values;
}

std::string TreePicture(const Stats& stats, const PictureOptions& options,
                        const TreeValues& values) {
  return Painter(stats, values, options).Paint();
}

std::string TreeJson(const Stats& stats, const TreeValues& values) {
  std::vector<std::string> levels;
  levels.reserve(stats.levels.size());
  for (const LevelStats& level : stats.levels) {
    std::vector<std::string> files;
    for (const TableStats* file : FilesOf(stats, level.level)) files.push_back(FileJson(*file));
    levels.push_back(
        JsonObject()
            .Add("level", static_cast<std::uint64_t>(level.level))
            .Add("bytes", level.bytes)
            .Add("referenced_bytes", values.referenced_bytes[static_cast<std::size_t>(level.level)])
            .Add("target_bytes", level.target_bytes)
            .Add("entries", level.entries)
            .Add("tombstones", level.tombstones)
            .Add("range_tombstones", level.range_tombstones)
            .Raw("files", JsonArray(files))
            .Text());
  }
  std::vector<std::string> value_tables;
  value_tables.reserve(values.stats.tables.size());
  for (const ValueTableStats& table : values.stats.tables)
    value_tables.push_back(ValueTableJson(table));
  return JsonObject()
      .Raw("levels", JsonArray(levels))
      .Raw("value_tables", JsonArray(value_tables))
      .Text();
}

}  // namespace beachdb::tools
