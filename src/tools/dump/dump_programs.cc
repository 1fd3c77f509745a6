// Defines wal_dump, manifest_dump, raft_dump and sst_dump, which each print one kind of file.
#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

#include "base/try.h"
#include "manifest/manifest_dump.h"
#include "sstable/table_dump.h"
#include "tools/cli/option_value.h"
#include "tools/dump/dump_program.h"
#include "tools/dump/raft_dump.h"
#include "wal/log_dump.h"

namespace beachdb::tools {

int RunWalDump(int argc, char** argv, const char* version) {
  LogDumpOptions options;
  const DumpProgram program = {
      .name = "wal_dump",
      .what = "print a write-ahead log (WAL) file of a BeachDB database",
      .about =
          "Prints the header of a write-ahead log and one line per record. The rest of the "
          "database is not needed. If the file is corrupt, the dump shows the readable parts and "
          "where reading stops.",
      .examples =
          "Examples:\n"
          "  wal_dump shells/000003.wal\n"
          "  wal_dump -decode shells/000003.wal | tail\n"
          "  wal_dump -decode -json shells/000003.wal > operations.jsonl",
      .declare =
          [&options](CLI::App& app) {
            app.add_flag("--decode", options.operations, "also print each put and delete");
            app.add_flag("--hex", options.hex, "also print every byte with its meaning");
          },
      .dump = [&options](FileSystem& fs, const std::string& path,
                         const DumpSink& out) { return DumpLog(fs, path, options, out); }};
  return RunDumpProgram(program, argc, argv, version);
}

int RunManifestDump(int argc, char** argv, const char* version) {
  std::uint64_t at = 0;
  const CLI::Option* at_option = nullptr;
  const DumpProgram program = {
      .name = "manifest_dump",
      .what = "print a MANIFEST file of a BeachDB database",
      .about =
          "Prints the header of a MANIFEST, every edit, and the resulting set of table files. The "
          "rest of the database is not needed. If the file is corrupt, the dump shows the readable "
          "parts.",
      .examples =
          "Examples:\n"
          "  manifest_dump shells/MANIFEST-000001\n"
          "  manifest_dump \"shells/$(cut -d ' ' -f 1 shells/CURRENT)\"\n"
          "  manifest_dump --at 3 shells/MANIFEST-000001",
      .declare =
          [&](CLI::App& app) {
            at_option =
                AddNumber(app, "--at", 0,
                          "print the state after this record; 0 is the initial snapshot", at)
                    ->type_name("EDIT");
          },
      .dump =
          [&](FileSystem& fs, const std::string& path, const DumpSink& out) {
            ManifestDumpOptions options;
            if (!at_option->empty()) options.at = at;
            return DumpManifest(fs, path, options, out);
          }};
  return RunDumpProgram(program, argc, argv, version);
}

int RunRaftDump(int argc, char** argv, const char* version) {
  const DumpProgram program = {
      .name = "raft_dump",
      .what = "print the Raft log and the vote of a BeachDB cluster member",
      .about =
          "Prints the vote, the log files and the contents of each entry. DIR is the data "
          "directory "
          "of a stopped member, or its folder raft. Nothing is changed. If the log is corrupt, the "
          "dump shows the readable parts and why the node cannot use it.",
      .examples =
          "Examples:\n"
          "  raft_dump node1\n"
          "  raft_dump node1/raft | tail\n"
          "  raft_dump -json node1 > entries.jsonl",
      .declare = [](CLI::App&) {},
      .dump = DumpRaftDirectory,
      .input = DumpRequest::Input::kDirectories};
  return RunDumpProgram(program, argc, argv, version);
}

namespace {

// The parts of a table file that the user asked sst_dump to print. If no part is selected, sst_dump
// prints a summary.
struct TableQuestion {
  bool properties = false;
  bool filter = false;
  bool index = false;
  bool blocks = false;
  bool entries = false;
  std::string hex;

  void Declare(CLI::App& app) {
    app.add_flag("--properties", properties, "print the table properties");
    app.add_flag("--filter", filter, "print the filter and the fill level of each of its lines");
    app.add_flag("--index", index, "print each separator key of the index");
    app.add_flag("--blocks", blocks, "print one line per data block");
    app.add_flag("--entries", entries, "print one line per entry");
    app.add_option("--hex", hex,
                   "print every byte of one part with its meaning: a data block number (from 0), "
                   "header, filter, index, properties or footer")
        ->type_name("BLOCK");
  }

  Result<TableDumpOptions> Options() const {
    TableDumpOptions options;
    if (properties || filter || index || blocks || entries || !hex.empty()) {
      options.properties = properties;
      options.filter = options.filter_lines = filter;
      options.index = index;
      options.blocks = blocks;
      options.entries = entries;
    }
    if (!hex.empty()) {
      ASSIGN_OR_RETURN(options.hex, ParseTablePart(hex));
    }
    return options;
  }
};

}  // namespace

int RunSstDump(int argc, char** argv, const char* version) {
  TableQuestion wanted;
  const DumpProgram program = {
      .name = "sst_dump",
      .what = "print a table file of a BeachDB database",
      .about =
          "Prints the header and footer of a table file (SSTable), and the parts that the options "
          "select. By default these are the properties, the filter and one line per block. The "
          "whole file is always checked, and the rest of the database is not needed. If the file "
          "is corrupt, the dump shows the readable parts and where reading stops.",
      .examples =
          "Examples:\n"
          "  sst_dump shells/000012.sst\n"
          "  sst_dump -entries shells/000012.sst | head\n"
          "  sst_dump -hex 0 shells/000012.sst",
      .declare = [&wanted](CLI::App& app) { wanted.Declare(app); },
      .dump = [&wanted](FileSystem& fs, const std::string& path,
                        const DumpSink& out) -> Result<std::uint64_t> {
        ASSIGN_OR_RETURN(const auto options, wanted.Options());
        ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
        return DumpTable(*file, options, out);
      }};
  return RunDumpProgram(program, argc, argv, version);
}

}  // namespace beachdb::tools
