// The vectors of a VECTOR field, as clients send them and as documents hold them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::search {

enum class ElementType : std::uint8_t { kFloat32, kFloat64, kFloat16, kBfloat16, kInt8, kUint8 };
// The distances are those of Redis: the squared Euclidean distance, one minus the inner product,
// and one minus the cosine.
enum class Metric : std::uint8_t { kL2, kInnerProduct, kCosine };

struct VectorFormat {
  static constexpr std::uint32_t kDimensionsMax = 32768;

  ElementType type = ElementType::kFloat32;
  std::uint32_t dimensions = 0;
  Metric metric = Metric::kL2;
};

// Each element is finite, and the element type of its field can hold it exactly.
using Vector = std::vector<double>;

// Decodes the little-endian elements of a hash's field or a query's parameter. Returns
// kInvalidArgument if the size is wrong or an element is not finite.
Result<Vector> DecodeVector(const VectorFormat& format, std::string_view blob);
// Rounds the numbers of a JSON array to the element type. Returns kInvalidArgument if their count
// is wrong, or if one of them is out of range or is a fraction for an integer type.
Result<Vector> RoundVector(const VectorFormat& format, std::vector<double> numbers);

// Returns an exponent such that sums of squares neither overflow nor vanish after the vector is
// divided by 2 to this power.
int ScaleExponent(const Vector& vector);

// Returns the distance in double precision, which is the same on every processor. It is infinite if
// it exceeds the range of a double, and never NaN. The cosine distance to a zero vector is 1.
// REQUIRES: both vectors have the same size.
double Distance(Metric metric, const Vector& a, const Vector& b);

}  // namespace beachdb::search
