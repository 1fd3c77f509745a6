#include "tools/inspect/tree_picture.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "format/file_names.h"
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
  Painter(const Stats& stats, const PictureOptions& options)
      : stats_(stats),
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
      for (std::size_t i = 0; i < files.size(); ++i) {
        if (i + 1 == kFilesDrawn && files.size() > kFilesDrawn) {
          Line(fmt::format("{}... {} more", kIndent, Counted(files.size() - i, "file")));
          break;
        }
        FileLine(*files[i]);
      }
    }
    return std::move(out_);
  }

 private:
  void Line(std::string_view text) {
    out_ += FirstColumns(text, line_max_);
    out_ += '\n';
  }

  void Summary() {
    std::uint64_t bytes = 0;
    std::uint64_t entries = 0;
    std::uint64_t levels = 0;
    for (const LevelStats& level : stats_.levels) {
      bytes += level.bytes;
      entries += level.entries;
      levels += level.files > 0 ? 1 : 0;
    }
    Line(fmt::format("{} in {}, {} on disk, {}", Counted(stats_.tables.size(), "file"),
                     Counted(levels, "level"), FormatBytes(bytes), Counted(entries, "entry")));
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

  // Returns a bar that shows the level's size as a fraction of its target size. If the level has no
  // target size, the bar shows its share of the total size of all levels.
  std::string Bar(const LevelStats& level) const {
    std::uint64_t whole = level.target_bytes;
    if (whole == 0) {
      for (const LevelStats& l : stats_.levels) whole += l.bytes;
    }
    const double fraction =
        whole == 0 ? 0 : static_cast<double>(level.bytes) / static_cast<double>(whole);
    auto filled = static_cast<std::size_t>(std::min(fraction, 1.0) * kBarCells);
    if (filled == 0 && level.bytes > 0) filled = 1;
    if (options_.ink == Ink::kPlain) {
      return "[" + std::string(filled, '#') + std::string(kBarCells - filled, '.') + "]";
    }
    std::string bar = level.score > 1 ? "\x1b[33m" : "\x1b[32m";
    for (std::size_t i = 0; i < kBarCells; ++i) bar += i < filled ? "█" : "░";
    return bar + "\x1b[0m";
  }

  void LevelLine(const LevelStats& level, std::size_t files) {
    std::string text = FormatBytes(level.bytes);
    if (level.target_bytes != 0) text += " of " + FormatBytes(level.target_bytes);
    text += ", " + Counted(files, "file");
    text += ", " + Counted(level.entries, "entry");
    if (level.tombstones > 0) text += ", " + Counted(level.tombstones, "tombstone");
    if (level.range_tombstones > 0) {
      text += ", " + Counted(level.range_tombstones, "range tombstone");
    }
    out_ += '\n';
    // Truncate only the text beside the bar, not the whole line. The bar contains colour codes,
    // which add bytes but take up no columns, so the length of the whole line would be miscounted.
    const std::size_t beside = kIndent.size() + kBarCells + 4;
    const std::size_t room = line_max_ == std::string::npos ? line_max_ : line_max_ - beside;
    out_ += fmt::format("{:<4}{}  {}\n", fmt::format("L{}", level.level), Bar(level),
                        FirstColumns(text, room));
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
  const PictureOptions options_;
  const std::size_t width_;
  const std::size_t line_max_;
  std::vector<std::string> borders_;  // the smallest and largest keys of all files, sorted
  std::string out_;
};

std::string FileJson(const TableStats& file) {
  return JsonObject()
      .Add("number", file.number)
      .Bytes("name", TableName(file.number))
      .Add("bytes", file.bytes)
      .Add("entries", file.entries)
      .Add("tombstones", file.tombstones)
      .Add("range_tombstones", file.range_tombstones)
      .Add("ingested", file.ingested)
      .Bytes("smallest_key", file.smallest_key)
      .Bytes("largest_key", file.largest_key)
      .Text();
}

}  // namespace

std::string TreePicture(const Stats& stats, const PictureOptions& options) {
  return Painter(stats, options).Paint();
}

std::string TreeJson(const Stats& stats) {
  std::string levels = "[";
  for (const LevelStats& level : stats.levels) {
    std::string files = "[";
    for (const TableStats* file : FilesOf(stats, level.level)) {
      if (files.size() > 1) files += ",";
      files += FileJson(*file);
    }
    if (levels.size() > 1) levels += ",";
    levels += JsonObject()
                  .Add("level", static_cast<std::uint64_t>(level.level))
                  .Add("bytes", level.bytes)
                  .Add("target_bytes", level.target_bytes)
                  .Add("entries", level.entries)
                  .Add("tombstones", level.tombstones)
                  .Add("range_tombstones", level.range_tombstones)
                  .Raw("files", files + "]")
                  .Text();
  }
  return JsonObject().Raw("levels", levels + "]").Text();
}

}  // namespace beachdb::tools
