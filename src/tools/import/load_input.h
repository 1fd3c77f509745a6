// What `beach load` reads, a unit at a time: a line of text, a row of a table, or a batch of an
// export stream.
//
// Thread safety: none. Memory: one unit.
// Errors: kInvalidArgument says where in the input, what was expected, what was found, and for what
// people often have, what to type instead.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "stream/export_stream.h"
#include "text/csv_text.h"
#include "text/record_text.h"
#include "tools/import/expanded_file.h"
#include "tools/import/line_reader.h"

namespace beachdb::tools {

enum class LoadFormat : std::uint8_t { kTsv, kJsonl, kCsv, kBatches };

// A batch cannot hold the empty key, which a server allows. This key represents it, as it does in
// the files of a server.
inline constexpr std::string_view kStoredEmptyKey(
    "\xff\xff"
    "d\0",
    4);

// Guesses the format of a regular file from its first line. kInvalidArgument: it cannot be told.
Result<LoadFormat> GuessFormat(const std::string& path);

struct LoadSource {
  std::string path;  // "-": standard input
  LoadFormat format = LoadFormat::kTsv;
  bool hex = false;  // of TSV: keys and values are hex digits
  // Of CSV the columns, of JSON lines the fields that are taken; empty: "key" and "value".
  std::string key;
  std::string value;
  bool no_header = false;  // of CSV: the first line is a record, too
  std::string separator;   // of CSV; empty: it is found in the first line
  bool skip_empty_keys = false;
  bool into_server = false;
};

class LoadInput {
 public:
  // kInvalidArgument also: options that mean nothing together.
  static Result<LoadInput> Open(const LoadSource& source);

  // Moves to the next unit; false: the end. A text line is not understood yet.
  Result<bool> Next();
  // The next call of Next stays at this unit. REQUIRES: it has returned true.
  void Stay() { stays_ = true; }
  // Appends what the unit says; a blank line says nothing. On an error the batch is as it was.
  Status AddTo(WriteBatch& batch);
  // Returns a message for each way in which records may not be stored as the user expects.
  std::vector<std::string> Notes() const;
  // Goes back to where the input began. REQUIRES: is_file().
  Status Rewind();

  // Of the unit: its bytes of the input, newline and all, and how many records it has.
  std::uint64_t size() const { return size_; }
  std::uint32_t Extend(std::uint32_t checksum) const;
  std::uint32_t records() const;
  std::uint64_t line_number() const { return lines_ ? lines_->line_number() : 0; }
  // "records.tsv:12: ", "all.batches: offset 64: ".
  std::string Where() const;

  const std::string& name() const { return lines_ ? lines_->name() : file_->name(); }
  bool is_file() const { return lines_ ? lines_->is_file() : file_->is_file(); }
  std::uint64_t bytes_read() const { return lines_ ? lines_->bytes_read() : file_->bytes_read(); }
  std::uint64_t total_bytes() const {
    return lines_ ? lines_->total_bytes() : file_->total_bytes();
  }

 private:
  explicit LoadInput(const LoadSource& source) : source_(source) {}

  Result<bool> NextLine();
  Result<bool> NextRow();
  Status FindColumns();
  // Treats the first line of TSV as a header if it names the columns key and value.
  void FindTsvColumns(std::string_view line);
  Status AddLineTo(WriteBatch& batch);
  Status AddRowTo(WriteBatch& batch);
  Status AddRecordTo(WriteBatch& batch, const TextRecord& record);
  std::string CellText(std::string_view cell);
  // Returns whether a missing final newline is more likely a truncation than the habit of an
  // editor. That is the case for a pipe, and for a large file that is sorted like an export.
  bool MayBeTruncatedExport() const;
  void NoteTsvLine(std::string_view line);
  // Records that the text, a string literal, applies to the current unit.
  void Note(std::string_view text);

  struct Occurrences {
    std::uint64_t count = 0;
    std::uint64_t first_line = 0;
    std::uint64_t last_line = 0;
  };
  std::map<std::string_view, Occurrences> notes_;
  std::uint64_t first_record_line_ = 0;

  LoadSource source_;
  std::optional<LineReader> lines_;      // either this,
  std::unique_ptr<ExpandedFile> file_;   // or this,
  std::optional<ExportReader> batches_;  // which reads it
  std::uint64_t size_ = 0;
  bool blank_ = false;  // the unit says nothing
  bool stays_ = false;

  // Of text.
  LineReader::Line line_{};
  std::uint64_t first_line_ = 0;  // of the unit
  bool may_be_header_ = true;     // all lines so far were blank
  bool keys_ascend_ = true;
  std::string last_key_;  // updated only while the keys ascend

  // Of CSV.
  std::optional<CsvColumns> columns_;  // once the first line has been read
  bool has_export_header_ = false;
  CsvRecord row_{','};
  std::string row_text_;  // all of its lines
};

}  // namespace beachdb::tools
