// Writes a reply at the end of a buffer, in the dialect of its connection. A command says what it
// means, once: a map is a flat array in RESP2, a map in the others.
//
// A native value (docs/reference/protocol.md) is a Tag, and then:
//
//   kNull                          nothing
//   kInteger                       8 bytes, signed
//   kBytes, kWord                  varint size, bytes
//   kError                         1 byte Code, varint size, message
//   kArray, kMap                   varint count, so many values (pairs of them)
//
// Thread safety: none.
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

// Clients act on the first word of an error: "TRYAGAIN ...". The word that `message` begins with;
// empty if it is none of ours.
std::string_view ErrorWord(std::string_view message);

// Pays for the growth of a reply's buffer.
class ReplyMemory {
 public:
  virtual ~ReplyMemory() = default;
  // Returns whether a reply of `reply_bytes` may allocate a buffer of `capacity` bytes.
  virtual bool Allows(std::size_t reply_bytes, std::size_t capacity) = 0;
};

class Reply {
 public:
  // Strings that would make it larger than `bytes_max` are left out, and overflowed() says so.
  Reply(std::string& out, Dialect dialect, std::size_t bytes_max = UINT32_MAX)
      : Reply(out, out.size(), dialect, bytes_max, nullptr) {}
  // Continues the reply that starts at `begin`. It also overflows if `memory` refuses to pay.
  Reply(std::string& out, std::size_t begin, Dialect dialect, std::size_t bytes_max,
        ReplyMemory* memory)
      : out_(out), dialect_(dialect), end_max_(begin + bytes_max), memory_(memory), frame_(begin) {}

  // Around a whole reply: a native one gets its frame.
  void Begin();
  void End(std::uint32_t id);

  Reply& Ok() { return Word("OK"); }
  Reply& Word(std::string_view word);  // one of ours
  Reply& Integer(std::int64_t number);
  Reply& Bytes(std::string_view bytes);
  Reply& Text(std::string_view text);  // for people: redis-cli shows its lines
  Reply& Null();
  Reply& NullArray();
  // One without an ErrorWord gets that of its code.
  Reply& Failure(const Error& error);
  // So many values follow; of a map, pairs.
  Reply& Array(std::size_t count) { return Head('*', Tag::kArray, count); }
  Reply& Map(std::size_t count);
  Reply& Push(std::size_t count);  // what no request has asked for
  Reply& Raw(std::string_view written);

  std::size_t mark() const { return out_.size(); }
  void Rewind(std::size_t mark) { out_.resize(mark); }
  // For what is known last and stands first: puts what was written since `late` before `mark`.
  void MoveBefore(std::size_t mark, std::size_t late);
  // Makes an array of the values since `mark`.
  void EncloseSince(std::size_t mark, std::size_t count);
  bool overflowed() const { return overflowed_ || out_.size() > end_max_; }

 private:
  bool native() const { return !IsResp(dialect_); }
  // Makes room for a string of `bytes`. Returns false if the reply overflows.
  bool Reserve(std::size_t bytes);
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
