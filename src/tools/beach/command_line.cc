#include "tools/beach/command_line.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/strings.h"
#include "tools/beach/database.h"
#include "tools/beach/declarations.h"
#include "tools/beach/remote.h"
#include "tools/cli/man_page.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

constexpr const char* kAbout = R"(Reads, writes and inspects a BeachDB database.

Every write is durable before beach reports success.)";

constexpr const char* kFooter = R"(Examples:
  beach --db shells put conch spiral
  beach --db shells get conch
  beach --db shells scan --prefix con --format tsv
  beach --db shells load records.tsv
  beach --db shells tree
  beach --connect localhost:6379 get conch

The read-only commands (get, scan, count, diff, export, explain, history, stats, tree, events, why,
verify) take no lock and change no file. They show the current state of the database, even while
another process writes to it.

`beach COMMAND --help` shows the options of a command, with examples. With --json, every command
prints JSON. Bytes that are not UTF-8 are printed as base64, in a field whose name ends in
"_base64".

Exit codes: 0 success; 1 key not found, condition not met, diff or compare found a difference,
verify found corruption, salvage lost data, or a cluster is unhealthy; 2 invalid command line or
input, or no database in the directory; 3 corruption; 4 I/O error or disk full; 5 another process
has the database open; 6 the files were written by a newer version; 7 backup recover failed for
some keys.)";

void AddCompletion(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "completion", "print a shell completion script",
                 "  beach completion bash > ~/.local/share/bash-completion/completions/beach\n"
                 "  beach completion zsh > ~/.zfunc/_beach      a directory in your fpath\n"
                 "  beach completion fish > ~/.config/fish/completions/beach.fish");
  AddChoice<Shell>(*command, "SHELL",
                   {{"bash", Shell::kBash}, {"zsh", Shell::kZsh}, {"fish", Shell::kFish}},
                   "bash, zsh or fish", line.completion.shell)
      ->required();
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return PrintCompletion(line.common, line.completion, c); };
  });
}

void AddFailpoints(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "failpoints", "list the points where a test can inject a crash or an error",
      "  beach failpoints\n"
      "  beach failpoints --json | jq -r '.[] | select(.kind == \"sync\") | .name'\n"
      "  BEACHDB_FAILPOINTS=\"wal_after_append=crash:3\" beach --db shells load a.tsv --format "
      "tsv\n"
      "  BEACHDB_FAILPOINTS=\"manifest_append=error:enospc:1\" beach --db shells put conch "
      "spiral\n\n"
      "BEACHDB_FAILPOINTS holds one or more of these actions, separated by ';':\n"
      "  NAME=crash[:N]                    raise SIGKILL before the step, on the N-th pass\n"
      "  NAME=crash_after[:N]              raise SIGKILL after the step (kinds step and sync)\n"
      "  NAME=error[:CODE[:TIMES[:AFTER]]] fail the step with eio or enospc (not kind crash)\n"
      "  NAME=skip                         skip the step silently (kind sync)");
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return PrintFailpoints(line.common, c); };
  });
}

void AddServerOptions(CLI::App& app, Common& common) {
  ClientOptions& client = common.client;
  CLI::Option* server =
      app.add_option("--connect", common.server,
                     "use a beachd server instead of --db: HOST:PORT, a Unix socket path, or "
                     "HOST:PORT,HOST:PORT,... for the nodes of a cluster")
          ->option_text("ADDRESS");
  app.add_option("--select", client.database,
                 "the server's database number, 0 to 15; requires --connect")
      ->option_text("N")
      ->needs(server);
  app.add_option("--user", client.user, "the user name; the password is read from BEACH_PASSWORD")
      ->option_text("NAME")
      ->needs(server);
  app.add_option(
         "--password-file", common.password_file,
         "a file with the password; overrides BEACH_PASSWORD, which overrides the file that "
         "BEACH_PASSWORD_FILE names")
      ->option_text("FILE")
      ->needs(server);
  app.add_flag("--tls", client.tls, "connect with TLS")->needs(server);
  app.add_option("--tls-ca", client.tls_ca, "the CA certificate that verifies the server")
      ->option_text("FILE")
      ->needs(server);
  app.add_option("--tls-cert", client.tls_cert, "the client certificate")
      ->option_text("FILE")
      ->needs(server);
  app.add_option("--tls-key", client.tls_key, "the private key of the client certificate")
      ->option_text("FILE")
      ->needs(server);
}

void Declare(CLI::App& app, CommandLine& line, const char* version) {
  app.footer(kFooter);
  CLI::Option* directory = app.add_option("--db", line.common.directory,
                                          "directory of the database (REQUIRED, or --connect)")
                               ->option_text("DIR");
  // Add --version, --man, BEACH_DB and the server options only for the real command line. A command
  // typed in the repl always uses the session's database. For such a command, `version` is null.
  if (version != nullptr) {
    app.set_version_flag("--version", std::string("beach ") + version);
    AddManFlag(app, "read, write and inspect a BeachDB database", std::string("beach ") + version);
    directory->envname("BEACH_DB");
    AddServerOptions(app, line.common);
  }
  app.require_subcommand(1);
  app.fallthrough();  // The global options may also follow the command.
  app.add_flag("--json", line.common.json, "print JSON");
  app.add_flag("--hex", line.common.hex, "keys and values on the command line are hex digits");
  app.add_flag("--read-only", line.common.read_only,
               "reject commands that would change the database");
  AddNumber(app, "--wait", 0,
            "seconds to wait for another process to close the database before writing",
            line.common.wait);
  AddRecordCommands(app, line);
  AddTransferCommands(app, line);
  AddMigrationCommands(app, line);
  AddInsideCommands(app, line);
  AddFileCommands(app, line);
  AddClusterCommands(app, line);
  AddPlain(
      app, line, "repl", "run commands from a terminal or a pipe, one per line",
      "  beach --db shells repl\n"
      "  printf 'put conch spiral\\nget conch\\n' | beach --db shells repl\n\n"
      "Type a command without `beach --db DIR`. Words are split as in a shell, with '', \"\"\n"
      "and \\. The first command that writes opens the database and keeps it open. An error does\n"
      "not end the session. Use exit, quit or the end of the input to end it.\n\n"
      "On a terminal, the tab key completes commands, options and keys, and the history is saved\n"
      "in ~/.beach_history, or in the file that BEACH_HISTORY names. If the input is a pipe, the\n"
      "session returns the exit code of the first command that failed.",
      Repl);
  AddCompletion(app, line);
  AddFailpoints(app, line);
}

// Returns whether `word` is an option that takes the next word as its value.
bool TakesNextWord(const CLI::App* at, const std::string& word) {
  for (; at != nullptr; at = at->get_parent()) {
    const CLI::Option* option = at->get_option_no_throw(word);
    if (option != nullptr) return option->get_items_expected_max() > 0;
  }
  return false;
}

// Suggests a `beach` command for an unknown word, which may be a Redis command or a misspelling.
std::string_view NearestCommand(std::string_view word, const std::vector<std::string>& commands) {
  if (word == "set") return "put";
  if (word == "del") return "delete";
  if (word == "keys") return "scan";
  if (word == "import") return "load";
  if (word == "migrate" || word == "replicaof") return "follow";
  return NearestWord(word, commands);
}

// Finds the command name in `words`, for example "backup create", and stores the name in `path`. If
// the command is unknown, throws an error that quotes the unknown word. Without this check, CLI11
// would only report that a command is missing.
void FindCommand(const CLI::App& app, const std::vector<std::string>& words, std::string& path) {
  const CLI::App* at = &app;
  for (std::size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (words[i].size() > 1 && words[i].starts_with('-')) {
      if (TakesNextWord(at, words[i])) ++i;
      continue;
    }
    std::vector<std::string> known;
    const CLI::App* found = nullptr;
    for (const CLI::App* below : at->get_subcommands({})) {
      known.push_back(below->get_name());
      if (below->get_name() == words[i]) found = below;
    }
    // If the command has no subcommands, the remaining words are its arguments.
    if (known.empty()) break;
    if (found == nullptr) {
      const std::string_view nearest =
          at == &app ? NearestCommand(words[i], known) : NearestWord(words[i], known);
      throw CLI::ValidationError(
          "no such command",
          EscapeBytes(words[i]) +
              (nearest.empty() ? "" : fmt::format(" (did you mean {}?)", nearest)));
    }
    path += (path.empty() ? "" : " ") + words[i];
    at = found;
  }
}

// Rejects arguments that cannot work in a repl session. A command in the repl cannot switch to a
// different database or read from standard input.
Status CheckInSession(const Common& session, const CommandLine& line) {
  if (line.common.directory != session.directory) {
    return Error(Code::kInvalidArgument,
                 "--db cannot change within a session, which uses " + session.directory);
  }
  if (line.load.source.path == "-" || line.remove.from_file == "-" || line.put.from_file == "-") {
    return Error(Code::kInvalidArgument,
                 "'-' cannot be used in a session, which reads its commands from standard input");
  }
  return OkStatus();
}

// A sharded cluster refuses with the code kNotSupported, whose exit code would blame a newer
// format.
Error WithCodeForExit(const Error& error) {
  const auto mentions = [&](const char* text) {
    return error.message().find(text) != std::string::npos;
  };
  const bool is_refusal = error.code() == Code::kNotSupported &&
                          (mentions("CROSSSLOT") || mentions("in a sharded cluster"));
  return is_refusal ? Error(Code::kInvalidArgument, error.message()) : error;
}

// Parses `words`, runs the command, prints its error if it fails, and returns the exit code.
// `session` holds the options of the enclosing repl session, or is nullptr outside a session.
ExitCode Execute(CLI::App& app, CommandLine& line, const std::vector<std::string>& words,
                 const Common* session, Console& console) {
  std::string command;
  try {
    FindCommand(app, words, command);
    // CLI11 expects the arguments in reverse order.
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
    if (session == nullptr && !line.common.server.empty()) {
      const auto is_db = [](const std::string& word) {
        return word == "--db" || word.starts_with("--db=");
      };
      if (std::any_of(words.begin(), std::find(words.begin(), words.end(), "--"), is_db))
        throw CLI::ExcludesError("--connect", "--db");
      line.common.directory = line.common.server;
    }
    // Reject --select if no server was given with --connect. An empty --connect value, for example
    // from an unset shell variable, counts as no server. The local database from --db is then used.
    if (session == nullptr) line.common.has_select = app.count("--select") > 0;
    if (line.common.has_select && line.common.server.empty()) {
      throw CLI::RequiresError("--select", "--connect");
    }
    if (line.needs_database && line.common.directory.empty())
      throw CLI::RequiredError(command == "backup base" ? "--connect" : "--db");
  } catch (const CLI::Success& asked) {  // CLI11 throws this for --help, --version and --man.
    return PrintAsked(app, asked, console);
  } catch (const CLI::ParseError& e) {
    return Fail("beach",
                Error(Code::kInvalidArgument, fmt::format("{}; see beach {}{}--help", e.what(),
                                                          command, command.empty() ? "" : " ")));
  }
  const Status allowed = session != nullptr ? CheckInSession(*session, line) : OkStatus();
  if (!allowed.ok()) return Fail("beach", allowed.error());
  Result<std::unique_ptr<Remote>> remote = std::unique_ptr<Remote>();
  if (session == nullptr && line.needs_database && !line.common.server.empty()) {
    remote = Remote::Connect(line.common);
    if (!remote.ok()) return Fail("beach", remote.error());
    line.common.remote = remote->get();
  }
  // The commands read the database's files directly. A repl session follows ENGINE anew for each of
  // its commands, because a snapshot may replace the database in the meantime. So does `inspect`.
  if (line.needs_database && command != "repl" && command != "inspect") {
    const Status chosen = ChooseEngine(line.common);
    if (!chosen.ok()) return Fail("beach", chosen.error());
  }
  const Outcome outcome = line.run(console);
  const Status printed = console.Flush();
  if (!outcome.ok()) return Fail("beach", WithCodeForExit(outcome.error()));
  if (!printed.ok()) return Fail("beach", printed.error());
  return *outcome;
}

}  // namespace

CLI::App* AddCommand(CLI::App& app, const char* name, const char* what, const char* examples) {
  CLI::App* command = app.add_subcommand(name, what);
  command->footer(std::string("Examples:\n") + examples);
  return command;
}

CLI::App* AddPlain(CLI::App& app, CommandLine& line, const char* name, const char* what,
                   const char* examples, Outcome (*run)(const Common&, Console&)) {
  return AddCommand(app, name, what, examples)->callback([&line, run] {
    line.run = [&line, run](Console& c) { return run(line.common, c); };
  });
}

void AddShardOption(CLI::App& command, CommandLine& line) {
  AddNumber(command, "--shard", 1, "use the node's replica of this shard, in a sharded cluster",
            [&line](std::uint64_t number) {
              if (number > kShardNumberMax)
                throw CLI::ValidationError("--shard", "no shard has such a large number");
              line.common.shard = static_cast<cluster::ShardNumber>(number);
            });
}

void AddBounds(CLI::App& command, std::string& from, std::string& to, std::string& prefix) {
  command.add_option("--from", from, "the first key (inclusive)");
  command.add_option("--to", to, "the key to stop before (exclusive)");
  command.add_option("--prefix", prefix, "only keys with this prefix");
}

void AddRange(CLI::App& command, ScanArguments& scan) {
  AddBounds(command, scan.from, scan.to, scan.prefix);
  command.add_flag("--reverse", scan.reverse, "use descending key order");
  AddNumber(command, "--limit", 1, "the maximum number of records", scan.limit);
}

int RunBeach(int argc, char** argv, const char* version) {
  Console console;
  CommandLine line;
  CLI::App app(kAbout, "beach");
  Declare(app, line, version);
  try {
    return Execute(app, line, {argv + 1, argv + argc}, nullptr, console);
  } catch (const std::bad_alloc&) {
    return Fail("beach", Error(Code::kIoError, "out of memory"));
  }
}

ExitCode RunInSession(const Common& session, const std::vector<std::string>& words,
                      Console& console) {
  CommandLine line;
  line.common = session;
  CLI::App app(kAbout, "beach");
  Declare(app, line, nullptr);
  return Execute(app, line, words, &session, console);
}

void DescribeBeach(const std::function<void(const CLI::App& app)>& look) {
  CommandLine line;
  CLI::App app(kAbout, "beach");
  Declare(app, line, "");
  look(app);
}

}  // namespace beachdb::tools
