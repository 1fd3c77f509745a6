// Reads the commands of an append-only file, and holds only one of them in memory. A command is an
// array of RESP. A line that starts with '#' between two commands is an annotation, such as a time.
//
// This class is not thread-safe. It returns the errors of its source, and kInvalidArgument with the
// offset for damaged input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "protocol/request.h"
#include "protocol/resp_parser.h"
#include "rdb/read_options.h"

namespace beachdb::predecessor {

class AofReader {
 public:
  // `source` starts at `offset` of the file. `bytes_max` limits the size of a command.
  AofReader(rdb::ByteSource source, std::uint64_t offset, std::size_t bytes_max)
      : source_(std::move(source)), bytes_max_(bytes_max), offset_(offset), complete_(offset) {}

  // Returns the next command other than MULTI and EXEC, which is valid until the next call. Returns
  // no words at the end of the input, even if that is within a command.
  Result<protocol::Arguments> Next();
  // Returns the offset at which that command starts.
  std::uint64_t offset() const { return offset_; }
  // Returns the offset up to which all commands and transactions are known to be complete.
  std::uint64_t complete() const { return complete_; }
  // Returns the bytes of an incomplete last command. REQUIRES: Next has returned no words.
  std::string_view incomplete() const { return std::string_view(buffer_).substr(item_begin_); }
  // Returns whether the error of Next means that no valid command starts at offset().
  bool has_met_damage() const { return has_met_damage_; }

 private:
  // Returns the size of the command or annotation at the start of `in`, or 0 if it is incomplete.
  Result<std::size_t> ParseItem(std::string_view in);
  // Moves to the next command or annotation, and returns false at the end.
  Result<bool> NextItem();
  Error Damage(std::string_view what);

  const rdb::ByteSource source_;
  const std::size_t bytes_max_;
  std::string buffer_;
  std::size_t item_begin_ = 0;  // the position of `offset_` in the buffer
  std::size_t item_size_ = 0;
  protocol::RespParser parser_;
  protocol::Request request_;
  std::uint64_t offset_;
  std::uint64_t complete_;
  bool in_transaction_ = false;
  bool has_met_damage_ = false;
};

}  // namespace beachdb::predecessor
