// The program beach_import. It uses getopt, because CLI11 would double its compile time.
#include <getopt.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>

#include "base/commit.h"
#include "base/parse_number.h"
#include "base/try.h"
#include "importer/files.h"
#include "importer/import.h"
#include "importer/settings.h"
#include "io/private_files.h"
#include "tools/cli/exit_code.h"

namespace beachdb::importer {
namespace {

constexpr const char* kHelp = R"(Usage: beach_import [OPTION...] SOURCE TARGET

Copies the RocksDB, LevelDB or LMDB database SOURCE into the new BeachDB directory TARGET, and
verifies the copy. SOURCE must not be in use, and is not changed. TARGET appears only when it is
complete. A keyspace is a column family of RocksDB or a database of LMDB.

  --keyspace NAME       Import only this keyspace.
  --prefix SEPARATOR    Start each key with the name of its keyspace and SEPARATOR.
  --reorder             Accept a source whose keys are not sorted by their bytes.
  --skip-unfit          List and skip records with an empty key, or a key or value that is too large.
  --ttl SECONDS         RocksDB: the TTL of a TTL database, or 0 to keep its records for ever.
  --wal-dir DIRECTORY   RocksDB: the directory of the WAL, if it is not in SOURCE.
  --duplicates-as-keys  LMDB: store each pair of an MDB_DUPSORT database as the key
                        EncodeKey(key, value), with an empty value.
  --help                Print this text.
  --version             Print the version.

Exit codes: 0 done, 2 invalid arguments, 3 corrupt data, 4 I/O error, 5 in use, 6 not supported.
)";

Error UsageError(const std::string& problem) {
  return {Code::kInvalidArgument, problem + ": see beach_import --help"};
}

Result<std::uint32_t> ParseTtl(std::string_view text) {
  if (const auto seconds = ParseNumber<std::uint32_t>(text)) return *seconds;
  return UsageError("--ttl needs a whole number of seconds below 2^32");
}

// Returns the settings, or nullopt after it has answered --help or --version.
Result<std::optional<Settings>> ParseArguments(int argc, char** argv) {
  constexpr std::array<option, 10> kOptions = {{{"keyspace", required_argument, nullptr, 'k'},
                                                {"prefix", required_argument, nullptr, 'p'},
                                                {"reorder", no_argument, nullptr, 'r'},
                                                {"skip-unfit", no_argument, nullptr, 's'},
                                                {"ttl", required_argument, nullptr, 't'},
                                                {"wal-dir", required_argument, nullptr, 'w'},
                                                {"duplicates-as-keys", no_argument, nullptr, 'd'},
                                                {"help", no_argument, nullptr, 'h'},
                                                {"version", no_argument, nullptr, 'v'},
                                                {}}};
  Settings settings;
  for (int found = 0; (found = getopt_long(argc, argv, ":h", kOptions.data(), nullptr)) != -1;) {
    if (found == 'h') std::fputs(kHelp, stdout);
    if (found == 'v') std::printf("beach_import %s\n", VersionAndCommit());
    if (found == 'h' || found == 'v') return std::optional<Settings>();
    if (found == ':') return UsageError(argv[optind - 1] + std::string(" needs a value"));
    if (found == '?') return UsageError(std::string("unknown option ") + argv[optind - 1]);
    if (found == 'k' && settings.keyspace.has_value()) return UsageError("give --keyspace once");
    if (found == 'k') settings.keyspace = optarg;
    if (found == 'p') settings.separator = optarg;
    if (found == 'r') settings.reorder = true;
    if (found == 's') settings.skip_unfit = true;
    if (found == 'w') settings.wal_directory = optarg;
    if (found == 'd') settings.duplicates_as_keys = true;
    if (found == 't') {
      ASSIGN_OR_RETURN(settings.ttl_s, ParseTtl(optarg));
    }
  }
  if (argc - optind != 2 || *argv[optind] == '\0' || *argv[optind + 1] == '\0') {
    return UsageError("name a source and a target");
  }
  settings.source = argv[optind];
  settings.target = argv[optind + 1];
  return std::optional(settings);
}

Status Run(int argc, char** argv) {
  ASSIGN_OR_RETURN(const auto settings, ParseArguments(argc, argv));
  if (!settings.has_value()) return OkStatus();
  ASSIGN_OR_RETURN(const std::string summary, Import(*settings));
  std::puts(summary.c_str());
  return OkStatus();
}

// Returns the code that beach uses for the same error. The importer does not link the layer tools,
// which would add much to its build.
int ExitCodeFor(Code code) {
  if (code == Code::kInvalidArgument) return tools::kExitUsage;
  if (code == Code::kCorruption) return tools::kExitCorruption;
  if (code == Code::kBusy) return tools::kExitBusy;
  return code == Code::kNotSupported ? tools::kExitNotSupported : tools::kExitIo;
}

}  // namespace
}  // namespace beachdb::importer

int main(int argc, char** argv) {
  beachdb::HideNewFilesFromOthers();
  const beachdb::Status status = beachdb::importer::Run(argc, argv);
  if (status.ok()) return 0;
  beachdb::importer::Say(status.error().message());
  return beachdb::importer::ExitCodeFor(status.error().code());
}
