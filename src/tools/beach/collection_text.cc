#include "tools/beach/collection_text.h"

#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/records.h"
#include "tools/import/chunk_json.h"
#include "types/hash/hash_expiry.h"
#include "types/transfer/chunk.h"
#include "types/transfer/contents.h"

namespace beachdb::tools {
namespace {

std::string SummaryOf(const ShownCollection& shown) {
  const types::Collection& collection = shown.stored;
  const types::Type type = collection.metadata.type;
  const bool counts_bytes = type == types::Type::kJson || type == types::Type::kBloom;
  std::string text = fmt::format("{} of {}", types::NameOf(collection.metadata.type),
                                 Counted(shown.count, counts_bytes ? "byte" : "element"));
  if (collection.expires_at_ms != 0) {
    text += fmt::format(", expires at {}.{:03}", collection.expires_at_ms / 1000,
                        collection.expires_at_ms % 1000);
  }
  return text;
}

JsonObject& AddSummary(JsonObject& json, const ShownCollection& shown) {
  const types::Collection& collection = shown.stored;
  json.Add("type", types::NameOf(collection.metadata.type)).Add("count", shown.count);
  if (collection.expires_at_ms != 0) json.Add("expires_at_ms", collection.expires_at_ms);
  return json;
}

std::string RowAsText(types::Row row, std::string_view separator) {
  std::string text = Readable(row[0]);
  for (const std::string_view word : row.subspan(1)) text.append(separator).append(Readable(word));
  return text;
}

}  // namespace

Result<ShownCollection> ShownCollection::Open(const Records& at, std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(types::Collection stored, at.OpenCollection());
  ShownCollection shown{std::move(stored)};
  const std::uint64_t first_expiry_ms = types::ExpiryOfHash(at.value()).first_field_ms;
  if (first_expiry_ms == 0 || first_expiry_ms > now_ms) {
    shown.count = shown.stored.metadata.count;
    return shown;
  }
  shown.expired_until_ms = now_ms;
  RETURN_IF_ERROR(shown.VisitRows([&shown](types::Row /*field*/) -> Result<bool> {
    ++shown.count;
    return true;
  }));
  return shown;
}

Status ShownCollection::VisitRows(const types::RowVisitor& visit) const {
  const Status visited = types::VisitContents(stored, [&](types::Row row) -> Result<bool> {
    const std::uint64_t expiry_ms = types::ExpiryOfRow(stored.metadata.type, row);
    if (expiry_ms != 0 && expiry_ms <= expired_until_ms) return true;
    return visit(row);
  });
  return visited.ok() ? visited : AboutCollection(stored.name(), visited.error());
}

Status PrintCollection(const Common& common, const ShownCollection& shown, Console& console) {
  if (!common.json) {
    console.WriteLine(SummaryOf(shown));
    return shown.VisitRows([&](types::Row row) -> Result<bool> {
      console.WriteLine(RowAsText(row, "  "));
      return !console.closed();
    });
  }
  JsonObject json;
  json.Bytes("key", shown.stored.name()).Add("found", true);
  std::string start = AddSummary(json, shown).Raw("elements", "[").Text();
  start.pop_back();  // The object stays open, so that the elements need not be in memory together.
  console.Write(start);
  std::string_view separator;
  RETURN_IF_ERROR(shown.VisitRows([&](types::Row row) -> Result<bool> {
    console.Write(separator);
    console.Write(RowAsJson(row));
    separator = ",";
    return !console.closed();
  }));
  console.WriteLine("]}");
  return OkStatus();
}

Result<std::string> CollectionPreview(ScanFormat format, const ShownCollection& shown) {
  const types::Collection& collection = shown.stored;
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
  RETURN_IF_ERROR(shown.VisitRows([&](types::Row row) -> Result<bool> {
    for (const std::string_view word : row) bytes += word.size() + 1;
    is_truncated = rows.size() == kRowsMax || bytes > kBytesMax;
    if (is_truncated) return false;
    rows.push_back(format == ScanFormat::kText ? RowAsText(row, " ") : RowAsJson(row));
    return true;
  }));
  if (format == ScanFormat::kText) {
    if (is_truncated) rows.emplace_back("...");
    return fmt::format("{}  ({}) {}", Readable(collection.name()), SummaryOf(shown),
                       fmt::join(rows, ", "));
  }
  JsonObject json;
  AddSummary(json.Bytes("key", collection.name()), shown);
  return json.Raw("elements", JsonArray(rows)).Add("truncated", is_truncated).Text();
}

Error FormatHoldsOnlyStrings(std::string_view format, std::string_view key, types::Type type) {
  return {Code::kInvalidArgument,
          fmt::format("the key '{}' holds a {}, and {} holds only strings: use --format jsonl",
                      EscapeBytes(key), types::NameOf(type), format)};
}

}  // namespace beachdb::tools
