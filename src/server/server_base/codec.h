// Encodes the structs of log entries and peer messages. A struct lists its fields once, in a static
// function, and that list serves both directions:
//
//   struct Point {
//     std::uint64_t x, y;
//     static void Fields(auto& self, auto& visit) { visit(self.x, self.y); }
//   };
//
//   type                   encoding
//   integer, bool, enum    a varint
//   string, string_view    a varint size, then the bytes
//   vector                 a varint count, then the elements
//   optional               a varint 0, or a varint 1 and then the value
//   struct                 its fields in order
//
// A decoded string_view points into the input. The decoder does not check the range of an enum.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/coding.h"

namespace beachdb::cluster {

class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}

  void operator()(const auto&... fields) { (Put(fields), ...); }

 private:
  template <typename T>
  void Put(const T& value) {
    if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      PutVarint64(out_, static_cast<std::uint64_t>(value));
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      PutLengthPrefixed(out_, value);
    } else {
      T::Fields(value, *this);
    }
  }
  template <typename T>
  void Put(const std::vector<T>& values) {
    Put(values.size());
    for (const T& value : values) Put(value);
  }
  template <typename T>
  void Put(const std::optional<T>& value) {
    Put(value.has_value());
    if (value) Put(*value);
  }

  std::string& out_;
};

class Decoder {
 public:
  explicit Decoder(std::string_view in) : in_(in) {}

  void operator()(auto&... fields) { ok_ = ok_ && (Get(fields) && ...); }

  // Takes the next field if it equals `expected`, and returns whether it did.
  template <typename T>
  bool TakeIf(T expected) {
    Decoder ahead = *this;
    T found{};
    ahead(found);
    if (!ahead.ok() || found != expected) return false;
    *this = ahead;
    return true;
  }

  // Returns whether all fields so far were valid.
  bool ok() const { return ok_; }
  std::string_view rest() const { return in_; }

 private:
  template <typename T>
  bool Get(T& value) {
    if constexpr (std::is_enum_v<T>) {
      std::underlying_type_t<T> number{};
      const bool got = Get(number);
      value = static_cast<T>(number);
      return got;
    } else if constexpr (std::is_integral_v<T>) {
      static_assert(std::is_unsigned_v<T>);
      std::uint64_t number = 0;
      const bool got = GetVarint64(in_, number);
      value = static_cast<T>(number);
      return got && number <= static_cast<std::uint64_t>(std::numeric_limits<T>::max());
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      std::string_view bytes;
      const bool got = GetLengthPrefixed(in_, bytes);
      value = bytes;
      return got;
    } else {
      T::Fields(value, *this);
      return ok_;
    }
  }
  // The vector grows with the elements that are really present, so a false count allocates nothing.
  template <typename T>
  bool Get(std::vector<T>& values) {
    std::uint64_t count = 0;
    bool got = Get(count);
    while (got && values.size() < count) got = Get(values.emplace_back());
    return got;
  }
  template <typename T>
  bool Get(std::optional<T>& value) {
    bool present = false;
    // clang 14 rejects emplace() for a nested struct with default member initialisers.
    return Get(present) && (!present || Get(value.emplace(T())));
  }

  std::string_view in_;
  bool ok_ = true;
};

std::string Encode(const auto&... fields) {
  std::string out;
  Encoder{out}(fields...);
  return out;
}

// Returns nullopt unless `in` is exactly one valid T.
template <typename T>
std::optional<T> Decode(std::string_view in) {
  std::optional<T> value(std::in_place);
  Decoder decoder(in);
  decoder(*value);
  if (!decoder.ok() || !decoder.rest().empty()) value.reset();
  return value;
}

}  // namespace beachdb::cluster
