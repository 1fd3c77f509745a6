// Prints the progress and the result of `beach backup recover`. It prints each listed key at once,
// also in JSON, so its memory does not depend on their number.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "history/query.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/progress.h"
#include "undo/decision.h"

namespace beachdb::tools {

class RecoveryReport {
 public:
  struct Style {
    bool is_json = false;
    bool is_dry_run = false;
    bool lists_all = false;  // Conflicts and failures are always listed.
  };

  RecoveryReport(Console& console, Style style) : console_(console), style_(style) {}

  void ShowReading(const history::Progress& done);
  void ShowStaged(std::uint64_t bytes);
  void AddKey(const undo::KeyChange& change, const undo::KeyResult& result);
  // Prints the totals, also after an error, and returns the result of the command.
  Result<ExitCode> Finish(const Result<history::Coverage>& read);

 private:
  enum class Line : std::uint8_t { kDownload, kKeys, kStaged };

  std::uint64_t CountOf(undo::KeyOutcome outcome) const {
    return counts_.at(static_cast<std::size_t>(outcome));
  }
  void Show(Line line, std::uint64_t count);
  void PrintTotals() const;

  Console& console_;
  const Style style_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::array<std::uint64_t, undo::kKeyOutcomes> counts_ = {};
  std::uint64_t keys_ = 0;
  std::uint64_t staged_bytes_ = 0;  // of the current key
  bool has_listed_ = false;
  history::Progress read_;
  std::array<std::optional<Progress>, 3> lines_;  // by Line; all draw on the same line
};

}  // namespace beachdb::tools
