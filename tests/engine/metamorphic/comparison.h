// Compares the results of one run with the model. It counts the results, computes a digest of them,
// and keeps the first mismatch.
//
// The class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "tests/engine/metamorphic/runner.h"
#include "tests/engine/model/model.h"

namespace beachdb::metamorphic {

// The runner appends this suffix to the value of each marked put. The value in the model therefore
// also says whether the database must report a mark.
inline constexpr std::string_view kMarkSuffix = " (marked)";

// Pairs an iterator with the entries that the model expects from it. `at` is the expected position
// in `want`. If it is out of range, the iterator must be invalid.
struct Walk {
  Iterator iterator;
  Model::Entries want;
  std::int64_t at = -1;

  std::int64_t size() const { return static_cast<std::int64_t>(want.size()); }
  bool Valid() const { return at >= 0 && at < size(); }
};

class Comparison {
 public:
  void BeginStep(std::size_t step) { step_ = step; }
  const RunOutcome& outcome() const { return outcome_; }
  bool failed() const { return outcome_.mismatch.has_value(); }

  // Records a mismatch. Only the first one is kept.
  void Fail(const std::string& what);
  bool Ok(const Status& status, std::string_view what);
  void Equal(std::uint64_t got, std::uint64_t want, std::string_view what);
  // Adds a result to the digest, whether or not it is correct.
  void Answer(std::string_view bytes);
  void Value(const std::string& key, const std::optional<std::string>& got,
             const std::optional<std::string>& want, std::string_view how);
  // Checks that the iterator is at the position that the model expects.
  void Position(const Walk& walk);
  // All scans the iterator from one end to the other in this direction, and checks every entry.
  enum class Way : std::uint8_t { kForward, kReverse };
  void All(Walk walk, Way way);
  // Works like All for a memory-only iterator, which may stop early with kBusy. Where it stops
  // depends on the configuration, so the results are not added to the digest.
  void AllInMemory(Walk walk, Way way);
  // Works like All after Iterator::SkipValues, which allows any unmarked value to be empty. The
  // results are not added to the digest.
  void AllKeys(Walk walk, Way way);
  // Checks that `marked` is true exactly if `value` is the value of a marked put.
  void Mark(std::string_view key, bool marked, std::string_view value);

 private:
  std::size_t step_ = 0;
  RunOutcome outcome_;
};

}  // namespace beachdb::metamorphic
