#include "search/vector/vector.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <string>

#include "base/check.h"
#include "base/coding.h"

namespace beachdb::search {
namespace {

struct ElementTraits {
  const char* name;
  std::size_t bytes;
  int precision;      // the bits of the significand, or 0 for an integer type
  int unit_exponent;  // The smallest positive element is 2 to this power.
  double lowest;
  double highest;
  const char* range;
};

// The order is that of ElementType.
constexpr ElementTraits kElementTraits[] = {
    {"FLOAT32", 4, 24, -149, -0x1.fffffep127, 0x1.fffffep127, "numbers from -3.4e38 to 3.4e38"},
    {"FLOAT64", 8, 53, -1074, std::numeric_limits<double>::lowest(),
     std::numeric_limits<double>::max(), "finite numbers"},
    {"FLOAT16", 2, 11, -24, -65504, 65504, "numbers from -65504 to 65504"},
    {"BFLOAT16", 2, 8, -133, -0x1.fep127, 0x1.fep127, "numbers from -3.39e38 to 3.39e38"},
    {"INT8", 1, 0, 0, -128, 127, "integers from -128 to 127"},
    {"UINT8", 1, 0, 0, 0, 255, "integers from 0 to 255"},
};

const ElementTraits& TraitsOf(ElementType type) { return kElementTraits[static_cast<int>(type)]; }

Error UnsuitableElement(const ElementTraits& traits, std::size_t index) {
  return {Code::kInvalidArgument, "the vector's element at index " + std::to_string(index) +
                                      " is invalid: " + traits.name + " holds only " +
                                      traits.range};
}

double DecodeFloat16(std::uint16_t bits) {
  const int exponent = bits >> 10 & 0x1f;
  const int fraction = bits & 0x3ff;
  if (exponent == 0x1f) return std::numeric_limits<double>::quiet_NaN();  // or an infinity
  const double magnitude =
      exponent == 0 ? fraction * 0x1p-24 : (fraction + 0x400) * 0x1p-25 * (1 << exponent);
  return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

double DecodeElement(ElementType type, const char* p) {
  switch (type) {
    case ElementType::kFloat32:
      return LoadFixed<float>(p);
    case ElementType::kFloat64:
      return LoadFixed<double>(p);
    case ElementType::kFloat16:
      return DecodeFloat16(LoadFixed16(p));
    case ElementType::kBfloat16:
      return std::bit_cast<float>(std::uint32_t{LoadFixed16(p)} << 16);
    case ElementType::kInt8:
      return LoadFixed<std::int8_t>(p);
    case ElementType::kUint8:
      break;
  }
  return LoadFixed<std::uint8_t>(p);
}

// Rounds a finite number to the precision of a floating-point type, with ties to even.
double RoundElement(const ElementTraits& traits, double number) {
  int exponent = 0;
  std::frexp(number, &exponent);
  const int unit = std::max(exponent - traits.precision, traits.unit_exponent);
  return std::ldexp(std::nearbyint(std::ldexp(number, -unit)), unit);
}

double SquaredDistance(const Vector& a, const Vector& b) {
  double sum = 0;
  for (std::size_t i = 0; i < a.size(); ++i) sum += (a[i] - b[i]) * (a[i] - b[i]);
  return sum;
}

// The inner products of two vectors, each of which was first divided by 2 to its exponent.
struct ScaledProducts {
  ScaledProducts(const Vector& a, const Vector& b)
      : a_exponent(ScaleExponent(a)), b_exponent(ScaleExponent(b)) {
    const double a_factor = std::ldexp(1.0, -a_exponent);
    const double b_factor = std::ldexp(1.0, -b_exponent);
    for (std::size_t i = 0; i < a.size(); ++i) {
      const double x = a[i] * a_factor;
      const double y = b[i] * b_factor;
      aa += x * x;
      ab += x * y;
      bb += y * y;
    }
  }

  int a_exponent;
  int b_exponent;
  double aa = 0;
  double ab = 0;
  double bb = 0;
};

}  // namespace

Result<Vector> DecodeVector(const VectorFormat& format, std::string_view blob) {
  const ElementTraits& traits = TraitsOf(format.type);
  if (blob.size() != format.dimensions * traits.bytes) {
    return Error(Code::kInvalidArgument, "the vector's blob size (" + std::to_string(blob.size()) +
                                             ") does not match the index's expected size (" +
                                             std::to_string(format.dimensions * traits.bytes) +
                                             "): send " + std::to_string(format.dimensions) +
                                             " elements of type " + traits.name);
  }
  Vector vector(format.dimensions);
  for (std::size_t i = 0; i < vector.size(); ++i) {
    vector[i] = DecodeElement(format.type, blob.data() + i * traits.bytes);
    if (!std::isfinite(vector[i])) return UnsuitableElement(traits, i);
  }
  return vector;
}

Result<Vector> RoundVector(const VectorFormat& format, std::vector<double> numbers) {
  const ElementTraits& traits = TraitsOf(format.type);
  if (numbers.size() != format.dimensions) {
    return Error(Code::kInvalidArgument, "the vector has " + std::to_string(numbers.size()) +
                                             " elements, but the index expects " +
                                             std::to_string(format.dimensions));
  }
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    double& number = numbers[i];
    if (!std::isfinite(number) || (traits.precision == 0 && number != std::trunc(number))) {
      return UnsuitableElement(traits, i);
    }
    if (traits.precision != 0) number = RoundElement(traits, number);
    if (number < traits.lowest || number > traits.highest) return UnsuitableElement(traits, i);
  }
  return numbers;
}

int ScaleExponent(const Vector& vector) {
  double largest = 0;
  for (const double element : vector) largest = std::max(largest, std::abs(element));
  int exponent = 0;
  std::frexp(largest, &exponent);
  return std::clamp(exponent, -1000, 1000);
}

double Distance(Metric metric, const Vector& a, const Vector& b) {
  CHECK(a.size() == b.size());
  if (metric == Metric::kL2) return SquaredDistance(a, b);
  const ScaledProducts products(a, b);
  if (metric == Metric::kInnerProduct) {
    return 1 - std::ldexp(products.ab, products.a_exponent + products.b_exponent);
  }
  if (products.aa == 0 || products.bb == 0) return 1;
  return 1 - std::clamp(products.ab / std::sqrt(products.aa * products.bb), -1.0, 1.0);
}

}  // namespace beachdb::search
