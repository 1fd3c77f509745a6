// A DumpLine is one line of output of the dump tools, for any file type. It has a label and a list
// of named values. The tools print it as text or as JSON, and tests inspect it directly:
//
//   out(DumpLine("record").Number("offset", 4096).Bytes("key", key));
//
//   text   record   offset 4096  key "conch"
//   JSON   {"line":"record","offset":4096,"key":"conch"}       (tools/dump/dump_json.h)
//
// Names are lower case with underscores. The text format prints the underscores as spaces.
//
// This class is not thread-safe. Names and byte strings are stored as views and must outlive the
// line. A sink must finish using the line before it returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

class DumpLine {
 public:
  enum class Kind : std::uint8_t {
    kInteger,
    kText,   // a short string that BeachDB generated, such as a name or checksum
    kWords,  // a sentence; the text format prints it without Value::name in front
    kBytes,  // user data, of any content and length
  };
  struct Value {
    std::string_view name;
    Kind kind = Kind::kInteger;
    std::uint64_t number = 0;  // the value if `kind` is kInteger
    std::string text;          // the value if `kind` is kText or kWords
    std::string_view bytes;    // the value if `kind` is kBytes
  };

  explicit DumpLine(std::string_view label) : label_(label) {}
  // Returns a line that describes one part of the item on the preceding line, such as one operation
  // of a WAL record. The text format indents the returned line.
  static DumpLine PartOf(std::string_view label);
  // Returns a hex dump line that shows `bytes`, their file offset and their meaning. It looks like
  // the examples in docs/internals/formats:
  //   text   00001000: 70 6e 2e e2                                      | checksum e22e6e70
  //   JSON   {"line":"hex","offset":4096,"hex":"706e2ee2","meaning":"checksum e22e6e70"}
  static DumpLine Hex(std::uint64_t offset, std::string_view bytes, std::string_view meaning);
  // Returns a hex dump line for a run of `times` zero bytes, shown as one byte and a count.
  static DumpLine HexZeros(std::uint64_t offset, std::uint64_t times, std::string_view meaning);

  DumpLine& Number(std::string_view name, std::uint64_t number);
  DumpLine& Text(std::string_view name, std::string_view text);
  // Adds a checksum, formatted as eight hex digits.
  DumpLine& Checksum(std::string_view name, std::uint32_t checksum);
  DumpLine& Words(std::string_view name, std::string_view words);
  DumpLine& Bytes(std::string_view name, std::string_view bytes);

  std::string_view label() const { return label_; }
  const std::vector<Value>& values() const { return values_; }

  // Returns the line as text, without a newline. A key or value longer than `bytes_limit` is
  // truncated and followed by its full size.
  std::string ToText(std::size_t bytes_limit) const;

 private:
  std::string HexText() const;

  std::string_view label_;
  std::size_t indent_ = 0;
  std::vector<Value> values_;
};

using DumpSink = std::function<void(const DumpLine& line)>;

// Sends the output lines of one file's dump to a callback (DumpSink), and counts the lines that
// report corruption.
class DumpReport {
 public:
  // `sink` must outlive this object. `path` is the path of the dumped file.
  DumpReport(const DumpSink& sink, std::string_view path) : sink_(sink), path_(path) {}

  void Tell(const DumpLine& line) const { sink_(line); }
  // Emits the "file" line, which has the full path and the file size in bytes.
  void TellFile(std::uint64_t bytes) const;
  // Emits a "problem" line, which reports corruption. `where` names the corrupt item (such as
  // "record 3"), and `offset` is the item's file offset. `message` says what was expected and what
  // was found. If `message` starts with the file's path or with `offset`, that prefix is removed,
  // so that the output does not repeat it.
  void Problem(std::string_view where, std::uint64_t offset, std::string_view message);

  std::uint64_t problems() const { return problems_; }
  const DumpSink& sink() const { return sink_; }

 private:
  const DumpSink& sink_;
  std::string path_;
  std::uint64_t problems_ = 0;
};

}  // namespace beachdb
