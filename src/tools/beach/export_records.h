// Writes the records of `beach export` in any format but RDB, and asks for the user's consent
// before it drops anything that the format cannot hold.
//
// This class is not thread-safe. The arguments of the constructor must outlive it.
#pragma once

#include <cstdint>
#include <string_view>

#include "stream/export_stream.h"
#include "tools/beach/commands.h"
#include "tools/beach/export_output.h"
#include "tools/beach/records.h"
#include "tools/cli/consent.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {

class RecordExporter {
 public:
  RecordExporter(ExportFormat format, const DatabaseId& database, ExportOutput& out,
                 Progress& progress, Consent& consent);

  Status Begin();
  // Writes the remaining records of `it`, each with `prefix` before its key.
  Status AddAll(Records& it, std::string_view prefix);
  // Writes a record from which a load creates an index or a library. `name` is for messages.
  Status AddDefinition(std::string_view name, std::string_view key, std::string_view value);
  Status Finish();

  std::uint64_t records() const { return records_; }

 private:
  bool is_table() const { return format_ == ExportFormat::kTsv || format_ == ExportFormat::kCsv; }
  const char* table_name() const { return format_ == ExportFormat::kTsv ? "TSV" : "CSV"; }
  // Writes nothing if the collection has expired before its first chunk.
  Status AddCollection(std::string_view key, const Records& at);
  Status AddString(std::string_view key, const Records& at);
  Status AddRow(std::string_view key, const Records& at);

  const ExportFormat format_;
  ExportOutput& out_;
  Progress& progress_;
  Consent& consent_;
  ExportWriter stream_;
  std::uint64_t records_ = 0;
  bool drops_ttls_ = false;
};

}  // namespace beachdb::tools
