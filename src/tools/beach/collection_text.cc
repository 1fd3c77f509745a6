#include "tools/beach/collection_text.h"

#include <cstddef>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/records.h"
#include "tools/import/chunk_json.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

std::string SummaryOf(const types::Collection& collection) {
  const types::Type type = collection.metadata.type;
  const bool counts_bytes = type == types::Type::kJson || type == types::Type::kBloom;
  std::string text =
      fmt::format("{} of {}", types::NameOf(collection.metadata.type),
                  Counted(collection.metadata.count, counts_bytes ? "byte" : "element"));
  if (collection.expires_at_ms != 0) {
    text += fmt::format(", expires at {}.{:03}", collection.expires_at_ms / 1000,
                        collection.expires_at_ms % 1000);
  }
  return text;
}

JsonObject& AddSummary(JsonObject& json, const types::Collection& collection) {
  json.Add("type", types::NameOf(collection.metadata.type)).Add("count", collection.metadata.count);
  if (collection.expires_at_ms != 0) json.Add("expires_at_ms", collection.expires_at_ms);
  return json;
}

std::string RowAsText(types::Row row, std::string_view separator) {
  std::string text = Readable(row[0]);
  for (const std::string_view word : row.subspan(1)) text.append(separator).append(Readable(word));
  return text;
}

Status VisitRowsOf(const types::Collection& collection, const types::RowVisitor& visit) {
  const Status visited = types::VisitContents(collection, visit);
  return visited.ok() ? visited : AboutCollection(collection.name(), visited.error());
}

}  // namespace

Status PrintCollection(const Common& common, const types::Collection& collection,
                       Console& console) {
  if (!common.json) {
    console.WriteLine(SummaryOf(collection));
    return VisitRowsOf(collection, [&](types::Row row) -> Result<bool> {
      console.WriteLine(RowAsText(row, "  "));
      return !console.closed();
    });
  }
  JsonObject json;
  json.Bytes("key", collection.name()).Add("found", true);
  std::string start = AddSummary(json, collection).Raw("elements", "[").Text();
  start.pop_back();  // The object stays open, so that the elements need not be in memory together.
  console.Write(start);
  std::string_view separator;
  RETURN_IF_ERROR(VisitRowsOf(collection, [&](types::Row row) -> Result<bool> {
    console.Write(separator);
    console.Write(RowAsJson(row));
    separator = ",";
    return !console.closed();
  }));
  console.WriteLine("]}");
  return OkStatus();
}

Result<std::string> CollectionPreview(ScanFormat format, const types::Collection& collection) {
  constexpr std::size_t kRowsMax = 10;
  constexpr std::size_t kBytesMax = 1024;
  if (format != ScanFormat::kText && format != ScanFormat::kJsonl) {
    const char* const name = format == ScanFormat::kCsv ? "CSV" : "TSV";
    return FormatHoldsOnlyStrings(format == ScanFormat::kHex ? "hex" : name, collection.name(),
                                  collection.metadata.type);
  }
  std::vector<std::string> rows;
  std::size_t bytes = 0;
  bool is_truncated = false;
  RETURN_IF_ERROR(VisitRowsOf(collection, [&](types::Row row) -> Result<bool> {
    for (const std::string_view word : row) bytes += word.size() + 1;
    is_truncated = rows.size() == kRowsMax || bytes > kBytesMax;
    if (is_truncated) return false;
    rows.push_back(format == ScanFormat::kText ? RowAsText(row, " ") : RowAsJson(row));
    return true;
  }));
  if (format == ScanFormat::kText) {
    if (is_truncated) rows.emplace_back("...");
    return fmt::format("{}  ({}) {}", Readable(collection.name()), SummaryOf(collection),
                       fmt::join(rows, ", "));
  }
  JsonObject json;
  AddSummary(json.Bytes("key", collection.name()), collection);
  return json.Raw("elements", JsonArray(rows)).Add("truncated", is_truncated).Text();
}

Error FormatHoldsOnlyStrings(std::string_view format, std::string_view key, types::Type type) {
  return {Code::kInvalidArgument,
          fmt::format("the key '{}' holds a {}, and {} holds only strings: use --format jsonl",
                      EscapeBytes(key), types::NameOf(type), format)};
}

}  // namespace beachdb::tools
