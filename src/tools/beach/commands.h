// Declares the arguments and the function of each `beach` command. Most commands have their own
// source file.
//
// A command writes its result to the console and returns an exit code, or the error that stopped
// it. Errors are printed centrally, in command_line.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "archive/restore/part_directory.h"
#include "beachdb/client.h"
#include "beachdb/result.h"
#include "rdb/format.h"
#include "server_base/slots.h"
#include "tools/beach/completion.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"
#include "tools/dump/dump_program.h"
#include "tools/import/load_input.h"

namespace beachdb::tools {

struct KeptDatabase;  // defined in database.h
class Remote;         // defined in remote.h

// The global options, which every command receives.
struct Common {
  std::string directory;
  bool json = false;             // print results as JSON
  bool hex = false;              // keys and values on the command line are hex digits
  bool read_only = false;        // reject commands that write
  std::uint64_t wait = 0;        // seconds to wait for another process to close the database
  KeptDatabase* kept = nullptr;  // the repl's open database; nullptr outside the repl
  // The server address from --connect. If a server is given, `directory` holds the same address.
  // Messages can therefore always print `directory` to identify the database, whether it is local
  // or remote.
  std::string server;
  ClientOptions client;
  bool has_select = false;  // --select has named `client.database`
  std::string password_file;
  Remote* remote = nullptr;        // the connection to `server`, or nullptr
  cluster::ShardNumber shard = 0;  // the replica that --shard chooses, or 0
};

struct PutArguments {
  std::string key;
  std::optional<std::string> value;  // unset if the value is read from `from_file`
  std::string from_file;             // the file that holds the value; "-" is standard input
  bool force = false;                // store the value "-" although standard input has data
  bool if_absent = false;
  std::optional<std::string> if_equals;
  std::optional<std::uint64_t> expires_in;  // the TTL in seconds
};

struct GetArguments {
  std::string key;
  bool raw = false;  // omit the newline after the value
};

struct DeleteArguments {
  std::vector<std::string> keys;
  std::string from_file;  // a file with one key per line
};

struct DeleteRangeArguments {
  std::string from;    // the first key to delete (inclusive)
  std::string to;      // the end of the range (exclusive)
  std::string prefix;  // if set, delete all keys with this prefix and ignore `from` and `to`
};

enum class ScanFormat : std::uint8_t { kText, kHex, kTsv, kJsonl, kCsv };

struct ScanArguments {
  std::string from;  // the first key to scan (inclusive); empty for no lower bound
  std::string to;    // the end of the scan (exclusive); empty for no upper bound
  std::string prefix;
  bool reverse = false;
  std::uint64_t limit = 0;  // the maximum number of records; 0 for no limit
  ScanFormat format = ScanFormat::kText;
};

struct DiffArguments {
  std::string first;  // the directory of the first database to compare
  std::string second;
  // The key range to compare. `scan.limit` is the maximum number of differing keys to report.
  ScanArguments scan;
  bool count = false;  // print only the number of differences
};

struct LoadArguments {
  LoadSource source;
  bool sorted = false;  // write table files directly, bypassing the WAL
  // The path of a file to which the load appends one line after each durable batch (--ack-log). The
  // path is empty if no such file is wanted.
  std::string ack_log;
  bool resume = false;  // continue an interrupted load
};

enum class ExportFormat : std::uint8_t { kTsv, kJsonl, kCsv, kBatches, kRdb };

struct ExportArguments {
  std::string file = "-";  // the output file; "-" is standard output
  ExportFormat format = ExportFormat::kTsv;
  std::optional<rdb::Product> product;  // is set if --for names the server that loads the file
  bool force = false;                   // write the export although it loses data
  std::string from;  // `from`, `to` and `prefix` select the keys to export, as in ScanArguments.
  std::string to;
  std::string prefix;
};

struct ExplainGetArguments {
  std::string key;
};

struct HistoryArguments {
  std::string key;
};

struct TreeArguments {
  bool watch = false;  // redraw once per second until interrupted
};

struct EventsArguments {
  bool follow = false;     // keep printing new events until interrupted
  std::string kind;        // print only events of this kind; empty for all kinds
  std::uint64_t last = 0;  // print only the last N existing events; 0 for all
};

struct WhyArguments {
  std::string file;
};

struct InspectArguments {
  std::string bind = "127.0.0.1";
  std::uint64_t port = 0;  // 0 lets the system choose a free port
  bool insecure = false;   // allows an address that other machines can reach
};

struct CheckpointArguments {
  std::string directory;  // the directory of the new checkpoint
};

struct BackupArguments {
  std::string repository;
  // The ID of the backup. If the ID is 0, `backup restore` uses the newest backup, and `backup
  // verify` checks all backups.
  std::uint64_t id = 0;
  std::string directory;   // the directory into which the backup is restored
  std::uint64_t keep = 0;  // the number of backups that `backup prune` keeps
  bool download = false;   // `backup create` stores the server's backup on this machine
  bool force = false;      // restore an incomplete state, or create an unencrypted backup
  // The remaining fields apply only to an archive.
  std::string key_file;           // is empty unless the archive is encrypted
  std::optional<std::string> at;  // the time to restore or to verify, as the user wrote it
  std::optional<std::uint64_t> timeline;
  std::optional<std::uint64_t> events;      // the number of events that `backup list` shows
  bool latest = false;                      // verify only the restore of the latest state
  std::optional<std::uint64_t> age_max_ms;  // of the latest state that `backup verify` accepts
  bool no_restore = false;                  // verify without a trial restore
  std::string temp_directory;               // the place of the trial restore
  archive::PartChoice part;  // the share of a sharded cluster that `backup restore` restores
};

struct VerifyArguments {
  bool deep = false;  // also check that the tables are consistent with each other
};

struct SalvageArguments {
  std::string source;
  std::string destination;
};

struct DumpArguments {
  DumpRequest request;
  bool entries = false;  // print the individual puts and deletes in each file
};

struct CompletionArguments {
  Shell shell = Shell::kBash;
};

struct CompactArguments {
  std::string from;  // the first key to compact (inclusive); empty for no lower bound
  std::string to;    // the last key to compact (inclusive); empty for no upper bound
};

using Outcome = Result<ExitCode>;

Outcome Put(const Common& common, const PutArguments& arguments, Console& console);
Outcome Get(const Common& common, const GetArguments& arguments, Console& console);
Outcome Delete(const Common& common, const DeleteArguments& arguments, Console& console);
Outcome DeleteRange(const Common& common, const DeleteRangeArguments& arguments, Console& console);
Outcome Scan(const Common& common, const ScanArguments& arguments, Console& console);
// Prints the number and total size of the records in a key range. `scan` supplies only the range,
// and its other fields are ignored.
Outcome Count(const Common& common, const ScanArguments& scan, Console& console);
// Prints the differences between two databases. Returns the exit code 1 (kExitNotFound) if the
// databases differ.
Outcome Diff(const Common& common, const DiffArguments& arguments, Console& console);
Outcome Export(const Common& common, const ExportArguments& arguments, Console& console);
Outcome Load(const Common& common, const LoadArguments& arguments, Console& console);
// Implements `load --sorted`. Load calls it if LoadArguments::sorted is set.
Outcome LoadSorted(const Common& common, const LoadArguments& arguments, Console& console);
// Prints the trace of a scan. `arguments.format` is ignored.
Outcome ExplainScan(const Common& common, const ScanArguments& arguments, Console& console);
Outcome ExplainGet(const Common& common, const ExplainGetArguments& arguments, Console& console);
Outcome History(const Common& common, const HistoryArguments& arguments, Console& console);
Outcome PrintStats(const Common& common, Console& console);
Outcome PrintTree(const Common& common, const TreeArguments& arguments, Console& console);
Outcome PrintEvents(const Common& common, const EventsArguments& arguments, Console& console);
Outcome Inspect(const Common& common, const InspectArguments& arguments, Console& console);
Outcome Why(const Common& common, const WhyArguments& arguments, Console& console);
Outcome Compact(const Common& common, const CompactArguments& arguments, Console& console);
Outcome Flush(const Common& common, Console& console);
Outcome Checkpoint(const Common& common, const CheckpointArguments& arguments, Console& console);
Outcome Verify(const Common& common, const VerifyArguments& arguments, Console& console);
// Runs commands from a terminal or a pipe, one per line, until `exit` or the end of the input.
Outcome Repl(const Common& common, Console& console);
Outcome CreateBackup(const Common& common, const BackupArguments& arguments, Console& console);
// The following commands do not need --db.
Outcome RequestArchiveBase(const Common& common, const BackupArguments& arguments,
                           Console& console);
Outcome ListBackups(const Common& common, const BackupArguments& arguments, Console& console);
Outcome VerifyBackups(const Common& common, const BackupArguments& arguments, Console& console);
Outcome RestoreBackup(const Common& common, const BackupArguments& arguments, Console& console);
Outcome PruneBackups(const Common& common, const BackupArguments& arguments, Console& console);
Outcome PrintCompletion(const Common& common, const CompletionArguments& arguments,
                        Console& console);
Outcome SalvageDatabase(const Common& common, const SalvageArguments& arguments, Console& console);
// Prints the contents of individual files, which may be corrupt or outside any database.
Outcome Dump(const Common& common, const DumpArguments& arguments, Console& console);
Outcome PrintFailpoints(const Common& common, Console& console);

}  // namespace beachdb::tools
