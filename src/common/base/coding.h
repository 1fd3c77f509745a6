// Encodes and decodes integers. All fixed-size integers on disk are little-endian. Varints use
// LEB128, with at most 5 bytes for 32 bits and 10 bytes for 64 bits. Only the shortest form of a
// varint is valid, so each value has exactly one encoding.
//
// Each Get function decodes a value from the start of `in` and advances `in` past it. If the input
// is truncated or malformed, the function returns false and leaves `in` unchanged.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace beachdb {

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "big-endian hosts need byte swaps here");

template <typename T>
inline T LoadFixed(const char* p) {
  T v;
  std::memcpy(&v, p, sizeof v);
  return v;
}
inline std::uint16_t LoadFixed16(const char* p) { return LoadFixed<std::uint16_t>(p); }
inline std::uint32_t LoadFixed32(const char* p) { return LoadFixed<std::uint32_t>(p); }
inline std::uint64_t LoadFixed64(const char* p) { return LoadFixed<std::uint64_t>(p); }
inline void StoreFixed16(char* p, std::uint16_t v) { std::memcpy(p, &v, sizeof v); }
inline void StoreFixed32(char* p, std::uint32_t v) { std::memcpy(p, &v, sizeof v); }
inline void StoreFixed64(char* p, std::uint64_t v) { std::memcpy(p, &v, sizeof v); }

template <typename T>
inline void PutFixed(std::string& out, T v) {
  out.append(reinterpret_cast<const char*>(&v), sizeof v);
}
inline void PutFixed16(std::string& out, std::uint16_t v) { PutFixed(out, v); }
inline void PutFixed32(std::string& out, std::uint32_t v) { PutFixed(out, v); }
inline void PutFixed64(std::string& out, std::uint64_t v) { PutFixed(out, v); }

// These functions write a varint at `p` and return a pointer just past it. `p` must have space for
// 5 bytes (StoreVarint32) or 10 bytes (StoreVarint64).
inline char* StoreVarint64(char* p, std::uint64_t v) {
  while (v >= 0x80) {
    *p++ = static_cast<char>(v | 0x80);
    v >>= 7;
  }
  *p++ = static_cast<char>(v);
  return p;
}
inline char* StoreVarint32(char* p, std::uint32_t v) { return StoreVarint64(p, v); }
inline int VarintLength(std::uint64_t v) { return v < 0x80 ? 1 : (std::bit_width(v) + 6) / 7; }

void PutVarint32(std::string& out, std::uint32_t v);
void PutVarint64(std::string& out, std::uint64_t v);
// Works like PutVarint64 for each number, but grows the string only once.
template <typename... Numbers>
void PutVarints(std::string& out, Numbers... numbers) {
  char bytes[10 * sizeof...(numbers)];
  char* end = bytes;
  ((end = StoreVarint64(end, static_cast<std::uint64_t>(numbers))), ...);
  out.append(bytes, static_cast<std::size_t>(end - bytes));
}
// Appends the length of `bytes` as a 32-bit varint, followed by the bytes.
void PutLengthPrefixed(std::string& out, std::string_view bytes);

template <typename T>
inline bool GetFixed(std::string_view& in, T& v) {
  if (in.size() < sizeof v) return false;
  v = LoadFixed<T>(in.data());
  in.remove_prefix(sizeof v);
  return true;
}
inline bool GetFixed16(std::string_view& in, std::uint16_t& v) { return GetFixed(in, v); }
inline bool GetFixed32(std::string_view& in, std::uint32_t& v) { return GetFixed(in, v); }
inline bool GetFixed64(std::string_view& in, std::uint64_t& v) { return GetFixed(in, v); }

// These two functions decode a varint of any length. GetVarint handles the usual one byte inline.
bool GetAnyVarint(std::string_view& in, std::uint32_t& v);
bool GetAnyVarint(std::string_view& in, std::uint64_t& v);
template <typename T>
inline bool GetVarint(std::string_view& in, T& v) {
  if (in.empty() || static_cast<unsigned char>(in.front()) >= 0x80) return GetAnyVarint(in, v);
  v = static_cast<unsigned char>(in.front());
  in.remove_prefix(1);
  return true;
}
inline bool GetVarint32(std::string_view& in, std::uint32_t& v) { return GetVarint(in, v); }
inline bool GetVarint64(std::string_view& in, std::uint64_t& v) { return GetVarint(in, v); }
bool GetLengthPrefixed(std::string_view& in, std::string_view& bytes);

// KeyPrefix32 and KeyPrefix64 return the first 4 or 8 bytes of `key` as a big-endian integer.
// Comparing two such integers gives the same order as comparing the bytes. A shorter key is padded
// with zeros. If the integers of two keys are equal, the keys may still differ, so the caller must
// compare the full keys.
inline std::uint32_t KeyPrefix32(std::string_view key) {
  if (key.size() >= 4) [[likely]]
    return __builtin_bswap32(LoadFixed32(key.data()));
  std::uint32_t v = 0;
  for (const char c : key) v = v << 8 | static_cast<unsigned char>(c);
  return key.empty() ? 0 : v << (8 * (4 - key.size()));
}
inline std::uint64_t KeyPrefix64(std::string_view key) {
  if (key.size() >= 8) [[likely]]
    return __builtin_bswap64(LoadFixed64(key.data()));
  std::uint64_t v = 0;
  for (const char c : key) v = v << 8 | static_cast<unsigned char>(c);
  return key.empty() ? 0 : v << (8 * (8 - key.size()));
}

}  // namespace beachdb
