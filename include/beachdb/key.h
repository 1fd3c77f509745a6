// Keys of several parts, which sort as their parts do: by the first, then by the second, and so on.
//
//   if (auto put = db.Put(EncodeKey("user", 17, "inbox"), "shells"); !put.ok()) return put;
//   auto it = db.NewIterator({.prefix = EncodeKey("user", 17)});  // every key that begins so
//   for (it.SeekToFirst(); it.Valid(); it.Next()) {
//     const auto parts = DecodeKey<std::string, std::uint64_t, std::string>(it.key());
//     if (!parts.ok()) return parts.error();
//     const auto& [kind, id, box] = *parts;
//     std::printf("%s %s\n", kind.c_str(), box.c_str());
//   }
//
// A part is a whole number, signed or not, or a string of any bytes. Numbers sort by their value,
// whatever types they have, and before strings; strings by unsigned byte, "ab" before "abc". Equal
// parts make equal keys, and EncodeKey(a) + EncodeKey(b) is EncodeKey(a, b). Every key that begins
// with the parts of `key` lies from `key` up to, and not at, key + '\xff'.
//
// The bytes are a format that stays as it is: docs/reference/formats/key.md.
//
// Limits: Put takes keys of kMinKeySize to kMaxKeySize bytes. A number has 1 to 9, a string 3 more
// than its own, and one for each zero byte in it.
// Errors: kInvalidArgument names the part, its offset, what was expected and what was found.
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

// Neither a truth value nor a letter, which somebody may have meant as a string.
template <typename T>
concept KeyNumber = std::integral<T> && !std::same_as<T, bool> && !std::same_as<T, char>;

// Puts a key together part by part, where their number is known at run time only.
class KeyWriter {
 public:
  void Write(KeyNumber auto number) {
    const bool negative = std::cmp_less(number, 0);
    const auto bits = static_cast<std::uint64_t>(number);
    int size = 0;
    for (std::uint64_t left = negative ? 0 - bits : bits; left != 0; left >>= 8) ++size;
    key_.push_back(static_cast<char>(kZero + (negative ? -size : size)));
    // Of a negative number one less than its bits, so that the magnitude is stored inverted.
    const std::uint64_t stored = negative ? bits - 1 : bits;
    while (size-- > 0) key_.push_back(static_cast<char>(stored >> (8 * size)));
  }
  void Write(std::string_view bytes) {
    key_.push_back(kString);
    for (const char byte : bytes) {
      key_.push_back(byte);
      if (byte == '\0') key_.push_back('\xff');
    }
    key_.append(2, '\0');
  }
  const std::string& key() const { return key_; }

 private:
  friend class KeyReader;
  // What a part begins with.
  static constexpr int kZero = 0x18;  // 0x18 + n: a number of n bytes; 0x18 - n: a negative one
  static constexpr char kString = '\x30';

  std::string key_;
};

// Takes a key apart, part by part. The key must outlive it; after an error nothing is taken.
class KeyReader {
 public:
  explicit KeyReader(std::string_view key) : key_(key) {}

  template <KeyNumber Number>
  Status Read(Number& number) {
    if (!IsNumber()) return Wrong("a number", Found());
    const int size = Byte(at_) - KeyWriter::kZero;  // below 0: the number is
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

  bool AtEnd() const { return at_ == key_.size(); }
  // Which kind of part is next, if any.
  bool IsNumber() const {
    return !AtEnd() && Byte(at_) >= KeyWriter::kZero - 8 && Byte(at_) <= KeyWriter::kZero + 8;
  }
  bool IsString() const { return !AtEnd() && key_[at_] == KeyWriter::kString; }

  // Ok at the end of the key.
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

template <typename... Parts>
inline std::string EncodeKey(const Parts&... parts) {
  KeyWriter writer;
  (writer.Write(parts), ...);
  return writer.key();
}

// Parts: std::string and types of numbers, as many as the key has.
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
