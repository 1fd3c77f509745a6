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
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "search/vector/vector.h"

namespace beachdb::search {

// Appends the code of a vector. The result is the same on every processor.
void AppendCode(const Vector& vector, std::string& out);

struct DistanceBounds {
  double lower = 0;
  double upper = 0;
};

// Compares codes with the vector of a query. It is thread-safe.
class Probe {
 public:
  Probe(Metric metric, const Vector& query);
  ~Probe();

  // Returns bounds of the smallest Distance between the query and the vectors of one or more
  // adjacent codes. The bounds may be infinite, but are never NaN. Returns nullopt if the codes are
  // malformed.
  std::optional<DistanceBounds> BoundsOf(std::string_view codes) const;

 private:
  struct Query;
  std::unique_ptr<const Query> query_;
};

}  // namespace beachdb::search
