// Declares the commands that read and write single records or ranges.
#include <CLI/CLI.hpp>

#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

void AddPut(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "put", "store a value under a key",
                 "  beach --db shells put conch spiral\n"
                 "  beach --db shells put picture --from-file conch.jpeg\n"
                 "  date | beach --db shells put now --from-file -\n"
                 "  beach --db shells --hex put 00ff 0a0b    binary key and value\n"
                 "  beach --db shells put -- --key value     a key that begins with -\n"
                 "  beach --db shells put lock mine --if-absent --expires-in 30");
  command->add_option("KEY", line.put.key, "1 byte to 64 KiB")->required();
  CLI::Option* value =
      command->add_option("VALUE", line.put.value, "may be empty (''); '-' is stored as a dash");
  CLI::Option* file =
      command
          ->add_option("--from-file", line.put.from_file,
                       "read the value from this file, byte for byte ('-' is standard input)")
          ->option_text("FILE")
          ->excludes(value);
  CLI::Option* absent =
      command->add_flag("--if-absent", line.put.if_absent,
                        "write only if the key does not exist; otherwise exit with code 1");
  command
      ->add_option("--if-equals", line.put.if_equals,
                   "write only if the key has this value; otherwise exit with code 1")
      ->excludes(absent);
  AddSeconds(*command, "--expires-in", "the TTL: seconds, or a duration such as 5m, 1h or 7d",
             [&line](std::uint64_t seconds) { line.put.expires_in = seconds; });
  command->add_flag("--force", line.put.force,
                    "store the value '-' although standard input has data");
  command->callback([&line, value, file] {
    if (value->count() + file->count() == 0) throw CLI::RequiredError("VALUE");
    line.run = [&line](Console& c) { return Put(line.common, line.put, c); };
  });
}

void AddGet(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "get", "print the value of a key",
                                 "  beach --db shells get conch\n"
                                 "  beach --db shells get picture --raw > picture.jpeg");
  command->add_option("KEY", line.get.key)->required();
  command->add_flag("--raw", line.get.raw, "print only the bytes of the value, without a newline");
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Get(line.common, line.get, c); }; });
}

void AddDelete(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "delete", "delete keys; a missing key is not an error",
                                 "  beach --db shells delete conch whelk\n"
                                 "  beach --db shells delete --from-file gone.txt");
  command->add_option("KEY", line.remove.keys);
  command
      ->add_option("--from-file", line.remove.from_file,
                   "also delete the keys in this file ('-' is standard input), one per line, "
                   "escaped as in TSV")
      ->option_text("FILE");
  command->callback([&line] {
    if (line.remove.keys.empty() && line.remove.from_file.empty()) {
      throw CLI::RequiredError("delete: KEY or --from-file");
    }
    line.run = [&line](Console& c) { return Delete(line.common, line.remove, c); };
  });
}

void AddDeleteRange(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "delete-range", "delete all keys in a range atomically",
                                 "  beach --db shells delete-range a b        deletes a, keeps b\n"
                                 "  beach --db shells delete-range --prefix user/17/");
  DeleteRangeArguments& range = line.remove_range;
  CLI::Option* from = command->add_option("FROM", range.from, "the first key (inclusive)");
  CLI::Option* to = command->add_option("TO", range.to, "the key to stop before (exclusive)");
  CLI::Option* prefix =
      command->add_option("--prefix", range.prefix, "delete all keys with this prefix")
          ->excludes(from)
          ->excludes(to);
  command->callback([&line, from, to, prefix] {
    if (prefix->count() == 0 && from->count() == 0) throw CLI::RequiredError("FROM");
    if (prefix->count() == 0 && to->count() == 0) throw CLI::RequiredError("TO");
    if (prefix->count() > 0 && line.remove_range.prefix.empty()) {
      throw CLI::ValidationError("--prefix",
                                 "every key begins with ''; to delete all of them "
                                 "remove the directory of the database");
    }
    line.run = [&line](Console& c) { return DeleteRange(line.common, line.remove_range, c); };
  });
}

void AddFormat(CLI::App& command, ScanFormat& format) {
  AddChoice<ScanFormat>(command, "--format",
                        {{"text", ScanFormat::kText},
                         {"hex", ScanFormat::kHex},
                         {"tsv", ScanFormat::kTsv},
                         {"jsonl", ScanFormat::kJsonl},
                         {"csv", ScanFormat::kCsv}},
                        "the output format; default: text", format);
}

void AddScan(CLI::App& app, CommandLine& line) {
  CLI::App* command =
      AddCommand(app, "scan", "print records in key order",
                 "  beach --db shells scan --limit 10\n"
                 "  beach --db shells scan --from a --to b       includes a, excludes b\n"
                 "  beach --db shells scan --prefix user/ --reverse\n"
                 "  beach --db shells scan --format tsv > all.tsv     can be read by load");
  AddRange(*command, line.scan);
  AddFormat(*command, line.scan.format);
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Scan(line.common, line.scan, c); }; });
}

void AddCount(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(app, "count", "count the records and their bytes",
                                 "  beach --db shells count\n"
                                 "  beach --db shells count --prefix user/ --json | jq .records");
  AddBounds(*command, line.count.from, line.count.to, line.count.prefix);
  command->callback(
      [&line] { line.run = [&line](Console& c) { return Count(line.common, line.count, c); }; });
}

void AddDiff(CLI::App& app, CommandLine& line) {
  CLI::App* command = AddCommand(
      app, "diff", "print the differences between two databases, in key order",
      "  beach diff shells monday\n"
      "  beach diff shells monday --prefix user/ --count\n"
      "  beach diff shells copy --format tsv | sed -n 's/^+\\t//p' > newer.tsv    for load\n\n"
      "Each directory may be a database, a checkpoint or a restored backup, and other processes\n"
      "may write to it meanwhile. Lines have the format of scan, with the prefix - for a record\n"
      "of DB1 and + for a record of DB2. A key whose values differ has both lines. In JSON, the\n"
      "prefix is the field \"diff\". Only keys and values are compared, at one point in time.\n"
      "Expired records count as absent, and different TTLs do not count as a difference.\n"
      "Exit codes: 0 no difference; 1 a difference; above 1 an error, as for every command.");
  DiffArguments& diff = line.diff;
  command->add_option("DB1", diff.first, "the directory of the first database")->required();
  command->add_option("DB2", diff.second, "the directory of the second database")->required();
  AddBounds(*command, diff.scan.from, diff.scan.to, diff.scan.prefix);
  AddNumber(*command, "--limit", 1, "stop after N keys that differ", diff.scan.limit);
  AddFormat(*command, diff.scan.format);
  command->add_flag("--count", diff.count, "print only the number of keys that differ");
  command->callback([&line] {
    line.needs_database = false;
    line.run = [&line](Console& c) { return Diff(line.common, line.diff, c); };
  });
}

}  // namespace

void AddRecordCommands(CLI::App& app, CommandLine& line) {
  AddPut(app, line);
  AddGet(app, line);
  AddDelete(app, line);
  AddDeleteRange(app, line);
  AddScan(app, line);
  AddCount(app, line);
  AddDiff(app, line);
}

}  // namespace beachdb::tools
