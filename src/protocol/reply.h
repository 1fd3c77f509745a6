// Appends a reply to a buffer, encoded for the protocol that the connection uses. Commands do not
// need to know that protocol. For example, Map writes a flat array in RESP2 and a real map
// otherwise.
//
// A value in the native protocol (docs/reference/protocol.md) is a one-byte Tag, followed by:
//
//   kNull          nothing
//   kInteger       a signed 8-byte integer
//   kBytes, kWord  a varint size and the bytes
//   kError         a one-byte Code, a varint size and the message
//   kArray, kMap   a varint count and that many values, or pairs of values for a map
//
// Reply is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::protocol {

enum class Dialect : std::uint8_t {
  kResp2,
  kResp3,
  kNative,    // native values, with a frame around each reply
  kUnframed,  // native values without frames, for callers inside the server
};
constexpr bool IsResp(Dialect dialect) { return dialect < Dialect::kNative; }

enum class Tag : std::uint8_t { kNull = 1, kInteger, kBytes, kWord, kError, kArray, kMap };

// Returns the error prefix that `message` starts with, such as "TRYAGAIN", or an empty string if it
// has no known prefix. Clients use the prefix to decide how to handle an error.
std::string_view ErrorWord(std::string_view message);

// An interface through which a Reply asks for permission before it grows its buffer, so that the
// server can limit the memory of replies.
class ReplyMemory {
 public:
  virtual ~ReplyMemory() = default;
  // Returns whether a reply of `reply_bytes` may allocate a buffer of `capacity` bytes.
  virtual bool Allows(std::size_t reply_bytes, std::size_t capacity) = 0;
};

class Reply {
 public:
  // Starts a reply at the end of `out`. A string that would make the reply larger than `bytes_max`
  // is omitted, and overflowed() then returns true.
  Reply(std::string& out, Dialect dialect, std::size_t bytes_max = UINT32_MAX)
      : Reply(out, out.size(), dialect, bytes_max, nullptr) {}
  // Continues a reply that starts at offset `begin` of `out`. Strings are omitted, and overflowed()
  // returns true, if the reply would exceed `bytes_max` or if `memory` refuses an allocation.
  Reply(std::string& out, std::size_t begin, Dialect dialect, std::size_t bytes_max,
        ReplyMemory* memory)
      : out_(out), dialect_(dialect), end_max_(begin + bytes_max), memory_(memory), frame_(begin) {}

  // Call Begin before and End after each complete reply. In the native protocol they write the
  // frame header. In the other dialects they write nothing.
  void Begin() {
    frame_ = out_.size();
    if (dialect_ == Dialect::kNative) BeginFrame();
  }
  void End(std::uint32_t id) {
    if (dialect_ == Dialect::kNative) EndFrame(id);
  }

  Reply& Ok() { return Word("OK"); }
  // Writes a simple string. It is not escaped, so it must never contain data from a client.
  Reply& Word(std::string_view word);
  Reply& Integer(std::int64_t number);
  Reply& Bytes(std::string_view bytes);
  // Writes text for people to read. In RESP3 it is a verbatim string, which redis-cli prints
  // unescaped.
  Reply& Text(std::string_view text);
  // Writes a floating-point number that the caller has formatted. Only RESP3 has a type for it.
  Reply& Double(std::string_view text);
  // Writes a boolean in RESP3, and 1 or a null otherwise, as Redis does for the values of Lua.
  Reply& Boolean(bool value);
  Reply& Null();
  Reply& NullArray();
  // Writes an error reply. If the message does not start with an error prefix such as "ERR" or
  // "TRYAGAIN" (see ErrorWord), a prefix is chosen from the error's code.
  Reply& Failure(const Error& error);
  // Writes an error reply with exactly this message, such as one that a script has chosen.
  Reply& Failure(Code code, std::string message);
  // Array, Set, Map and Push start a collection. The caller then writes `count` values, or `count`
  // pairs of values for a map.
  Reply& Array(std::size_t count) { return Head('*', Tag::kArray, count); }
  Reply& Set(std::size_t count) {
    return Head(dialect_ == Dialect::kResp3 ? '~' : '*', Tag::kArray, count);
  }
  Reply& Map(std::size_t count);
  // Starts an out-of-band message with `count` values, such as a pub/sub message.
  Reply& Push(std::size_t count);
  Reply& Raw(std::string_view written);

  Dialect dialect() const { return dialect_; }
  std::size_t mark() const { return out_.size(); }
  void Rewind(std::size_t mark) { out_.resize(mark); }
  // Moves everything that was written since position `late` to position `mark`. This is for data
  // that comes first in a reply but is known last, such as the cursor of SCAN.
  void MoveBefore(std::size_t mark, std::size_t late);
  // Turns the `count` values that were written since `mark` into an array.
  void EncloseSince(std::size_t mark, std::size_t count);
  // Returns the message of an error reply. REQUIRES: only that reply was written since `mark`.
  std::string_view ErrorSince(std::size_t mark) const;
  bool overflowed() const { return overflowed_ || out_.size() > end_max_; }

 private:
  // Reserve adds these bytes for the value's header and line ending. Otherwise appending the line
  // ending after a large string could double the buffer's capacity.
  static constexpr std::size_t kFraming = 64;

  bool native() const { return !IsResp(dialect_); }
  // Grows the buffer for a string of `bytes` bytes. Returns false if the reply would exceed its
  // size or memory limit.
  bool Reserve(std::size_t bytes) {
    const std::size_t end = out_.size() + bytes;
    return (!overflowed_ && end <= end_max_ && end + kFraming <= out_.capacity()) || Grow(bytes);
  }
  bool Grow(std::size_t bytes);
  void BeginFrame();
  void EndFrame(std::uint32_t id);
  Reply& Head(char sign, Tag tag, std::size_t count);
  Reply& NumberLine(char sign, std::int64_t number);

  std::string& out_;
  const Dialect dialect_;
  const std::size_t end_max_;
  ReplyMemory* const memory_;
  std::size_t frame_;
  bool overflowed_ = false;
};

}  // namespace beachdb::protocol
