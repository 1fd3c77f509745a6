// Declares the commands that inspect the internals of a database.
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "beachdb/events.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// Returns the names of all event kinds.
std::vector<std::string> EventKinds() {
  std::vector<std::string> kinds;
  for (int kind = 0; kind <= static_cast<int>(EventKind::kCollection); ++kind) {
    kinds.emplace_back(EventKindName(static_cast<EventKind>(kind)));
  }
  return kinds;
}

void AddExplain(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "explain", "trace a lookup or a scan, step by step",
                                 "  beach --db shells explain get conch\n"
                                 "  beach --db shells explain scan --prefix user/ --limit 100");
  command->require_subcommand(1);
  CLI::App* get = AddCommand(*command, "get",
                             "show which memtables, tables and blocks a lookup searched or skipped",
                             "  beach --db shells explain get conch\n"
                             "  beach --db shells explain get conch --json | jq .levels");
  get->add_option("KEY", line.explain_get.key)->required();
  get->callback([&line] {
    line.run = [&line](Console& c) { return ExplainGet(line.common, line.explain_get, c); };
  });
  CLI::App* scan = AddCommand(*command, "scan",
                              "show the sorted runs, files and blocks that a scan read, and the "
                              "dead entries that it skipped",
                              "  beach --db shells explain scan --from a --to b\n"
                              "  beach --db shells explain scan --reverse --limit 10");
  AddRange(*scan, line.explain_scan);
  scan->callback([&line] {
    line.run = [&line](Console& c) { return ExplainScan(line.common, line.explain_scan, c); };
  });
}

void AddHistory(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "history", "list all stored versions of a key, and their files",
                 "  beach --db shells history conch\n"
                 "  beach --db shells history conch --json");
  command->add_option("KEY", line.history.key)->required();
  command->callback([&line] {
    line.run = [&line](Console& c) { return History(line.common, line.history, c); };
  });
}

void AddTree(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "tree", "draw the levels of the LSM tree, even while another process writes",
                 "  beach --db shells tree\n"
                 "  beach --db shells tree --watch\n"
                 "  beach --db shells tree --json | jq '.levels[].bytes'");
  command->add_flag("--watch", line.tree.watch, "redraw once per second until interrupted");
  AddShardOption(*command, line);
  command->callback(
      [&line] { line.run = [&line](Console& c) { return PrintTree(line.common, line.tree, c); }; });
}

void AddEvents(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "events", "print the event log: flushes, compactions, write stalls and more",
                 "  beach --db shells events --last 20\n"
                 "  beach --db shells events --follow --kind compaction\n"
                 "  beach --db shells events --json | jq 'select(.event == \"stall\")'");
  EventsArguments& events = line.events;
  command->add_flag("--follow", events.follow, "print new events until interrupted");
  AddNumber(*command, "--last", 1, "print only the last N existing events", events.last);
  const std::vector<std::string> kinds = EventKinds();
  AddWord(*command, "--kind", kinds, "print only events of this kind",
          [&events, kinds](std::size_t i) { events.kind = kinds[i]; });
  AddShardOption(*command, line);
  command->callback([&line] {
    line.run = [&line](Console& c) { return PrintEvents(line.common, line.events, c); };
  });
}

void AddWhy(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "why", "show which job wrote a table file, and what happened to it",
      "  beach --db shells why 000007.sst\n"
      "  beach --db shells why 000003.sst      a deleted file, if EVENTS.log still lists it");
  command->add_option("FILE", line.why.file, "the file name, such as 000007.sst")->required();
  AddShardOption(*command, line);
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Why(line.common, line.why, c); }; });
}

void AddInspect(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "inspect", "serve a web page that shows the database, even while another process writes",
      "  beach --db shells inspect\n"
      "  beach --db shells inspect --port 8380\n\n"
      "The command prints the address of the page, and runs until it is interrupted. It changes\n"
      "no file. Whoever has the token in that address can read the database.");
  InspectArguments& inspect = line.inspect;
  AddNumber(*command, "--port", 0, "the port to listen on (default: any free port)", inspect.port);
  command->add_option("--bind", inspect.bind, "the address to listen on (default: 127.0.0.1)");
  command->add_flag("--insecure", inspect.insecure,
                    "need no token, and allow an address that other machines can reach");
  command->callback([&line] {
    line.run = [&line](Console& c) { return Inspect(line.common, line.inspect, c); };
  });
}

void AddDump(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "dump", "print the contents of a WAL, table or MANIFEST file",
      "  beach dump shells/000012.sst\n"
      "  beach dump --entries shells/*.wal | tail\n"
      "  beach dump --entries --json shells/000012.sst | jq 'select(.line == \"put\") | .key'\n\n"
      "The first bytes of the file determine its type. The rest of the database is not needed.\n"
      "If the file is corrupt, the dump shows the readable parts and where reading stops.\n"
      "wal_dump, sst_dump and manifest_dump print the same information, with more options.\n"
      "Exit codes: 0 intact; 1 corrupt; 2 invalid command line, or no such file; 4 I/O error.");
  line.dump.request.Declare(*command);
  command->add_flag("--entries", line.dump.entries, "also print each put and delete");
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return Dump(line.common, line.dump, c); };
  });
}

}  // namespace

void AddInsideCommands(CLI::App& app, CommandLine& line) {
  AddExplain(app, line);
  AddHistory(app, line);
  CLI::App* stats = AddPlain(
      app, line, "stats", "print the statistics of the database",
      "  beach --db shells stats\n  beach --db shells stats --json | jq .levels\n\n"
      "If another process has the database open, its counters are not available. The command\n"
      "then shows the statistics that follow from the files and from EVENTS.log, including\n"
      "background_error.",
      PrintStats);
  AddShardOption(*stats, line);
  AddTree(app, line);
  AddEvents(app, line);
  AddWhy(app, line);
  AddInspect(app, line);
  AddDump(app, line);
}

}  // namespace beachdb::tools
