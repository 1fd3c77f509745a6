// Minimises a failing history. It removes steps, writes within batches and keys within reads,
// shortens values and keys, and simplifies the configuration, for as long as the history still
// fails.
//
// The shrinker trusts each result of the predicate. If a failure depends on thread timing, the
// predicate should try the case several times.
//
// The technique is delta debugging (Zeller and Hildebrandt, 2002), which tries to remove smaller
// and smaller pieces.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tests/engine/metamorphic/operation.h"
#include "tests/engine/metamorphic/setup.h"

namespace beachdb::metamorphic {

// Holds a history and its configuration. Each file in tests/engine/seeds/ stores one Case.
struct Case {
  Config config;
  History history;
};

using StillFails = std::function<bool(const Case&)>;

// Returns the smallest failing case found with at most `tries_max` calls of `fails`.
// `fails(failing)` must be true.
Case Shrink(Case failing, const StillFails& fails, std::size_t tries_max);

// The text form lists the configuration lines and then the steps. Lines that begin with # are
// comments.
std::string ToText(const Case& that);
Result<Case> ParseCase(std::string_view text);

}  // namespace beachdb::metamorphic
