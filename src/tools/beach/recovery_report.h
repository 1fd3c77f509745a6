// Prints the progress and the result of `beach backup recover`. It prints each listed key at once,
// also in JSON, so its memory does not depend on their number.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "history/query.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/progress.h"
#include "undo/definitions.h"

namespace beachdb::tools {

class RecoveryReport {
 public:
  struct Style {
    bool is_json = false;
    bool is_dry_run = false;
    bool lists_all = false;  // Conflicts, failures, receipts and definitions are always listed.
  };

  RecoveryReport(Console& console, Style style) : console_(console), style_(style) {}

  void ShowReading(const history::Progress& done);
  void ShowStaged(std::uint64_t bytes);
  void AddKey(const undo::KeyChange& change, undo::KeyResult result);
  void AddDefinition(const undo::Definition& definition, const undo::KeyResult& result);
  // Prints the totals, also after an error, and returns the result of the command.
  Result<ExitCode> Finish(const Result<history::Coverage>& read);

 private:
  enum class Line : std::uint8_t { kDownload, kKeys, kStaged };

  std::uint64_t CountOf(undo::KeyOutcome outcome) const {
    return counts_.at(static_cast<std::size_t>(outcome));
  }
  std::uint64_t DefinitionsWith(undo::KeyOutcome outcome) const {
    return definition_counts_.at(static_cast<std::size_t>(outcome));
  }
  void Show(Line line, std::uint64_t count);
  void PrintLine(const undo::KeyResult& result, const std::string& subject) const;
  void PrintTotals() const;

  Console& console_;
  const Style style_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::array<std::uint64_t, undo::kKeyOutcomes> counts_ = {};
  std::uint64_t keys_ = 0;
  std::uint64_t receipts_ = 0;  // whose jobs are back
  std::array<std::uint64_t, undo::kKeyOutcomes> definition_counts_ = {};
  std::vector<std::string> definitions_;  // in JSON
  std::uint64_t staged_bytes_ = 0;        // of the current key
  bool has_listed_ = false;
  history::Progress read_;
  std::array<std::optional<Progress>, 3> lines_;  // by Line; all draw on the same line
};

}  // namespace beachdb::tools
