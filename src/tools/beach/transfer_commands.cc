// Declares the commands export and load.
#include <cctype>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

#include "base/try.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// The format and compression that a file's extension indicates. Letter case is ignored.
struct NamedContent {
  std::string_view format;  // empty if the extension is unknown
  bool compressed = false;
};

NamedContent ContentByName(std::string_view name) {
  std::string lower(name);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  std::string_view path = lower;
  for (const std::string_view end : {".gz", ".zst", ".lz4", ".xz", ".bz2"}) {
    if (path.ends_with(end)) path.remove_suffix(end.size());
  }
  NamedContent content{.compressed = path.size() < name.size()};
  for (const std::string_view format : {"tsv", "jsonl", "csv", "batches", "rdb"}) {
    if (path.ends_with("." + std::string(format))) content.format = format;
  }
  if (path.ends_with(".ndjson") || path.ends_with(".json")) content.format = "jsonl";
  return content;
}

// Returns the format names that `beach export --format` accepts, each paired with its ExportFormat.
Choices<ExportFormat> ExportFormats() {
  return {{"tsv", ExportFormat::kTsv},
          {"jsonl", ExportFormat::kJsonl},
          {"csv", ExportFormat::kCsv},
          {"batches", ExportFormat::kBatches},
          {"rdb", ExportFormat::kRdb}};
}

struct InputFormat {
  LoadFormat format;
  bool hex = false;
};
Choices<InputFormat> LoadFormats() {
  return {{"tsv", {LoadFormat::kTsv}},         {"jsonl", {LoadFormat::kJsonl}},
          {"csv", {LoadFormat::kCsv}},         {"hex", {LoadFormat::kTsv, true}},
          {"batches", {LoadFormat::kBatches}}, {"rdb", {LoadFormat::kRdb}}};
}

// Returns the format that the file's extension indicates. Throws if the extension is unknown.
template <typename Format>
Format ByName(const Choices<Format>& formats, std::string_view path) {
  const std::string_view named = ContentByName(path).format;
  for (const auto& [word, format] : formats) {
    if (word == named) return format;
  }
  throw CLI::ValidationError("--format is required: tsv, jsonl, csv, batches or rdb");
}

void AddExport(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "export", "write records to a file, for other programs or for load",
      "  beach --db shells export shells.batches\n"
      "  beach --db shells export --format batches | ssh host beach --db copy load - --format "
      "batches\n"
      "  beach --db shells export --format jsonl --prefix user/ | jq .key\n"
      "  beach --connect localhost:6379 export dump.rdb\n"
      "  beach --db shells export rest.tsv --from conch\n\n"
      "The export is a snapshot in key order. It holds all databases unless --select names one.\n"
      "tsv, jsonl and csv are text formats. batches is a binary format with checksums and an end\n"
      "marker, so load detects truncation. An export that would lose data, such as TTLs in tsv or\n"
      "csv, is refused. FILE must not exist, and is durable when beach reports success. To\n"
      "continue an interrupted export, give its last complete key to --from.\n\n"
      "rdb is the snapshot format of Redis 7 and Valkey. It holds all databases of a server, with\n"
      "their types and TTLs. FILE appears only when it is complete.");
  command->add_option("FILE", line.export_.file,
                      "the output file; default: '-', which is standard output");
  const CLI::Option* format =
      AddChoice(*command, "--format", ExportFormats(),
                "tsv, jsonl, csv (for spreadsheets), batches (compact, "
                "checksummed), or rdb (for Redis); default: from the extension of FILE",
                line.export_.format);
  AddBounds(*command, line.export_.from, line.export_.to, line.export_.prefix);
  AddWord(*command, "--for", {"redis", "valkey"},
          "redis or valkey: the server that must be able to load an rdb file; default: the "
          "encoding of redis",
          [&line](std::size_t i) {
            line.export_.product = i == 0 ? rdb::Product::kRedis : rdb::Product::kValkey;
          });
  command->add_flag("--force", line.export_.force,
                    "write the export although it loses data, and list the losses");
  command->callback([&line, format] {
    if (format->count() == 0 && ContentByName(line.export_.file).compressed) {
      throw CLI::ValidationError("export does not compress: give --format in place of " +
                                 line.export_.file + ", and pipe it into the program that does");
    }
    if (format->count() == 0) line.export_.format = ByName(ExportFormats(), line.export_.file);
    if (line.export_.product && line.export_.format != ExportFormat::kRdb)
      throw CLI::ValidationError("--for applies only to the format rdb");
    line.run = [&line](Console& c) { return Export(line.common, line.export_, c); };
  });
}

void AddColumns(CLI::App& command, LoadSource& source) {
  command
      .add_option("--key", source.key,
                  "the csv column or jsonl field that holds the key; default: key")
      ->option_text("NAME");
  command
      .add_option("--value", source.value,
                  "the column or field that holds the value; default: value, or with --key the "
                  "whole row or JSON object")
      ->option_text("NAME");
  command.add_flag("--no-header", source.no_header,
                   "the first line of csv or tsv is a record; for csv, --key and --value are then "
                   "column numbers");
  command
      .add_option(
          "--separator", source.separator,
          "the character between the columns of csv; default: a comma, semicolon, tab or bar")
      ->option_text("CHAR");
  AddNumber(command, "--skip-lines", 0, "skip this many lines at the top, such as a title",
            source.skip_lines);
  command.add_flag("--skip-empty-keys", source.skip_empty_keys, "skip rows whose key is empty");
}

void AddLoad(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "load", "import records from a file",
      "  beach --db shells load records.tsv\n"
      "  beach --db shells load shells.csv --key name --value shape\n"
      "  beach --db shells load dump.rdb\n"
      "  seq 1000 | sed 's/$/\\tx/' | beach --db shells load - --format tsv\n"
      "  beach --db shells scan --format jsonl | beach --db copy load - --format jsonl\n\n"
      "Text is UTF-8, unless a byte order mark or --encoding names another encoding. It may have\n"
      "the line endings of any system, and may be compressed with gzip, zstd or lz4.\n\n"
      "A file is checked completely first, so nothing is stored if any line is invalid. With a\n"
      "pipe, the records before an invalid line are committed, and the error gives their "
      "number.\n\n"
      "An RDB file of Redis or Valkey is loaded with all its databases, types and TTLs.\n\n"
      "With --resume, the load saves its position in LOAD.position in the database directory. Run\n"
      "the same command again after a crash or an error to continue there. The input up to that\n"
      "position must be unchanged. It is read again, but not stored again.\n\n"
      "With --connect, the position is saved in the working directory, and --sorted sends one\n"
      "transaction, which must fit in the server's max-request-size.");
  LoadSource& source = line.load.source;
  command->add_option("FILE", source.path, "the input file; '-' is standard input")->required();
  const Choices<InputFormat> formats = LoadFormats();
  std::vector<std::string> words;
  for (const auto& [word, format] : formats) words.push_back(word);
  const auto take = [&source](const InputFormat& given) {
    source.format = given.format;
    source.hex = given.hex;
  };
  const CLI::Option* format = AddWord(
      *command, "--format", std::move(words),
      "tsv: KEY<tab>VALUE; jsonl: {\"key\":..,\"value\":..} with an optional \"expires_at\" in "
      "Unix seconds; csv: a table with a header; hex: the output of scan --format hex; batches: "
      "the binary format of export; rdb: a snapshot of Redis; default: from the extension or "
      "the contents of FILE",
      [take, formats](std::size_t i) { take(formats[i].second); });
  command
      ->add_option("--encoding", source.encoding,
                   "the encoding of text without a byte order mark, such as windows-1252 or "
                   "UTF-16LE, as iconv names it; default: UTF-8")
      ->option_text("NAME");
  AddColumns(*command, source);
  command->add_flag("--skip-unsupported", source.skip_unsupported,
                    "list and omit the data of an RDB file that BeachDB cannot store");
  command->add_flag("--force", source.force,
                    "load ambiguous input as its refusal describes, and omit the indexes that "
                    "cannot be created");
  command->add_flag("--resume", line.load.resume,
                    "save the position, and continue an interrupted load --resume");
  command->add_flag("--sorted", line.load.sorted,
                    "write table files directly, which is faster and atomic; the keys must be in "
                    "ascending order");
  command
      ->add_option("--ack-log", line.load.ack_log,
                   "after each durable batch, append its last line number to this file")
      ->option_text("FILE");
  command->callback([&line, format, take] {
    const bool guess = format->count() == 0 && ContentByName(line.load.source.path).format.empty();
    if (format->count() == 0 && !guess) take(ByName(LoadFormats(), line.load.source.path));
    line.load.source.hex = line.load.source.hex || line.common.hex;
    line.run = [&line, guess](Console& c) -> Outcome {
      LoadSource& input = line.load.source;
      input.into_server = line.common.remote != nullptr;
      input.into_other_database = line.common.client.database != 0;
      if (guess && !input.hex) {
        ASSIGN_OR_RETURN(input.format, GuessFormat(input));
      }
      return Load(line.common, line.load, c);
    };
  });
}

}  // namespace

void AddTransferCommands(CLI::App& app, CommandLine& line) {
  AddExport(app, line);
  AddLoad(app, line);
}

}  // namespace beachdb::tools
