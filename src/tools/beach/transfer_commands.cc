// The commands that take records out and in.
#include <cctype>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

#include "base/try.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// What the name of a file says of its content, in small letters or in capitals.
struct NamedContent {
  std::string_view format;  // empty: nothing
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
  for (const std::string_view format : {"tsv", "jsonl", "csv", "batches"}) {
    if (path.ends_with("." + std::string(format))) content.format = format;
  }
  if (path.ends_with(".ndjson") || path.ends_with(".json")) content.format = "jsonl";
  return content;
}

// The words of --format and what they mean: to take out, and to take in.
Choices<ExportFormat> ExportFormats() {
  return {{"tsv", ExportFormat::kTsv},
          {"jsonl", ExportFormat::kJsonl},
          {"csv", ExportFormat::kCsv},
          {"batches", ExportFormat::kBatches}};
}

struct InputFormat {
  LoadFormat format;
  bool hex = false;
};
Choices<InputFormat> LoadFormats() {
  return {{"tsv", {LoadFormat::kTsv}},
          {"jsonl", {LoadFormat::kJsonl}},
          {"csv", {LoadFormat::kCsv}},
          {"hex", {LoadFormat::kTsv, true}},
          {"batches", {LoadFormat::kBatches}}};
}

// That of the file's name. Throws if that says nothing.
template <typename Format>
Format ByName(const Choices<Format>& formats, std::string_view path) {
  const std::string_view named = ContentByName(path).format;
  for (const auto& [word, format] : formats) {
    if (word == named) return format;
  }
  throw CLI::ValidationError("--format is required: tsv, jsonl, csv or batches");
}

void AddExport(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "export", "write records for other programs, or for load",
      "  beach --db shells export shells.batches\n"
      "  beach --db shells export --format batches | ssh host beach --db copy load - --format "
      "batches\n"
      "  beach --db shells export --format jsonl --prefix user/ | jq .key\n"
      "  beach --db shells export rest.tsv --from conch\n\n"
      "One state of the database, in key order, whatever is written meanwhile. tsv, jsonl and csv\n"
      "are text, batches has checksums and an end. FILE must not exist; it is on stable storage\n"
      "when beach says so. An export that was interrupted goes on with --from and the last whole\n"
      "key. It holds what a reader sees, and when a value ends, which tsv and csv cannot say.");
  command->add_option("FILE", line.export_.file, "'-', the default: standard output");
  const CLI::Option* format = AddChoice(*command, "--format", ExportFormats(),
                                        "tsv, jsonl, csv (for spreadsheets), or batches (compact, "
                                        "checksummed); default: as FILE ends",
                                        line.export_.format);
  AddBounds(*command, line.export_.from, line.export_.to, line.export_.prefix);
  command->callback([&line, format] {
    if (format->count() == 0 && ContentByName(line.export_.file).compressed) {
      throw CLI::ValidationError("export does not compress: give --format in place of " +
                                 line.export_.file + ", and pipe it into the program that does");
    }
    if (format->count() == 0) line.export_.format = ByName(ExportFormats(), line.export_.file);
    line.run = [&line](Console& c) { return Export(line.common, line.export_, c); };
  });
}

void AddColumns(CLI::App& command, LoadSource& source) {
  command
      .add_option("--key", source.key,
                  "the column of csv, or the field of jsonl, that is the key; default: key")
      ->option_text("NAME");
  command
      .add_option(
          "--value", source.value,
          "the same for the value; default: value, and beside --key the whole row or JSON object")
      ->option_text("NAME");
  command.add_flag("--no-header", source.no_header,
                   "the first line of csv is a record: of a key and a value, without names above; "
                   "--key and --value are then column numbers");
  command
      .add_option(
          "--separator", source.separator,
          "the character between the columns of csv; default: a comma, semicolon, tab or bar")
      ->option_text("CHAR");
  command.add_flag("--skip-empty-keys", source.skip_empty_keys,
                   "leave out rows whose key is empty");
}

void AddLoad(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "load", "store the records of a file",
      "  beach --db shells load records.tsv\n"
      "  beach --db shells load shells.csv --key name --value shape\n"
      "  seq 1000 | sed 's/$/\\tx/' | beach --db shells load - --format tsv\n"
      "  beach --db shells scan --format jsonl | beach --db copy load - --format jsonl\n\n"
      "Text may be UTF-8 or UTF-16 with a byte order mark, with the line ends of any system, and\n"
      "compressed by gzip, zstd or lz4. A file is read to its end before anything is stored, and "
      "if\n"
      "a line cannot be read, nothing is. Of a pipe the records before that line are committed; "
      "the\n"
      "error says how many. With --resume the same command, given again after a crash or an "
      "error,\n"
      "goes on behind them: LOAD.position in the directory of the database says where. The input\n"
      "must be the same from its beginning; it is read, and not stored, up to that place.\n\n"
      "With --connect the position is kept in the working directory, and --sorted is one\n"
      "transaction, within the server's max-request-size.");
  LoadSource& source = line.load.source;
  command->add_option("FILE", source.path, "'-': standard input")->required();
  const Choices<InputFormat> formats = LoadFormats();
  std::vector<std::string> words;
  for (const auto& [word, format] : formats) words.push_back(word);
  const auto take = [&source](const InputFormat& given) {
    source.format = given.format;
    source.hex = given.hex;
  };
  const CLI::Option* format = AddWord(
      *command, "--format", std::move(words),
      "tsv: KEY<tab>VALUE; jsonl: {\"key\":..,\"value\":..}, \"expires_at\":second if it ends; "
      "csv: a table with names above its columns; hex: as scan --format hex; batches: what export "
      "writes; default: by the name of FILE, or by its first line",
      [take, formats](std::size_t i) { take(formats[i].second); });
  AddColumns(*command, source);
  command->add_flag("--resume", line.load.resume,
                    "go on where an interrupted load --resume stopped");
  command->add_flag(
      "--sorted", line.load.sorted,
      "the keys ascend: write tables at once, at the speed of the disk; all or nothing");
  command
      ->add_option("--ack-log", line.load.ack_log,
                   "append to this file, for every batch that is durable, its last line's number")
      ->option_text("FILE");
  command->callback([&line, format, take] {
    const bool guess = format->count() == 0 && ContentByName(line.load.source.path).format.empty();
    if (format->count() == 0 && !guess) take(ByName(LoadFormats(), line.load.source.path));
    line.load.source.hex = line.load.source.hex || line.common.hex;
    line.run = [&line, guess](Console& c) -> Outcome {
      LoadSource& input = line.load.source;
      input.into_server = line.common.remote != nullptr;
      if (guess && !input.hex) {
        ASSIGN_OR_RETURN(input.format, GuessFormat(input.path));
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
