// Order-preserving encoding of composite keys. An encoded key sorts by its first part, then by its
// second part, and so on.
//
//   if (auto put = db.Put(EncodeKey("user", 17, "inbox"), "shells"); !put.ok()) return put;
//   auto it = db.NewIterator({.prefix = EncodeKey("user", 17)});  // all keys of this user
//   for (it.SeekToFirst(); it.Valid(); it.Next()) {
//     const auto parts = DecodeKey<std::string, std::uint64_t, std::string>(it.key());
//     if (!parts.ok()) return parts.error();
//     const auto& [kind, id, box] = *parts;
//     std::printf("%s %s\n", kind.c_str(), box.c_str());
//   }
//
// Each part is a signed or unsigned integer, or a string of arbitrary bytes. Integers sort by value
// regardless of their type, and sort before strings. Strings sort by unsigned byte, so "ab" comes
// before "abc". Equal parts produce equal keys, and EncodeKey(a) + EncodeKey(b) equals EncodeKey(a,
// b). All keys that start with the parts of `key` are in the range [key, key + '\xff').
//
// The encoding is stable across releases. It is specified in docs/internals/formats/key.md.
//
// The encoded key must be between kMinKeySize and kMaxKeySize bytes long to be stored. An integer
// takes 1 to 9 bytes. A string takes its own length plus 3 bytes, plus one for each zero byte in
// it.
//
// Errors: decoding returns kInvalidArgument if the key does not match the requested types. The
// message names the part, its offset, what was expected and what was found.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "beachdb/result.h"

namespace beachdb {

// Matches the integer types that can be parts of a key. bool is not allowed. Neither is char,
// because a caller who passes a char may have meant a one-character string.
template <typename T>
concept KeyNumber = std::integral<T> && !std::same_as<T, bool> && !std::same_as<T, char>;

// Builds a key one part at a time. Use it instead of EncodeKey when the number of parts is known
// only at run time.
class KeyWriter {
 public:
  // Appends an integer part.
  void Write(KeyNumber auto number) {
    const bool negative = std::cmp_less(number, 0);
    const auto bits = static_cast<std::uint64_t>(number);
    int size = 0;
    for (std::uint64_t left = negative ? 0 - bits : bits; left != 0; left >>= 8) ++size;
    key_.push_back(static_cast<char>(kZero + (negative ? -size : size)));
    // For a negative number, store its absolute value with all bits inverted, which equals `bits -
    // 1`. The inversion makes -5 sort before -3.
    const std::uint64_t stored = negative ? bits - 1 : bits;
    while (size-- > 0) key_.push_back(static_cast<char>(stored >> (8 * size)));
  }

  // Appends a string part.
  void Write(std::string_view bytes) {
    key_.push_back(kString);
    for (const char byte : bytes) {
      key_.push_back(byte);
      if (byte == '\0') key_.push_back('\xff');
    }
    key_.append(2, '\0');
  }

  // Returns the key built so far.
  const std::string& key() const { return key_; }

 private:
  friend class KeyReader;
  // Each encoded part starts with a tag byte that gives its type. The tag is kZero + n for a
  // positive integer of n bytes, kZero - n for a negative one, and kString for a string.
  static constexpr int kZero = 0x18;
  static constexpr char kString = '\x30';

  std::string key_;
};

// Decodes a key one part at a time. The key's bytes must outlive the reader. A Read that fails does
// not advance the reader.
class KeyReader {
 public:
  explicit KeyReader(std::string_view key) : key_(key) {}

  // Reads the next part into `number`. Fails if the part is not an integer or does not fit in the
  // type.
  template <KeyNumber Number>
  Status Read(Number& number) {
    if (!IsNumber()) return Wrong("a number", Found());
    // The number of bytes after the tag byte, negated if the encoded integer is negative.
    const int size = Byte(at_) - KeyWriter::kZero;
    const std::size_t end = at_ + 1 + static_cast<std::size_t>(size < 0 ? -size : size);
    if (end > key_.size()) return Wrong("a number", "one that is cut short");
    std::uint64_t magnitude = 0;
    for (std::size_t i = at_ + 1; i < end; ++i) {
      magnitude = magnitude << 8 | static_cast<std::uint64_t>(size < 0 ? 0xff - Byte(i) : Byte(i));
    }
    if (size != 0 && magnitude >> (8 * (end - at_ - 2)) == 0) {
      return Wrong("a number in its shortest form", "a longer one");
    }
    constexpr auto kMax = static_cast<std::uint64_t>(std::numeric_limits<Number>::max());
    const std::uint64_t most = size >= 0 ? kMax : std::signed_integral<Number> ? kMax + 1 : 0;
    if (magnitude > most) {
      return Wrong("a number of " + std::to_string(8 * sizeof(Number)) + " bits, " +
                       (std::signed_integral<Number> ? "signed" : "not negative"),
                   (size < 0 ? "-" : "") + std::to_string(magnitude));
    }
    number = static_cast<Number>(size < 0 ? 0 - magnitude : magnitude);
    return Taken(end);
  }

  // Reads the next part into `bytes`. Fails if the part is not a string.
  Status Read(std::string& bytes) {
    if (!IsString()) return Wrong("a string", Found());
    std::string read;
    for (std::size_t i = at_ + 1; i < key_.size(); ++i) {
      if (key_[i] == '\0') {
        if (++i == key_.size()) break;
        if (key_[i] == '\0') {
          bytes = std::move(read);
          return Taken(i + 1);
        }
        if (key_[i] != '\xff') return Wrong("a string", "a zero byte that means nothing in it");
        read.push_back('\0');
      } else {
        read.push_back(key_[i]);
      }
    }
    return Wrong("a string", "one that is cut short");
  }

  // Returns true if all parts have been read.
  bool AtEnd() const { return at_ == key_.size(); }

  // IsNumber and IsString return true if the next part is an integer or a string, respectively.
  // Both return false at the end of the key.
  bool IsNumber() const {
    return !AtEnd() && Byte(at_) >= KeyWriter::kZero - 8 && Byte(at_) <= KeyWriter::kZero + 8;
  }
  bool IsString() const { return !AtEnd() && key_[at_] == KeyWriter::kString; }

  // Returns ok if all parts have been read, and kInvalidArgument otherwise.
  Status End() const { return AtEnd() ? OkStatus() : Wrong("the end of the key", Found()); }

 private:
  int Byte(std::size_t i) const { return static_cast<unsigned char>(key_[i]); }
  Status Taken(std::size_t end) {
    at_ = end;
    ++part_;
    return OkStatus();
  }
  std::string Found() const {
    return AtEnd()      ? "the end of the key"
           : IsNumber() ? "a number"
           : IsString() ? "a string"
                        : "a byte that begins no part";
  }
  Status Wrong(const std::string& expected, const std::string& found) const {
    return Error(Code::kInvalidArgument, "part " + std::to_string(part_) + " of the key, at byte " +
                                             std::to_string(at_) + ": expected " + expected +
                                             ", found " + found);
  }

  std::string_view key_;
  std::size_t at_ = 0;
  int part_ = 1;
};

// Returns the key that consists of `parts`. Each part is an integer or a string.
template <typename... Parts>
inline std::string EncodeKey(const Parts&... parts) {
  KeyWriter writer;
  (writer.Write(parts), ...);
  return writer.key();
}

// Decodes `key`, and returns its parts as a tuple. `Parts` must list one type for every part of the
// key, either std::string or an integer type.
template <typename... Parts>
inline Result<std::tuple<Parts...>> DecodeKey(std::string_view key) {
  KeyReader reader(key);
  std::tuple<Parts...> parts;
  Status read;
  const auto take = [&](auto& part) { return (read = reader.Read(part)).ok(); };
  const bool all = std::apply([&](auto&... part) { return (take(part) && ...); }, parts);
  if (all) read = reader.End();
  if (!read.ok()) return read.error();
  return parts;
}

}  // namespace beachdb
