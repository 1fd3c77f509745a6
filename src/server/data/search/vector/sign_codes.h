// A sign code describes a point relative to the centroid of its cell, with one bit for each
// dimension. It estimates distances without bounds, and so only proposes candidates. The method is
// RaBitQ (Gao and Long, 2024). See docs/internals/formats/vector-cells.md.
//
//   offset   size   field
//        0      8   offset   a double, which is added to the estimate
//        8      8   slope    a double, which multiplies the query's projection on the signs
//       16    P/8   signs    of the rotated difference, whose P dimensions are a multiple of 64
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "search/vector/vector.h"

namespace beachdb::search {

std::size_t SignCodeBytes(std::size_t dimensions);

// Pads a point, and applies a fixed rotation that spreads its length evenly over the dimensions.
Vector Rotated(Vector point);

// Appends the code of a point. Both arguments are results of Rotated. The estimates of kL2 are
// squared distances, and those of kInnerProduct are negative products.
void AppendSignCode(Metric metric, const Vector& point, const Vector& centroid, std::string& out);

// Returns the sum of the signed bytes whose bits are set. Each word has 64 bits. The arithmetic is
// exact, so all implementations return the same result.
using MaskedSum = std::int64_t (*)(const char* numbers, const char* bits, std::size_t words);
// Returns the implementations that this processor can run. The first is portable, and the last is
// the fastest.
std::vector<MaskedSum> SupportedMaskedSums();

// Compares sign codes with the point of a query. It is thread-safe.
class SignProbe {
 public:
  explicit SignProbe(const Vector& query);

  // Estimates by how much the distance to the point exceeds the distance to its centroid.
  double ExcessOf(const char* code) const;

 private:
  const MaskedSum masked_sum_ = SupportedMaskedSums().back();
  std::string numbers_;  // the rotated query, as signed multiples of `unit_`
  double unit_ = 0;
  double total_ = 0;  // of the numbers
};

}  // namespace beachdb::search
