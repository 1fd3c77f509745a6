// The commands that look into a database.
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "beachdb/events.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// The names of all that there are.
std::vector<std::string> EventKinds() {
  std::vector<std::string> kinds;
  for (int kind = 0; kind <= static_cast<int>(EventKind::kClose); ++kind) {
    kinds.emplace_back(EventKindName(static_cast<EventKind>(kind)));
  }
  return kinds;
}

void AddExplain(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "explain", "how a read comes to its answer, step by step",
                                 "  beach --db shells explain get conch\n"
                                 "  beach --db shells explain scan --prefix user/ --limit 100");
  command->require_subcommand(1);
  CLI::App* get = AddCommand(
      *command, "get", "every memtable and table: why it was skipped, or which block was searched",
      "  beach --db shells explain get conch\n"
      "  beach --db shells explain get conch --json | jq .levels");
  get->add_option("KEY", line.explain_get.key)->required();
  get->callback([&line] {
    line.run = [&line](Console& c) { return ExplainGet(line.common, line.explain_get, c); };
  });
  CLI::App* scan =
      AddCommand(*command, "scan",
                 "the runs that were merged, the files and blocks that were touched, and "
                 "the dead entries that were passed",
                 "  beach --db shells explain scan --from a --to b\n"
                 "  beach --db shells explain scan --reverse --limit 10");
  AddRange(*scan, line.explain_scan);
  scan->callback([&line] {
    line.run = [&line](Console& c) { return ExplainScan(line.common, line.explain_scan, c); };
  });
}

void AddHistory(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "history", "every version of a key that is still held, and where",
                 "  beach --db shells history conch\n"
                 "  beach --db shells history conch --json");
  command->add_option("KEY", line.history.key)->required();
  command->callback([&line] {
    line.run = [&line](Console& c) { return History(line.common, line.history, c); };
  });
}

void AddTree(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "tree", "a picture of the levels, also while a program writes",
                 "  beach --db shells tree\n"
                 "  beach --db shells tree --watch\n"
                 "  beach --db shells tree --json | jq '.levels[].bytes'");
  command->add_flag("--watch", line.tree.watch, "once a second, until you end it");
  command->callback(
      [&line] { line.run = [&line](Console& c) { return PrintTree(line.common, line.tree, c); }; });
}

void AddEvents(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "events", "what the database did by itself: flushes, compactions, stalls, ...",
      "  beach --db shells events --last 20\n"
      "  beach --db shells events --follow --kind compaction\n"
      "  beach --db shells events --json | jq 'select(.event == \"stall\")'");
  EventsArguments& events = line.events;
  command->add_flag("--follow", events.follow, "go on as they happen, until you end it");
  AddNumber(*command, "--last", 1, "only the latest so many of those that are there", events.last);
  const std::vector<std::string> kinds = EventKinds();
  AddWord(*command, "--kind", kinds, "only these",
          [&events, kinds](std::size_t i) { events.kind = kinds[i]; });
  command->callback([&line] {
    line.run = [&line](Console& c) { return PrintEvents(line.common, line.events, c); };
  });
}

void AddWhy(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "why", "where a table file comes from, and what became of it",
      "  beach --db shells why 000007.sst\n"
      "  beach --db shells why 000003.sst      one that is gone: as long as EVENTS.log knows");
  command->add_option("FILE", line.why.file, "its name, such as 000007.sst")->required();
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Why(line.common, line.why, c); }; });
}

void AddDump(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "dump", "what a single file holds: a log, a table or a MANIFEST",
      "  beach dump shells/000012.sst\n"
      "  beach dump --entries shells/*.wal | tail\n"
      "  beach dump --entries --json shells/000012.sst | jq 'select(.line == \"put\") | .key'\n\n"
      "Its first bytes say which of them it is. It needs no database around it; of a damaged file\n"
      "it shows what can be read, and where it stops. wal_dump, sst_dump and manifest_dump show\n"
      "the same, and each part byte by byte.\n"
      "Exit codes: 0 whole; 1 damaged; 2 wrong command line, or no such file; 4 I/O error.");
  line.dump.request.Declare(*command);
  command->add_flag("--entries", line.dump.entries, "a line for each put and delete, too");
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return Dump(line.common, line.dump, c); };
  });
}

}  // namespace

void AddInsideCommands(CLI::App& app, CommandLine& line) {
  AddExplain(app, line);
  AddHistory(app, line);
  AddPlain(app, line, "stats", "what the database knows of itself",
           "  beach --db shells stats\n  beach --db shells stats --json | jq .levels\n\n"
           "While another process has the database open, its counters are known to it alone; what\n"
           "the files and EVENTS.log tell of it is shown, background_error among it.",
           PrintStats);
  AddTree(app, line);
  AddEvents(app, line);
  AddWhy(app, line);
  AddDump(app, line);
}

}  // namespace beachdb::tools
