#include "search/vector/codes.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "search/schema.h"
#include "search/vector/dot_product.h"

namespace beachdb::search {
namespace {

constexpr std::size_t kCodeHeaderBytes = 10;
constexpr double kCodeElementMax = 127;
constexpr double kCodeScaleMax = 255;
// Codes and queries hold directions of this length. Each of their elements therefore fits in 16
// bits, and their dot product in 32 bits, whatever the number of dimensions.
constexpr double kDirectionLength = kCodeElementMax * kCodeScaleMax;

// A sum of kDimensionsMax products errs by less than 2^-37 of the sum of their magnitudes. This
// margin covers all such errors, both here and in Distance.
constexpr double kRoundingMargin = 0x1p-32;
// Products of lengths up to this limit cannot overflow. A longer vector has no finite bounds,
// except for the cosine.
constexpr double kBoundedLengthMax = 0x1p500;
// This margin covers the squares and lengths that are too small for the full precision.
constexpr double kUnderflowMargin = 0x1p-1000;
constexpr double kUnbounded = std::numeric_limits<double>::infinity();

// A vector as a length and a direction.
struct PolarVector {
  explicit PolarVector(const Vector& vector)
      : blocks((vector.size() + kBlockDimensions - 1) / kBlockDimensions),
        direction(blocks * kBlockDimensions) {
    const int exponent = ScaleExponent(vector);
    const double factor = std::ldexp(1.0, -exponent);
    double squares = 0;
    for (std::size_t i = 0; i < vector.size(); ++i) {
      direction[i] = vector[i] * factor;
      squares += direction[i] * direction[i];
    }
    if (squares == 0) return;
    length = std::ldexp(std::sqrt(squares), exponent);
    const double stretch = kDirectionLength / std::sqrt(squares);
    for (double& element : direction) element *= stretch;
  }

  std::size_t blocks;
  Vector direction;  // It has kDirectionLength or is zero, and is padded to whole blocks.
  double length = 0;
};

// Returns bounds of the distance between vectors of lengths `a` and `b`, given bounds of the cosine
// of their angle that include kRoundingMargin.
DistanceBounds BoundsFromCosine(Metric metric, double a, double b, double least, double most) {
  if (metric == Metric::kCosine) return {1 - most, 1 - least};
  if (std::max(a, b) > kBoundedLengthMax) return {-kUnbounded, kUnbounded};
  const double product = a * b;
  // Rounding is monotonic, so the subtraction from 1 needs no margin.
  if (metric == Metric::kInnerProduct) return {1 - product * most, 1 - product * least};
  const double squares = a * a + b * b;
  const double margin = squares * kRoundingMargin + kUnderflowMargin;
  return {squares - 2 * product * most - margin, squares - 2 * product * least + margin};
}

}  // namespace

CodeKind CodeKindOf(const Schema& schema, const Field& field) {
  return schema.format != IndexFormat::kFoldedCase && field.vector.dimensions <= kExactDimensionsMax
             ? CodeKind::kExact
             : CodeKind::kRounded;
}

std::size_t CodeBytes(std::size_t dimensions) {
  const std::size_t blocks = (dimensions + kBlockDimensions - 1) / kBlockDimensions;
  return kCodeHeaderBytes + blocks * (1 + kBlockDimensions);
}

std::optional<DecodedCode> DecodeCode(std::string_view code, std::size_t dimensions) {
  if (code.size() != CodeBytes(dimensions)) return std::nullopt;
  DecodedCode decoded{LoadFixed<double>(code.data()), Vector(dimensions)};
  if (!(decoded.length >= 0)) return std::nullopt;
  const char* const scales = code.data() + kCodeHeaderBytes;
  const char* const elements = scales + (code.size() - kCodeHeaderBytes) / (1 + kBlockDimensions);
  for (std::size_t i = 0; i < dimensions; ++i) {
    const int element = LoadFixed<std::int8_t>(elements + i) *
                        LoadFixed<std::uint8_t>(scales + i / kBlockDimensions);
    decoded.direction[i] = element * (1 / kDirectionLength);
  }
  return decoded;
}

void AppendCode(const Vector& vector, std::string& out, CodeKind kind) {
  if (kind == CodeKind::kExact) {
    for (const double element : vector) PutFixed64(out, std::bit_cast<std::uint64_t>(element));
    return;
  }
  const PolarVector polar(vector);
  const std::size_t start = out.size();
  out.resize(start + CodeBytes(vector.size()));
  char* const code = out.data() + start;
  char* const scales = code + kCodeHeaderBytes;
  char* const elements = scales + polar.blocks;

  double squared_error = 0;
  for (std::size_t block = 0; block < polar.blocks; ++block) {
    const std::size_t first = block * kBlockDimensions;
    const std::size_t end = first + kBlockDimensions;
    double largest = 0;
    for (std::size_t i = first; i < end; ++i) {
      largest = std::max(largest, std::abs(polar.direction[i]));
    }
    const double scale = std::clamp(std::ceil(largest / kCodeElementMax), 1.0, kCodeScaleMax);
    scales[block] = static_cast<char>(static_cast<std::uint8_t>(scale));
    for (std::size_t i = first; i < end; ++i) {
      const double element = std::nearbyint(polar.direction[i] / scale);
      const double error = element * scale - polar.direction[i];
      elements[i] = static_cast<char>(element);
      squared_error += error * error;
    }
  }
  StoreFixed64(code, std::bit_cast<std::uint64_t>(polar.length));
  StoreFixed16(code + 8, static_cast<std::uint16_t>(std::ceil(std::sqrt(squared_error))));
}

struct Probe::Query {
  Query(Metric query_metric, const PolarVector& polar, Vector exact_vector)
      : metric(query_metric),
        blocks(polar.blocks),
        length(polar.length),
        whole(std::move(exact_vector)) {
    direction.reserve(polar.direction.size());
    double squared_error = 0;
    for (const double exact : polar.direction) {
      const double element = std::nearbyint(exact);
      direction.push_back(static_cast<std::int16_t>(element));
      squared_error += (element - exact) * (element - exact);
    }
    error = std::sqrt(squared_error) / kDirectionLength;
  }

  const DotProduct dot_product = SupportedDotProducts().back();
  Metric metric;
  std::size_t blocks;
  double length;
  Vector whole;  // It is empty unless the codes are exact.
  std::vector<std::int16_t> direction;
  double error = 0;  // the length of the rounding error, as a fraction of kDirectionLength
};

Probe::Probe(Metric metric, const Vector& query, CodeKind kind)
    : query_(std::make_unique<const Query>(metric, PolarVector(query),
                                           kind == CodeKind::kExact ? query : Vector())) {}

Probe::~Probe() = default;

std::optional<DistanceBounds> Probe::BoundsOfExact(std::string_view codes) const {
  Vector vector(query_->whole.size());
  double nearest = kUnbounded;
  do {
    if (codes.size() < vector.size() * sizeof(double)) return std::nullopt;
    for (double& element : vector) {
      element = LoadFixed<double>(codes.data());
      if (!std::isfinite(element)) return std::nullopt;
      codes.remove_prefix(sizeof element);
    }
    nearest = std::min(nearest, Distance(query_->metric, query_->whole, vector));
  } while (!codes.empty());
  return DistanceBounds{nearest, nearest};
}

std::optional<DistanceBounds> Probe::BoundsOf(std::string_view codes) const {
  if (!query_->whole.empty()) return BoundsOfExact(codes);
  constexpr double kUnit = 1 / kDirectionLength;
  const Query& query = *query_;
  const std::size_t code_bytes = kCodeHeaderBytes + query.blocks * (1 + kBlockDimensions);
  DistanceBounds nearest = {kUnbounded, kUnbounded};
  do {
    if (codes.size() < code_bytes) return std::nullopt;
    const auto length = LoadFixed<double>(codes.data());
    if (!(length >= 0)) return std::nullopt;
    const double error = LoadFixed16(codes.data() + 8) * kUnit;
    const char* const scales = codes.data() + kCodeHeaderBytes;
    const double cosine =
        query.dot_product(query.direction.data(), scales, scales + query.blocks, query.blocks) *
        (kUnit * kUnit);
    // For unit vectors u and v with errors e and f, (u + e)(v + f) - uv is ev + uf + ef, and the
    // Cauchy-Schwarz inequality bounds each of these terms.
    const double doubt = error + query.error + error * query.error + kRoundingMargin;
    const DistanceBounds bounds =
        BoundsFromCosine(query.metric, query.length, length, cosine - doubt, cosine + doubt);
    nearest = {std::min(nearest.lower, bounds.lower), std::min(nearest.upper, bounds.upper)};
    codes.remove_prefix(code_bytes);
  } while (!codes.empty());
  return nearest;
}

}  // namespace beachdb::search
