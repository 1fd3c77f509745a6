#include "base/coding.h"

namespace beachdb {

namespace {

// Decodes a varint, which stores 7 bits per byte with the lowest bits first. Returns false if the
// value does not fit in T. Also returns false if a varint of several bytes ends in a zero byte,
// because that is not the shortest encoding of the number.
template <typename T>
bool DecodeVarint(std::string_view& in, T& v) {
  constexpr int kBits = 8 * sizeof(T);
  constexpr std::size_t kMaxBytes = (kBits + 6) / 7;
  T value = 0;
  for (std::size_t i = 0; i < in.size() && i < kMaxBytes; ++i) {
    const auto byte = static_cast<unsigned char>(in[i]);
    const int shift = static_cast<int>(7 * i);
    const T bits = byte & 0x7f;
    if (shift + 7 > kBits && (bits >> (kBits - shift)) != 0) return false;
    value |= bits << shift;
    if (byte < 0x80) {
      if (byte == 0 && i > 0) return false;
      v = value;
      in.remove_prefix(i + 1);
      return true;
    }
  }
  return false;
}

}  // namespace

void PutVarint32(std::string& out, std::uint32_t v) { PutVarint64(out, v); }

void PutVarint64(std::string& out, std::uint64_t v) {
  if (v < 0x80) return out.push_back(static_cast<char>(v));
  char bytes[10];
  out.append(bytes, static_cast<std::size_t>(StoreVarint64(bytes, v) - bytes));
}

void PutLengthPrefixed(std::string& out, std::string_view bytes) {
  PutVarint32(out, static_cast<std::uint32_t>(bytes.size()));
  out.append(bytes);
}

bool GetAnyVarint(std::string_view& in, std::uint32_t& v) { return DecodeVarint(in, v); }
bool GetAnyVarint(std::string_view& in, std::uint64_t& v) { return DecodeVarint(in, v); }

bool GetLengthPrefixed(std::string_view& in, std::string_view& bytes) {
  std::string_view rest = in;
  std::uint32_t size = 0;
  if (!GetVarint32(rest, size) || size > rest.size()) return false;
  bytes = rest.substr(0, size);
  in = rest.substr(size);
  return true;
}

}  // namespace beachdb
