#include "tools/beach/export_records.h"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/keyspace.h"
#include "text/csv_text.h"
#include "text/record_text.h"
#include "tools/beach/collection_text.h"
#include "tools/import/chunk_json.h"
#include "tools/import/expiry_unit.h"
#include "tools/import/load_input.h"
#include "tools/import/text_input.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {

RecordExporter::RecordExporter(ExportFormat format, const DatabaseId& database, ExportOutput& out,
                               Progress& progress, Consent& consent)
    : format_(format),
      out_(out),
      progress_(progress),
      consent_(consent),
      stream_(database, [&out](std::string_view bytes) { return out.Write(bytes); }) {}

Status RecordExporter::Begin() {
  return format_ == ExportFormat::kCsv ? out_.Write(std::string(kCsvHeader) + "\n") : OkStatus();
}

Status RecordExporter::AddAll(Records& it, std::string_view prefix) {
  std::string prefixed;
  for (; it.Valid() && !out_.closed(); it.Next()) {
    const std::string_view key =
        prefix.empty() ? it.key() : std::string_view(prefixed.assign(prefix).append(it.key()));
    if (it.is_collection()) {
      RETURN_IF_ERROR(AddCollection(key, it));
      continue;
    }
    RETURN_IF_ERROR(is_table() ? AddRow(key, it) : AddString(key, it));
    constexpr std::uint64_t kOften = 256;
    if (++records_ % kOften == 0) progress_.Show(records_, 0, 0);
  }
  return it.status();
}

Status RecordExporter::AddCollection(std::string_view key, const Records& at) {
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  if (is_table()) {
    const Error refusal = FormatHoldsOnlyStrings(table_name(), collection);
    return Error(refusal.code(), refusal.message() + " or batches");
  }
  bool has_begun = false;
  const Status written = types::WriteChunks(collection, [&](const types::Chunk& chunk) -> Status {
    has_begun = true;
    if (format_ == ExportFormat::kBatches) {
      return stream_.PutChunk(key.empty() ? kStoredEmptyKey : key, chunk.Encode(),
                              at.expires_at_ms());
    }
    ASSIGN_OR_RETURN(const std::string line, ToChunkLine(key, chunk, at.expires_at_ms()));
    return out_.Write(line + "\n");
  });
  if (written.ok()) progress_.Show(++records_, 0, 0);
  if (written.ok() || (written.error().code() == Code::kConflict && !has_begun)) return OkStatus();
  return AboutCollection(key, written.error());
}

Status RecordExporter::AddString(std::string_view key, const Records& at) {
  std::uint64_t ms = MillisecondEnd(at.expires_at_ms());
  if (format_ == ExportFormat::kBatches)
    return stream_.Put(key.empty() ? kStoredEmptyKey : key, at.value(), at.expires_at(), ms);
  // With both fields, a load need not doubt the unit of a very distant time.
  if (LooksFinerThanSeconds(at.expires_at()) && at.expires_at_ms() != UINT64_MAX)
    ms = at.expires_at_ms();
  return out_.Write(ToJsonLine(key, at.value(), at.expires_at(), ms) + "\n");
}

Status RecordExporter::AddRow(std::string_view key, const Records& at) {
  if (key.empty() && at.value().empty()) {
    return Error(Code::kInvalidArgument,
                 "the empty key has an empty value, which TSV and CSV cannot tell from a blank "
                 "row: use --format jsonl or batches");
  }
  if (at.expires_at() != 0 && !std::exchange(drops_ttls_, true)) {
    RETURN_IF_ERROR(consent_.Ask(
        fmt::format("{} cannot store TTLs, so keys such as '{}' would never expire after a load",
                    table_name(), EscapeBytes(key)),
        "use --format jsonl or batches"));
  }
  if (format_ == ExportFormat::kCsv) {
    if (service::IsClientKey(key) && service::DatabaseOf(key) != 0) {
      return Error(Code::kInvalidArgument,
                   fmt::format("database {} has keys, but CSV holds only one database: use "
                               "--format jsonl or batches, or --connect with --select",
                               service::DatabaseOf(key)));
    }
    ASSIGN_OR_RETURN(const std::string line, ToCsvLine(key, at.value()));
    return out_.Write(line + "\n");
  }
  const std::string line = ToTsvLine(key, at.value());
  if (records_ == 0) {
    RETURN_IF_ERROR(out_.Write(NeedsTsvHeader(line) ? std::string(kTsvHeader) + "\n"
                                                    : std::string(ByteOrderMarkFor(line))));
  }
  return out_.Write(line + "\n");
}

Status RecordExporter::AddDefinition(std::string_view name, std::string_view key,
                                     std::string_view value) {
  if (is_table()) {
    return consent_.Ask(fmt::format("{} is not exported as {}", name, table_name()),
                        "use --format jsonl, batches or rdb");
  }
  ++records_;
  return format_ == ExportFormat::kBatches ? stream_.Put(key, value, 0, 0)
                                           : out_.Write(ToJsonLine(key, value, 0, 0) + "\n");
}

Status RecordExporter::Finish() {
  return format_ == ExportFormat::kBatches ? stream_.Finish() : OkStatus();
}

}  // namespace beachdb::tools
