// An index stores each vector as a code with eight bits for each dimension. A code bounds the
// distance to its vector strictly, so a query reads only the few documents whose bounds leave a
// doubt, and its result is still exact. See docs/internals/formats/vector-codes.md.
//
//   offset   size     field
//        0      8     length     the vector's Euclidean length, as a double
//        8      2     error      the length of the rounding error, rounded up
//       10      B     scales     one for each block of 32 dimensions
//   10 + B   32 B     elements   signed, and padded with zeros
//
// The elements times their scales approximate the vector, resized to a length of 127 * 255.
//
// A vector of at most four dimensions has an exact code instead, which consists of its elements as
// doubles. Such vectors are often coordinates, which lie too close together for eight bits.
#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "search/vector/vector.h"

namespace beachdb::search {

struct Field;
struct Schema;

enum class CodeKind : std::uint8_t { kRounded, kExact };
inline constexpr std::uint32_t kExactDimensionsMax = 4;
CodeKind CodeKindOf(const Schema& schema, const Field& field);

// Appends the code of a vector. The result is the same on every processor.
void AppendCode(const Vector& vector, std::string& out, CodeKind kind = CodeKind::kRounded);

// The next two functions concern rounded codes.
std::size_t CodeBytes(std::size_t dimensions);
struct DecodedCode {
  double length = 0;  // It may be infinite.
  Vector direction;   // Its length is about 1, or 0.
};
// Returns nullopt if the code is malformed.
std::optional<DecodedCode> DecodeCode(std::string_view code, std::size_t dimensions);

struct DistanceBounds {
  // Returns the middle of the bounds, or 0 if they are infinite.
  double estimate() const { return std::isfinite(lower + upper) ? (lower + upper) / 2 : 0; }

  double lower = 0;
  double upper = 0;
};

// Compares codes with the vector of a query. It is thread-safe.
class Probe {
 public:
  Probe(Metric metric, const Vector& query, CodeKind kind = CodeKind::kRounded);
  ~Probe();

  // Returns bounds of the smallest Distance between the query and the vectors of one or more
  // adjacent codes. The bounds may be infinite, but are never NaN. Returns nullopt if the codes are
  // malformed.
  std::optional<DistanceBounds> BoundsOf(std::string_view codes) const;

 private:
  struct Query;

  std::optional<DistanceBounds> BoundsOfExact(std::string_view codes) const;

  std::unique_ptr<const Query> query_;
};

}  // namespace beachdb::search
