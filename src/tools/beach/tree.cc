#include <chrono>
#include <deque>
#include <thread>

#include "base/try.h"
#include "file_views/event_file.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/commands.h"
#include "tools/beach/remote.h"
#include "tools/inspect/closed_database.h"
#include "tools/inspect/running_writer.h"
#include "tools/inspect/tree_picture.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kJobsShown = 5;

// Returns a text that lists the most recent flushes, compactions, moves of tables between levels,
// collections and ingestions, oldest first.
Result<std::string> LatestJobs(const Common& common, const PictureOptions& options) {
  EventFile file(FilesOf(common), common.directory);
  std::deque<std::string> lines;
  RETURN_IF_ERROR(file.Read([&](const nlohmann::json& event, std::string_view) {
    const std::string kind = EventWord(event, "event");
    if (kind != "flush" && kind != "compaction" && kind != "move" && kind != "ingest" &&
        kind != "collection")
      return;
    const std::string line = EventText(event);
    lines.emplace_back(options.long_lines == LongLines::kCut ? FirstColumns(line, options.width)
                                                             : line);
    if (lines.size() > kJobsShown) lines.pop_front();
  }));
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text.empty() ? text : "\nlatest jobs\n" + text;
}

Result<std::string> Picture(const Common& common, const PictureOptions& options) {
  ASSIGN_OR_RETURN(const ClosedDatabase database,
                   ClosedDatabase::Read(FilesOf(common), common.directory));
  Stats stats = database.ToStats();
  const TreeValues values = TreeValues::Of(*database.state.version);
  if (common.json) return TreeJson(stats, values) + "\n";
  ASSIGN_OR_RETURN(const auto writer, common.remote != nullptr
                                          ? std::optional<RunningWriter>()
                                          : RunningWriter::Of(common.directory));
  if (writer) stats.background_error = writer->background_error.value_or("");
  std::string picture = TreePicture(stats, options, values);
  if (database.logs > 0) {
    picture += "\n" + Counted(database.logs, "log") + " for writes that are not in tables yet\n";
  }
  ASSIGN_OR_RETURN(const std::string jobs, LatestJobs(common, options));
  return picture + jobs;
}

}  // namespace

Outcome PrintTree(const Common& common, const TreeArguments& arguments, Console& console) {
  PictureOptions options{.width = console.width()};
  if (console.out_is_terminal()) {
    options.ink = Ink::kTerminal;
  } else {
    options.long_lines = LongLines::kWhole;
  }
  for (;;) {
    ASSIGN_OR_RETURN(const std::string picture, Picture(common, options));
    const bool redraw = arguments.watch && console.out_is_terminal() && !common.json;
    if (redraw) console.Write("\x1b[H\x1b[J");
    console.Write(picture);
    if (!arguments.watch || console.closed()) return kExitDone;
    RETURN_IF_ERROR(console.Flush());
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

}  // namespace beachdb::tools
