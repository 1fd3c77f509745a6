// Reads the input of `beach load` one unit at a time. A unit is a line of TSV or JSON, a row of
// CSV, a batch of an export stream, or a piece of an RDB file.
//
// This class is not thread-safe. It holds only one unit in memory. For invalid input, it returns
// kInvalidArgument with a message that gives the position, what was expected and what was found.
// Input that is probably misread counts as invalid, unless LoadSource::force is set.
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
#include "tools/import/rdb_input.h"

namespace beachdb::tools {

enum class LoadFormat : std::uint8_t { kTsv, kJsonl, kCsv, kBatches, kRdb };

// The bytes that represent the empty key in a WriteBatch. A server allows the empty key, but a
// WriteBatch cannot hold an empty key. The server uses the same bytes to store the empty key in its
// database.
inline constexpr std::string_view kStoredEmptyKey(
    "\xff\xff"
    "d\0",
    4);

struct LoadSource {
  std::string path;  // "-" is standard input
  LoadFormat format = LoadFormat::kTsv;
  std::string encoding;  // the iconv name of the encoding of text without a byte order mark
  bool hex = false;      // if true, TSV keys and values are hex-encoded
  // The names of the CSV columns or JSON fields that hold the key and the value. If these strings
  // are empty, the names "key" and "value" are used.
  std::string key;
  std::string value;
  bool no_header = false;        // if true, the first CSV or TSV line is a record, not a header
  std::string separator;         // the CSV separator; if empty, it is detected from the first line
  std::uint64_t skip_lines = 0;  // the number of lines above the header or the first record
  bool skip_empty_keys = false;
  bool skip_unsupported = false;  // applies only to RDB files
  bool force = false;             // load ambiguous input instead of refusing it
  bool into_server = false;
  bool into_other_database = false;  // --select names a database other than 0
};

// Returns the format of a regular file, guessed from its first line after `skip_lines`. Fails with
// kInvalidArgument if the format is ambiguous, or if the input is a pipe or another stream.
Result<LoadFormat> GuessFormat(const LoadSource& source);

class LoadInput {
 public:
  // Opens the input. Fails with kInvalidArgument if the options in `source` conflict.
  static Result<LoadInput> Open(const LoadSource& source);

  // Moves to the next line, row or batch of the input, and returns false at the end. The records
  // are parsed later, by AddTo.
  Result<bool> Next();
  // Makes the next call of Next stay on the current line, row or batch instead of advancing. The
  // previous call of Next must have returned true.
  void Stay() { stays_ = true; }
  // Appends the records of the current line, row or batch of the input to `batch`. A blank line or
  // a header adds nothing. A chunk of a collection becomes a marked put. A key of an RDB file gets
  // the prefix of its database (see service/keyspace.h). On an error, `batch` is unchanged.
  Status AddTo(WriteBatch& batch);
  // Returns warnings about parts of the input that may not have been loaded as the user expects,
  // such as skipped rows. There is one warning for each kind of problem.
  std::vector<std::string> Notes() const;
  // Restarts from the beginning of the input. Requires is_file().
  Status Rewind();

  // These three methods describe the current line, row or batch of the input. size() returns its
  // length in bytes, including the newline. Extend() returns the CRC-32C `checksum` extended by its
  // bytes. records() returns the number of its records.
  std::uint64_t size() const { return size_; }
  std::uint32_t Extend(std::uint32_t checksum) const;
  std::uint32_t records() const;
  std::uint64_t line_number() const { return lines_ ? lines_->line_number() : 0; }
  // Returns the position as a message prefix, such as "a.tsv:12: " or "a.batches: offset 64: ".
  std::string Where() const;

  LoadFormat format() const { return source_.format; }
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
  Result<bool> NextRdbPiece();
  // Makes the libraries of functions and the indexes the last piece. Returns false if there are
  // none.
  Result<bool> TakeRdbServerData();
  Status FindColumns();
  // Treats the first line of a TSV file as a header if the line contains the column names "key" and
  // "value".
  void FindTsvColumns(std::string_view line);
  Status AddUnitTo(WriteBatch& batch);
  // Remembers the largest string in `batch` that a server would not have accepted.
  void NoteLargeStrings(const WriteBatch& batch);
  Status AddLineTo(WriteBatch& batch);
  Status AddRowTo(WriteBatch& batch);
  Status AddRecordTo(WriteBatch& batch, const TextRecord& record);
  Status AddChunkTo(WriteBatch& batch, std::string_view line);
  Status CheckUnitOfExpiry(const TextRecord& record);
  // Refuses the keys of an export of several databases, which cannot all go into one.
  Status CheckOneDatabase(const WriteBatch& batch) const;
  // Returns the key under which a record is stored, or nullopt if the record is skipped.
  Result<std::optional<std::string_view>> KeyToStore(std::string_view key);
  Result<std::string> CellText(std::string_view cell);
  // Guesses why the input does not end in a newline, which editors and spreadsheets often omit. It
  // assumes truncation if the last record `looks_cut`, for a pipe, for a file of whole disk blocks,
  // and for a large file with sorted keys, which is probably an export.
  Status CheckMissingNewline(bool looks_cut);
  Status CheckTsvLine(std::string_view line);
  // Refuses the current line or row with both texts, or notes `finding` if the load is forced.
  // `finding` must be a string literal.
  Status Doubt(std::string_view finding, std::string_view remedy);
  // Records a warning about the current line or row, which Notes returns later. `text` must be a
  // string literal.
  void Note(std::string_view text);

  struct Occurrences {
    std::uint64_t count = 0;
    std::uint64_t first_line = 0;
    std::uint64_t last_line = 0;
  };
  std::map<std::string_view, Occurrences> notes_;
  std::uint64_t first_record_line_ = 0;
  std::string largest_key_;  // empty unless NoteLargeStrings has found a string
  std::uint64_t largest_bytes_ = 0;

  LoadSource source_;
  std::optional<LineReader> lines_;  // set for the text formats
  // the input file if the format is binary
  std::unique_ptr<ExpandedFile> file_;
  std::optional<ExportReader> batches_;  // reads from file_
  std::unique_ptr<RdbInput> rdb_;        // reads from file_
  WriteBatch rdb_piece_;
  bool has_read_rdb_ = false;
  std::uint64_t size_ = 0;
  bool blank_ = false;  // true if the current line or row holds no record
  bool stays_ = false;

  // The following fields are used only for the text formats.
  LineReader::Line line_{};
  std::uint64_t first_line_ = 0;  // the number of the first line of the current record
  bool may_be_header_ = true;     // true while all lines so far have been blank
  std::uint64_t text_bytes_ = 0;  // total size of the lines read so far, after decompression
  bool is_binary_ = false;        // true once a TSV line has had bytes that no text has
  bool keys_ascend_ = true;
  std::string last_key_;  // the previous key; updated only while the keys are in ascending order

  // The following fields are used for CSV input. A TSV file with a header line uses `columns_` too,
  // but none of the other fields.
  std::optional<CsvColumns> columns_;  // set once the header or first row has been read
  bool has_export_header_ = false;
  CsvRecord row_{','};
  std::string row_text_;  // all lines of the current row
};

// An export writes this header only above a first line that would otherwise be misread or refused.
inline constexpr std::string_view kTsvHeader = "Key\tValue";
bool NeedsTsvHeader(std::string_view line);

}  // namespace beachdb::tools
