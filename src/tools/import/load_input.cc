#include "tools/import/load_input.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/crc32c.h"
#include "base/find_byte.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"
#include "io/clock.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "service/keyspace.h"
#include "service/settings.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "text/record_text.h"
#include "tools/import/chunk_json.h"
#include "tools/import/expiry_unit.h"
#include "tools/import/json_line.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kAmbiguousTsvHeader = "key\tvalue";
constexpr std::string_view kShortRow =
    "the row is shorter than the first line; its last columns were taken as empty";

std::uint64_t DefaultValueBytesMax() {
  static const std::uint64_t kBytes = service::Settings().max_value_size;
  return kBytes;
}

// A zero byte is valid UTF-8, but in a text file it is a sign of UTF-16 or UTF-32.
bool IsUtf8Text(std::string_view bytes) {
  return bytes.find('\0') == std::string_view::npos && IsUtf8(bytes);
}

Error NotUtf8() {
  return {Code::kInvalidArgument,
          "the line is not UTF-8 text: name the file's encoding with --encoding, such as "
          "windows-1252 or UTF-16LE"};
}

// Completes the error of a TSV or JSON line that does not parse.
Error AboutLine(const Error& error, LoadFormat format, std::string_view line) {
  if (line == "*2") {  // Redis starts such a file with SELECT.
    return {error.code(),
            "this is an append-only file of Redis, which only a new server loads: start `beachd "
            "--redis-dir` with its directory"};
  }
  const std::string message =
      format == LoadFormat::kTsv
          ? fmt::format("{}, in the line '{}'; --format selects another format", error.message(),
                        EscapeBytes(line, 40))
          : error.message() + "; each line must be one object, whose fields --key and --value name";
  return {error.code(), IsUtf8Text(line) ? message : message + "; " + NotUtf8().message()};
}

Status CheckTogether(const LoadSource& source) {
  const bool is_csv = source.format == LoadFormat::kCsv;
  const auto refuse = [](const char* why) { return Error(Code::kInvalidArgument, why); };
  if (source.hex && source.format != LoadFormat::kTsv) {
    return refuse("--hex is supported only with --format tsv");
  }
  if (source.no_header && !is_csv && source.format != LoadFormat::kTsv) {
    return refuse("--no-header is for --format csv and tsv");
  }
  if (!source.separator.empty() && !is_csv) return refuse("--separator is for --format csv");
  if (source.separator.size() > 1) return refuse("--separator must be one ASCII character");
  if (source.skip_unsupported && source.format != LoadFormat::kRdb)
    return refuse("--skip-unsupported is for --format rdb");
  if (source.format == LoadFormat::kRdb || source.format == LoadFormat::kBatches) {
    if (source.skip_lines > 0) return refuse("--skip-lines is for the text formats");
    if (!source.encoding.empty()) return refuse("--encoding is for the text formats");
  }
  const bool has_names = is_csv || source.format == LoadFormat::kJsonl;
  if (!has_names && !(source.key.empty() && source.value.empty())) {
    return refuse("--key and --value are for --format csv and jsonl");
  }
  if (source.key.empty() && !source.value.empty()) {
    return refuse("--value NAME requires --key NAME");
  }
  return OkStatus();
}

// LookForTab and LookForBrace inspect the start of a very long line, so that a binary file is
// rejected before the whole line is read. A TSV line must have a tab within the maximum key length,
// and a JSON line must start with a brace.
Status LookForTab(std::string_view beginning) {
  if (beginning.substr(0, kTsvKeyMax + 1).find('\t') != std::string_view::npos) return {};
  return Error(Code::kInvalidArgument,
               "expected KEY<tab>VALUE, found no tab within the maximum key length");
}
Status LookForBrace(std::string_view beginning) {
  const std::size_t first = beginning.find_first_not_of(" \t\r");
  if (first != std::string_view::npos && beginning[first] == '{') return {};
  return Error(Code::kInvalidArgument,
               "expected {\"key\":\"...\",\"value\":\"...\"}, found " + EscapeBytes(beginning, 40));
}

Result<std::string> FromHex(std::string_view text) {
  std::optional<std::string> bytes = HexDecode(text);
  if (bytes) return std::move(*bytes);
  return Error(Code::kInvalidArgument,
               "--hex requires pairs of hex digits, found '" + EscapeBytes(text) + "'");
}

// Strips the carriage return of a Windows line ending. A carriage return that belongs to the data
// is escaped as \r.
std::string_view WithoutReturn(std::string_view line) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

// Extracts the key and value columns from a line of a TSV file that has a header, and returns them
// as KEY<tab>VALUE. Empty columns at the end of the line are ignored.
Result<std::string> KeyAndValueOf(std::string_view line, const CsvColumns& columns) {
  std::vector<std::string_view> fields;
  for (std::size_t begin = 0; begin <= line.size();) {
    const std::size_t end = std::min(line.find('\t', begin), line.size());
    fields.push_back(line.substr(begin, end - begin));
    begin = end + 1;
  }
  while (fields.size() > columns.count && fields.back().empty()) fields.pop_back();
  if (fields.size() != columns.count) {
    return Error(Code::kInvalidArgument,
                 fmt::format("expected {} columns, as in the header, found {}; --format csv reads "
                             "tables with quotes or short rows",
                             columns.count, fields.size()));
  }
  return fmt::format("{}\t{}", fields[columns.key], fields[columns.value]);
}

// Returns whether a TSV line cannot be text in any encoding, because it has a control character
// that text files do not use, or the prefix of a server's own keys. Exports up to release 0.5.0
// have such lines, because they wrote binary data without escapes.
bool IsBinary(std::string_view line) {
  if (line.ends_with('\r')) return false;  // Only a text file has the line endings of Windows.
  // In UTF-16, the tab and a zero byte form one character. Big-endian lines have an odd length.
  const std::size_t tab = line.find('\t');
  if (tab % 2 == line.size() % 2 && (tab ^ 1u) < line.size() && line[tab ^ 1u] == '\0')
    return false;
  return line.starts_with("\xff\xff") ||
         HasByte(line, [](auto c) { return ((c >= 0) & (c < '\a')) | ((c > '\r') & (c < 0x1a)); });
}

// Returns the columns of the key and the value if a TSV line names them.
std::optional<CsvColumns> TsvHeaderColumns(std::string_view line) {
  line = line.substr(0, line.find_last_not_of('\t') + 1);
  const auto found = ColumnsByName(line, "key", "value", "\t");
  if (!found.ok()) return std::nullopt;
  return *found;
}

// Returns whether a JSON line has an expiry time in a field other than the two of `source`.
bool HasUnusedExpiry(std::string_view line, const LoadSource& source) {
  if (source.value.empty() || line.find("\"expires_at") == std::string_view::npos) return false;
  const auto object = nlohmann::json::parse(line, nullptr, false);
  const auto is_unused = [&](const char* name) {
    const auto field = object.find(name);
    return field != object.end() && field->is_number() && *field != 0 && source.key != name &&
           source.value != name;
  };
  return is_unused("expires_at") || is_unused("expires_at_ms");
}

}  // namespace

Result<LoadFormat> GuessFormat(const LoadSource& source) {
  const std::string& path = source.path;
  const auto unknown = [](std::string_view why) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{}: give --format tsv, jsonl, csv, hex, batches or rdb; see beach load --help",
                    why));
  };
  ASSIGN_OR_RETURN(ExpandedFile file, ExpandedFile::Open(path));
  if (path == "-" || !file.is_file()) return unknown("the format of a stream is not guessed");
  std::string magic(std::max(kExportMagic.size(), rdb::kHeaderSize + 1), '\0');
  RETURN_IF_ERROR(file.Read(magic));
  if (magic.starts_with(kExportMagic)) return LoadFormat::kBatches;
  // An opcode follows the header of an RDB file. That distinguishes it from a line of text.
  const auto after_header = static_cast<std::uint8_t>(magic[rdb::kHeaderSize]);
  if (rdb::VersionOfHeader(magic) && rdb::Opcode{after_header} >= rdb::Opcode::kKeyMetadata)
    return LoadFormat::kRdb;
  ASSIGN_OR_RETURN(LineReader lines, LineReader::Open(path, {}, source.encoding));
  for (;;) {
    ASSIGN_OR_RETURN(const auto line, lines.Next());
    if (!line) return LoadFormat::kTsv;
    const std::string_view text = WithoutReturn(line->text);
    const std::size_t first = text.find_first_not_of(" \t");
    if (first == std::string_view::npos || lines.line_number() <= source.skip_lines) continue;
    if (text[first] == '{' || text[first] == '[') return LoadFormat::kJsonl;
    if (std::count(text.begin(), text.end(), '\t') != 1) {
      const bool is_table = text.find_first_of(kCsvSeparators) != std::string_view::npos;
      return is_table ? LoadFormat::kCsv : LoadFormat::kTsv;
    }
    const std::size_t tab = text.find('\t');
    if (HexDecode(text.substr(0, tab)) && HexDecode(text.substr(tab + 1))) {
      return unknown(path + " may hold text or hex digits");
    }
    return LoadFormat::kTsv;
  }
}

Result<LoadInput> LoadInput::Open(const LoadSource& source) {
  RETURN_IF_ERROR(CheckTogether(source));
  LoadInput input(source);
  if (source.format == LoadFormat::kBatches || source.format == LoadFormat::kRdb) {
    ASSIGN_OR_RETURN(ExpandedFile file, ExpandedFile::Open(source.path));
    input.file_ = std::make_unique<ExpandedFile>(std::move(file));
    const auto read = [from = input.file_.get()](std::span<char> out) { return from->Read(out); };
    if (source.format == LoadFormat::kBatches) {
      input.batches_.emplace(input.file_->name(), read);
    } else {
      input.rdb_ = std::make_unique<RdbInput>(
          input.file_->name(), read,
          source.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse,
          SystemClock().WallMicros() / 1000);
    }
    return input;
  }
  LineLimits limits{.bytes = kRecordLineMax};
  if (source.format == LoadFormat::kTsv) limits = {.bytes = kTsvLineMax, .look = LookForTab};
  if (source.format == LoadFormat::kJsonl) limits.look = LookForBrace;
  ASSIGN_OR_RETURN(LineReader lines, LineReader::Open(source.path, limits, source.encoding));
  input.lines_.emplace(std::move(lines));
  return input;
}

Status LoadInput::Rewind() {
  columns_.reset();
  may_be_header_ = true;
  keys_ascend_ = true;
  text_bytes_ = 0;
  last_key_.clear();
  notes_.clear();
  stays_ = has_read_rdb_ = is_binary_ = false;
  if (lines_) return lines_->Rewind();
  rdb_ ? rdb_->Restart() : batches_->Restart();
  return file_->Rewind();
}

Result<bool> LoadInput::Next() {
  if (std::exchange(stays_, false)) return true;
  if (rdb_) return NextRdbPiece();
  if (!batches_) return source_.format == LoadFormat::kCsv ? NextRow() : NextLine();
  ASSIGN_OR_RETURN(const bool more, batches_->Next());
  if (more) size_ = batches_->bytes().size();
  return more;
}

Result<bool> LoadInput::NextRdbPiece() {
  if (has_read_rdb_) return false;
  ASSIGN_OR_RETURN(const bool more, rdb_->Next());
  if (!more) return TakeRdbServerData();
  rdb_piece_.Clear();
  RETURN_IF_ERROR(rdb_->PutPiece(rdb_piece_));
  size_ = rdb_piece_.bytes().size();
  return true;
}

Result<bool> LoadInput::TakeRdbServerData() {
  has_read_rdb_ = true;
  rdb_piece_.Clear();
  RETURN_IF_ERROR(rdb_->PutServerData(rdb_piece_));
  size_ = rdb_piece_.bytes().size();
  return !rdb_piece_.empty();
}

Result<bool> LoadInput::NextLine() {
  ASSIGN_OR_RETURN(const auto line, lines_->Next());
  if (!line) return false;
  line_ = *line;
  first_line_ = lines_->line_number();
  size_ = line_.text.size() + (line_.ended ? 1 : 0);
  text_bytes_ += size_;
  // Treat a line that holds only spaces or only tabs as blank. Spreadsheets save an empty row as a
  // line of tabs.
  const std::string_view text = WithoutReturn(line_.text);
  blank_ = first_line_ <= source_.skip_lines ||
           text.find_first_not_of(' ') == std::string_view::npos ||
           text.find_first_not_of('\t') == std::string_view::npos;
  if (!blank_ && std::exchange(may_be_header_, false)) FindTsvColumns(text);
  // This is noted here, because a resumed load does not parse the lines that it skips.
  if (source_.format == LoadFormat::kTsv && !is_binary_) is_binary_ = IsBinary(line_.text);
  return true;
}

bool NeedsTsvHeader(std::string_view line) { return TsvHeaderColumns(line).has_value(); }

void LoadInput::FindTsvColumns(std::string_view line) {
  if (source_.format != LoadFormat::kTsv || source_.hex || source_.no_header) return;
  // A scan prints this very line after `beach put key value`, so CheckTsvLine asks what it is.
  if (line == kAmbiguousTsvHeader) return;
  columns_ = TsvHeaderColumns(line);
  if (!columns_) return;
  blank_ = true;
  Note(
      "this line was read as a header, and only the columns key and value were loaded; use "
      "--no-header if it is a record");
}

Result<bool> LoadInput::NextRow() {
  row_.Clear();
  row_text_.clear();
  for (bool whole = false; !whole;) {
    ASSIGN_OR_RETURN(const auto line, lines_->Next());
    if (!line && row_text_.empty()) return false;
    if (!line || row_text_.size() > kRecordLineMax) {
      return Error(Code::kInvalidArgument,
                   Where() + "a quoted field begins here and has no closing quote");
    }
    if (row_text_.empty()) first_line_ = lines_->line_number();
    row_text_ += line->text;
    if (line->ended) row_text_ += '\n';
    blank_ = first_line_ <= source_.skip_lines;
    if (blank_) break;
    if (!columns_) {
      line_ = *line;
      RETURN_IF_ERROR(FindColumns());
      if (blank_) break;
    }
    whole = row_.AddLine(line->text);
    if (row_.has_stray_quote()) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{}text follows the closing quote (line {}) of a quoted field: put "
                               "the whole field in quotes, and double each quote in it",
                               Where(), lines_->line_number()));
    }
    blank_ = whole && row_.blank();
  }
  size_ = row_text_.size();
  text_bytes_ += size_;
  return true;
}

// Determines the separator and the key and value columns from the first line of a CSV file. Sets
// `blank_` if that line holds no record, for example because it is a header.
Status LoadInput::FindColumns() {
  std::string_view first = WithoutReturn(line_.text);
  // Some spreadsheets write a line such as "sep=;" above the table. Skip it.
  blank_ = !source_.no_header || first.empty() || first.starts_with("sep=");
  if (first.empty() || first.starts_with("sep=")) return OkStatus();
  // Otherwise all rows up to the first '\n' would be taken for one. A field may quote a '\r'.
  const std::string_view before_return = first.substr(0, first.find('\r'));
  if (before_return.size() < first.size() && std::ranges::count(before_return, '"') % 2 == 0) {
    return Error(Code::kInvalidArgument,
                 Where() +
                     "the file mixes lone carriage returns with other line endings: save it "
                     "with the line endings of Unix or Windows");
  }
  const std::string_view separators =
      source_.separator.empty() ? kCsvSeparators : std::string_view(source_.separator);
  const auto find = [&]() -> Result<CsvColumns> {
    if (source_.no_header && source_.key.empty()) return FirstTwoColumns(first, separators);
    if (source_.no_header) return ColumnsByNumber(first, source_.key, source_.value, separators);
    if (source_.key.empty()) return ColumnsByName(first, "key", "value", separators);
    return ColumnsByName(first, source_.key, source_.value, separators);
  };
  const auto found = find();
  has_export_header_ = first == kCsvHeader;
  if (!found.ok() && !IsUtf8Text(first)) return NotUtf8().WithContext(Where());
  if (!found.ok()) {
    return Error(found.error().code(), Where() + found.error().message() +
                                           "; --skip-lines N skips a title above the table");
  }
  columns_ = *found;
  row_ = CsvRecord(found->separator);
  return OkStatus();
}

Status LoadInput::AddTo(WriteBatch& batch) {
  RETURN_IF_ERROR(AddUnitTo(batch));
  if (!source_.into_server && batch.bytes().size() > DefaultValueBytesMax())
    NoteLargeStrings(batch);
  return source_.into_other_database && !source_.force ? CheckOneDatabase(batch) : OkStatus();
}

Status LoadInput::CheckOneDatabase(const WriteBatch& batch) const {
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (!service::IsClientKey(op.key) || service::DatabaseOf(op.key) == 0) continue;
    return Error(Code::kInvalidArgument,
                 fmt::format("the key '{}' belongs to database {}: remove --select, so that each "
                             "key goes to its database, or add --force to keep the database's "
                             "prefix as a part of the key",
                             EscapeBytes(service::ClientKey(op.key)), service::DatabaseOf(op.key)));
  }
  return OkStatus();
}

void LoadInput::NoteLargeStrings(const WriteBatch& batch) {
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kPutMarked) continue;
    const std::uint64_t bytes =
        (IsExpiring(op.kind) ? ValueBehindExpiry(op.value) : op.value).size();
    if (bytes <= std::max(DefaultValueBytesMax(), largest_bytes_)) continue;
    largest_bytes_ = bytes;
    largest_key_ = rdb_ ? service::ClientKey(op.key) : op.key;
  }
}

Status LoadInput::AddUnitTo(WriteBatch& batch) {
  if (rdb_) return batch.Append(rdb_piece_);
  if (batches_) {
    ASSIGN_OR_RETURN(const WriteBatch whole, WriteBatch::FromBytes(std::string(batches_->batch())));
    return batch.Append(whole);
  }
  if (blank_) return OkStatus();
  if (first_record_line_ == 0) first_record_line_ = first_line_;
  if (lines_->is_utf8_converted()) {
    RETURN_IF_ERROR(Doubt("the input is valid UTF-8, so --encoding would probably garble its text",
                          "remove --encoding, or add --force to convert the text anyway"));
  }
  return source_.format == LoadFormat::kCsv ? AddRowTo(batch) : AddLineTo(batch);
}

Status LoadInput::AddRowTo(WriteBatch& batch) {
  const std::vector<std::string>& fields = row_.fields();
  // Check whether the row has more fields than the expected number of columns. Extra fields are
  // allowed if they are empty, because spreadsheets may write empty fields at the end of a row.
  const auto past =
      fields.begin() + static_cast<std::ptrdiff_t>(std::min(columns_->count, fields.size()));
  const bool more =
      std::any_of(past, fields.end(), [](const auto& field) { return !field.empty(); });
  if (more || fields.size() <= std::max(columns_->key, columns_->value)) {
    return Error(Code::kInvalidArgument,
                 fmt::format("expected {} columns, as in the first line, found {} (a value that "
                             "contains a '{}' must be in quotes)",
                             columns_->count, fields.size(), columns_->separator));
  }
  const bool is_short = fields.size() < columns_->count;
  std::string_view row = row_text_;
  if (!row.ends_with('\n')) {
    const bool is_only_short_row = is_short && !notes_.contains(kShortRow);
    // A closing quote ends the last field as clearly as a newline does.
    if (is_only_short_row || !row.ends_with('"'))
      RETURN_IF_ERROR(CheckMissingNewline(is_only_short_row));
  }
  if (is_short) Note(kShortRow);
  if (row.ends_with('\n')) row.remove_suffix(1);
  if (!has_export_header_ && row.find('\n') != std::string_view::npos &&
      row.find(columns_->separator, row.rfind('\n')) != std::string_view::npos) {
    Note("a quoted field spans several lines, which were read as one row");
  }
  const std::string_view value =
      columns_->whole_row ? WithoutReturn(row) : std::string_view(fields[columns_->value]);
  TextRecord record;
  ASSIGN_OR_RETURN(record.key, CellText(fields[columns_->key]));
  ASSIGN_OR_RETURN(record.value, CellText(value));
  return AddRecordTo(batch, record);
}

Result<std::string> LoadInput::CellText(std::string_view cell) {
  if (cell.starts_with(' ') || cell.ends_with(' '))
    Note("spaces around a key or value were stored as part of it");
  if (const std::string_view meant = CsvMeaning(cell); meant.size() != cell.size()) {
    if (has_export_header_) cell = meant;
    Note(
        has_export_header_
            ? "a leading apostrophe was removed, because `beach export` adds one before = + - and @"
            : "a leading apostrophe was kept; it is removed only below the header key,value");
  }
  if (!IsUtf8(cell)) return NotUtf8();
  if (cell.find('\0') != std::string_view::npos) {
    RETURN_IF_ERROR(
        Doubt("a field has a zero byte, as text in UTF-16 does",
              "name the file's encoding with --encoding, or add --force to keep the byte"));
  }
  return std::string(cell);
}

Status LoadInput::CheckTsvLine(std::string_view line) {
  if (first_line_ == first_record_line_ && !source_.no_header && !columns_ &&
      line == kAmbiguousTsvHeader) {
    RETURN_IF_ERROR(Doubt("this line looks like a header, but may be a record",
                          "add --format csv or --skip-lines if it is a header, or --no-header if "
                          "it is a record"));
  }
  const std::string_view key = line.substr(0, line.find('\t'));
  if (first_line_ == first_record_line_ && IsQuotedField(key)) {
    RETURN_IF_ERROR(
        Doubt("the key is in quotes, which TSV stores as a part of it",
              "use --format csv, which reads tables with quotes, or add --force to keep them"));
  }
  if (first_line_ == first_record_line_ && line.ends_with('\t')) {
    Note(
        "the first line has no value and may be a title; it was stored as a record, which "
        "--skip-lines avoids");
  }
  if (IsWindowsPath(key) || IsWindowsPath(line.substr(key.size() + 1))) {
    RETURN_IF_ERROR(
        Doubt("a field looks like a path of Windows, but its backslash starts an escape",
              "use --format csv --no-header, which has no escapes, or add --force to read \\n, "
              "\\t and \\r as escapes"));
  }
  if (IsUtf8Text(line)) return OkStatus();
  if (is_binary_) {
    Note("the input is binary, so bytes that are not UTF-8 text were stored as they are");
    return OkStatus();
  }
  return Doubt("the line is not UTF-8 or has a zero byte",
               "if it is text, add --encoding with a name such as windows-1252; if it is binary "
               "data, as in an export of release 0.5.0 or older, add --force to store its bytes");
}

Status LoadInput::Doubt(std::string_view finding, std::string_view remedy) {
  if (!source_.force) return Error(Code::kInvalidArgument, fmt::format("{}: {}", finding, remedy));
  Note(finding);
  return OkStatus();
}

void LoadInput::Note(std::string_view text) {
  Occurrences& seen = notes_[text];
  if (seen.last_line == first_line_) return;
  if (seen.count++ == 0) seen.first_line = first_line_;
  seen.last_line = first_line_;
}

std::vector<std::string> LoadInput::Notes() const {
  std::vector<std::string> notes = rdb_ ? rdb_->Notes() : std::vector<std::string>();
  if (largest_bytes_ > 0) {
    notes.push_back(fmt::format(
        "note: the largest string, '{}', has {}, but beachd refuses to change, rename or expire a "
        "string above {} by default; to serve it, raise max-value-size and max-request-size",
        EscapeBytes(largest_key_), FormatBytes(largest_bytes_),
        FormatBytes(DefaultValueBytesMax())));
  }
  for (const auto& [text, seen] : notes_) {
    notes.push_back(fmt::format("note: {}:{}: {} ({})", name(), seen.first_line, text,
                                Counted(seen.count, "row")));
  }
  return notes;
}

Result<std::optional<std::string_view>> LoadInput::KeyToStore(std::string_view key) {
  keys_ascend_ = keys_ascend_ && key >= last_key_;
  if (keys_ascend_) last_key_ = key;
  if (key.empty()) {
    if (source_.skip_empty_keys) {
      Note("a row with an empty key was skipped");
      return std::optional<std::string_view>();
    }
    // An empty key usually means that a cell is missing, so it is an error. The exception is the
    // first record of a file that may have been exported from a server. Servers allow the empty
    // key, and the empty key sorts first in an export.
    const bool may_be_export = source_.into_server || source_.format == LoadFormat::kJsonl;
    if (!may_be_export || first_line_ != first_record_line_ || !source_.key.empty()) {
      return Error(
          Code::kInvalidArgument,
          fmt::format("the key (column '{}') is empty: --skip-empty-keys leaves such rows out",
                      source_.key.empty() ? "key" : EscapeBytes(source_.key)));
    }
    Note("the key is empty; only a server shows such a record under the empty key");
    key = kStoredEmptyKey;
  }
  return std::optional(key);
}

Status LoadInput::CheckUnitOfExpiry(const TextRecord& record) {
  if (!record.expires_at_ms && LooksFinerThanSeconds(record.expires_at.value_or(0))) {
    return Doubt("expires_at is in seconds, but this time looks like milliseconds or a finer unit",
                 "put milliseconds into the field expires_at_ms, or add --force to keep the key "
                 "for more than 30,000 years");
  }
  if (!record.expires_at && LooksLikeSeconds(record.expires_at_ms.value_or(0))) {
    return Doubt("expires_at_ms is in milliseconds, but this time looks like seconds",
                 "put seconds into the field expires_at, or add --force to let the key expire in "
                 "1970");
  }
  return OkStatus();
}

Status LoadInput::AddChunkTo(WriteBatch& batch, std::string_view line) {
  ASSIGN_OR_RETURN(const TextRecord record, ParseChunkLine(line));
  // A collection under the empty key can take several lines, and its key cannot be a missing cell.
  const bool is_empty_key = record.key.empty() && !source_.skip_empty_keys;
  ASSIGN_OR_RETURN(const auto key, KeyToStore(is_empty_key ? kStoredEmptyKey : record.key));
  if (!key) return OkStatus();
  RETURN_IF_ERROR(CheckUnitOfExpiry(record));
  constexpr std::uint64_t kMsMax = INT64_MAX;  // BEACH.IMPORT takes a signed number.
  const std::uint64_t ms =
      record.expires_at_ms.value_or(std::min(record.expires_at.value_or(0), kMsMax / 1000) * 1000);
  return batch.PutMarked(*key, record.value, std::min(ms, kMsMax));
}

Status LoadInput::AddRecordTo(WriteBatch& batch, const TextRecord& record) {
  ASSIGN_OR_RETURN(const auto stored_key, KeyToStore(record.key));
  if (!stored_key) return OkStatus();
  const std::string_view key = *stored_key;
  RETURN_IF_ERROR(CheckUnitOfExpiry(record));
  if (record.expires_at_ms) return batch.PutExpiringMs(key, record.value, *record.expires_at_ms);
  // An expiry time of 0 means that the value never expires.
  const std::uint64_t second = record.expires_at.value_or(0);
  if (second == 0) return batch.Put(key, record.value);
  return batch.PutExpiring(key, record.value, second);
}

Status LoadInput::CheckMissingNewline(bool looks_cut) {
  // Assume that a file smaller than one disk block is complete. A full disk or an interrupted copy
  // cuts a file off at a block boundary, so a truncated file has at least one whole block.
  constexpr std::uint64_t kBlockBytes = 4096;
  if (looks_cut || !is_file() || total_bytes() % kBlockBytes == 0 ||
      (keys_ascend_ && std::max(total_bytes(), text_bytes_) >= kBlockBytes)) {
    return Doubt("the last line has no newline, and may be cut short",
                 "load a complete copy, or add --force if the line is whole");
  }
  Note("the last line has no newline; if the file was truncated, its last value is incomplete");
  return OkStatus();
}

Status LoadInput::AddLineTo(WriteBatch& batch) {
  std::string_view line = WithoutReturn(line_.text);
  std::string selected;
  if (columns_) {
    ASSIGN_OR_RETURN(selected, KeyAndValueOf(line, *columns_));
    line = selected;
  }
  // Strip trailing tabs, because a spreadsheet may write empty columns after the value.
  while (source_.format == LoadFormat::kTsv && line.ends_with('\t') &&
         line.find('\t') + 1 < line.size()) {
    line.remove_suffix(1);
  }
  // JSON needs no such check, because a truncated JSON line fails to parse.
  if (!line_.ended && source_.format == LoadFormat::kTsv)
    RETURN_IF_ERROR(CheckMissingNewline(/*looks_cut=*/false));
  const auto record = source_.format == LoadFormat::kTsv ? ParseTsvLine(line)
                      : source_.key.empty()
                          ? ParseJsonLine(line)
                          : ParseJsonObject(line, {.key = source_.key, .value = source_.value});
  if (!record.ok()) {
    const auto has = [line](std::string_view name) {
      return line.find(name) != std::string_view::npos;
    };
    if (source_.format == LoadFormat::kJsonl && source_.key.empty() && has("\"type\"") &&
        has("\"elements\""))
      return AddChunkTo(batch, line);
    return AboutLine(record.error(), source_.format, line);
  }
  if (source_.hex) {
    ASSIGN_OR_RETURN(const std::string key, FromHex(record->key));
    ASSIGN_OR_RETURN(const std::string value, FromHex(record->value));
    return AddRecordTo(batch, {key, value, std::nullopt});
  }
  if (HasUnusedExpiry(line, source_)) {
    RETURN_IF_ERROR(Doubt("the expiry time is ignored, because --key and --value take two fields",
                          "name the fields key and value and omit both options, or add --force to "
                          "store the key without a TTL"));
  }
  if (record->value_is_null) Note("a value of null was stored as the text null");
  if (source_.format == LoadFormat::kTsv) RETURN_IF_ERROR(CheckTsvLine(line));
  return AddRecordTo(batch, *record);
}

std::uint32_t LoadInput::Extend(std::uint32_t checksum) const {
  if (rdb_) return crc32c::Extend(checksum, rdb_piece_.bytes());
  if (batches_) return crc32c::Extend(checksum, batches_->bytes());
  if (source_.format == LoadFormat::kCsv) return crc32c::Extend(checksum, row_text_);
  checksum = crc32c::Extend(checksum, line_.text);
  return line_.ended ? crc32c::Extend(checksum, "\n") : checksum;
}

std::uint32_t LoadInput::records() const {
  if (has_read_rdb_) return rdb_piece_.count();
  if (rdb_) return rdb_->piece().more ? 0 : 1;
  if (batches_) return BatchCount(batches_->batch());
  return blank_ ? 0 : 1;
}

std::string LoadInput::Where() const {
  if (lines_) return fmt::format("{}:{}: ", lines_->name(), first_line_);
  if (rdb_) return fmt::format("{}: at offset {}: ", file_->name(), rdb_->piece().offset);
  return fmt::format("{}: offset {}: ", file_->name(),
                     batches_->offset() - batches_->bytes().size());
}

}  // namespace beachdb::tools
