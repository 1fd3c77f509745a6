// Parses requests in RESP, the protocol of Redis. A request has one of two forms:
//
//   *2\r\n$3\r\nGET\r\n$5\r\nconch\r\n     the number of arguments, then each with its length
//   GET "conch"\r\n                        an inline request, with the quoting of redis-cli
//
// The parser keeps its position between calls, so a request that arrives in many pieces is not
// parsed repeatedly. A line is limited to 64 KiB, and a request to kArgumentsMax arguments.
//
// Errors have the code kInvalidArgument, and use the same text as Redis if Redis has an equivalent
// error. After an error the start of the next request is unknown, so the caller must close the
// connection. The parser is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::protocol {

class RespParser {
 public:
  // Parses the request at the start of `in`, and returns its size in bytes. The arguments in
  // `request` stay valid until the next call, or until `in` changes. Returns 0 if the request is
  // incomplete; the next call must then pass the same bytes followed by more.
  Result<std::size_t> Parse(std::string_view in, std::size_t bytes_max, Request& request);
  // After Parse has returned 0, returns a size that the incomplete request is known to reach.
  std::size_t known_size() const { return known_size_; }
  std::size_t memory_usage() const {
    return pieces_.capacity() * sizeof(Piece) + words_.capacity();
  }

 private:
  struct Piece {
    std::size_t offset;
    std::size_t size;
  };

  // Returns the line that starts at at_, without its line ending, and sets `next` to the offset
  // after it. Returns nullopt if the line is incomplete.
  std::optional<std::string_view> Line(std::string_view in, std::size_t& next) const;
  // Works like Parse for any request, and continues from at_.
  [[gnu::noinline]] Result<std::size_t> ParseInSteps(std::string_view in, std::size_t bytes_max,
                                                     Request& request);
  Result<std::size_t> ParseInline(std::string_view line, Request& request);
  std::size_t Finish(std::string_view bytes, Request& request);

  std::size_t at_ = 0;        // the offset up to which the request has been parsed
  std::int64_t missing_ = 0;  // the number of arguments that remain to be parsed
  std::size_t known_size_ = 0;
  std::vector<Piece> pieces_;
  std::string words_;  // the unquoted words of an inline request
};

// Splits a line into words, with the quotes and escapes of an inline request. Returns nullopt if a
// quote is not closed, or if a word continues after its closing quote.
std::optional<std::vector<std::string>> SplitQuotedWords(std::string_view line);

}  // namespace beachdb::protocol
