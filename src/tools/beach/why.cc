// Implements `beach why FILE`. It reconstructs the history of a table file from the table's
// properties, the MANIFEST and the event log.
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "file_views/event_file.h"
#include "file_views/table_life.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/commands.h"
#include "tools/beach/remote.h"
#include "tools/inspect/closed_database.h"

namespace beachdb::tools {
namespace {

// Describes how the MANIFEST lists a table: in a level, as a value table, or not at all.
struct Listing {
  std::optional<int> level;
  ValueCount references;
  const ValueTable* values = nullptr;
};

Listing ListingOf(const Version& version, std::uint64_t number) {
  for (int level = 0; level < kLevels; ++level) {
    for (const FileRef& file : version.levels[static_cast<std::size_t>(level)]) {
      if (file->number == number) return {level, file->references, nullptr};
    }
  }
  for (const ValueTable& table : version.values) {
    if (table.file->number == number) return {std::nullopt, {}, &table};
  }
  return {};
}

std::string ValuesText(const ValueCount& count) {
  return Counted(count.values, "value") + " of " + FormatBytes(count.bytes);
}

std::string StateOf(const Listing& listing, const TableLife& life) {
  if (listing.values != nullptr) {
    return fmt::format("alive as a value table; live: {}; dead: {}",
                       ValuesText(listing.values->live()), ValuesText(listing.values->dead));
  }
  if (listing.level) {
    return fmt::format("alive in level {}", *listing.level) +
           (listing.references.values > 0 ? "; refers to " + ValuesText(listing.references) : "");
  }
  if (!life.used_up) return "not part of the database";
  return EventWord(life.events.back().event, "event") == "collection"
             ? "a value table that a collection has removed"
             : "compacted into other table files";
}

void PrintText(std::uint64_t number, const Listing& listing,
               const std::optional<TableProperties>& properties, const TableLife& life,
               Console& console) {
  console.WriteLine(fmt::format("{}: {}", TableName(number), StateOf(listing, life)));
  if (properties) {
    const TableProperties& p = *properties;
    const int level = p.job.is_value_table ? kNoLevel : p.job.output_level;
    console.WriteLine("  " +
                      OriginText(TableOriginName(p.job.origin), p.job.id, level, p.job.inputs));
    console.WriteLine(fmt::format(
        "  {}, {}, {} of keys and values in {}; seqnos {} to {}", Counted(p.entries, "entry"),
        Counted(p.tombstones, "tombstone"), FormatBytes(p.raw_key_bytes + p.raw_value_bytes),
        Counted(p.data_blocks, "block"), p.smallest_seqno, p.largest_seqno));
    console.WriteLine(
        fmt::format("  keys {} .. {}", Readable(p.smallest_key), Readable(p.largest_key)));
  }
  for (const LoggedEvent& logged : life.events) console.WriteLine("  " + EventText(logged.event));
  if (life.events.empty()) {
    console.WriteLine("  EVENTS.log does not know it any more");
  }
}

std::string StoryAsJson(std::uint64_t number, const Listing& listing,
                        const std::optional<TableProperties>& properties, const TableLife& life) {
  std::vector<std::string> events;
  events.reserve(life.events.size());
  for (const LoggedEvent& logged : life.events) events.push_back(logged.line);
  JsonObject json;
  json.Bytes("file", TableName(number)).Add("alive", listing.level || listing.values != nullptr);
  if (listing.level) {
    json.Add("level", static_cast<std::uint64_t>(*listing.level))
        .Add("references", listing.references.values)
        .Add("referenced_bytes", listing.references.bytes);
  }
  if (listing.values != nullptr) {
    json.Add("live_values", listing.values->live().values)
        .Add("live_bytes", listing.values->live().bytes)
        .Add("dead_values", listing.values->dead.values)
        .Add("dead_bytes", listing.values->dead.bytes);
  }
  if (properties) {
    const TableProperties& p = *properties;
    json.Bytes("origin", TableOriginName(p.job.origin))
        .Add("value_table", p.job.is_value_table)
        .Add("job", p.job.id)
        .Add("inputs", p.job.inputs)
        .Add("entries", p.entries)
        .Add("tombstones", p.tombstones)
        .Bytes("smallest_key", p.smallest_key)
        .Bytes("largest_key", p.largest_key);
  }
  return json.Raw("events", JsonArray(events)).Text();
}

}  // namespace

Outcome Why(const Common& common, const WhyArguments& arguments, Console& console) {
  const std::string name = arguments.file.substr(arguments.file.rfind('/') + 1);
  const auto parsed = ParseFileName(name);
  if (!parsed || parsed->type != FileType::kTable) {
    return Error(Code::kInvalidArgument,
                 fmt::format("'{}' is not the name of a table, such as 000007.sst",
                             EscapeBytes(arguments.file)));
  }
  ASSIGN_OR_RETURN(const ClosedDatabase database,
                   ClosedDatabase::Read(FilesOf(common), common.directory));
  ASSIGN_OR_RETURN(const TableLife life,
                   LifeOfTable(FilesOf(common), common.directory, parsed->number));
  const std::string path = JoinPath(common.directory, name);
  ASSIGN_OR_RETURN(const bool exists, FilesOf(common).Exists(path));
  std::optional<TableProperties> properties;
  if (exists) {
    auto read = ReadTableProperties(FilesOf(common), path);
    // Ignore an I/O error, because the process that has the database open may have just deleted the
    // table file. In that case, the command prints only what the event log says about the file.
    if (!read.ok() && read.error().code() != Code::kIoError) return read.error();
    if (read.ok()) properties = *std::move(read);
  }
  if (!properties && life.events.empty()) {
    Say("beach", fmt::format("there is no {}, and EVENTS.log does not know it", name));
    return kExitNotFound;
  }
  const Listing listing = ListingOf(*database.state.version, parsed->number);
  if (common.json) {
    console.WriteLine(StoryAsJson(parsed->number, listing, properties, life));
  } else {
    PrintText(parsed->number, listing, properties, life, console);
  }
  return kExitDone;
}

}  // namespace beachdb::tools
