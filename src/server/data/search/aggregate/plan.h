// The steps of an aggregation, with every name resolved to a slot of the row.
//
// Each value that is loaded or computed gets a slot of its own, even if it reuses a name. All
// inputs can therefore be read before the first step. GROUPBY begins a new row, which holds its
// keys and then the results of its reducers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "beachdb/result.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/reducers.h"
#include "search/aggregate/value.h"
#include "search/schema.h"

namespace beachdb::search::aggregate {

// A value that the caller of a pipeline supplies for each match.
struct Input {
  enum class Kind : std::uint8_t {
    kKey,
    kScore,
    kDistance,  // `number` is its position among the query's distances.
    kField,     // `number` is its position in the schema.
    kStored,    // `identifier` is a field of the hash or a JSON path.
    kDocument,  // the list of all names and values in turn, for LOAD *
  };

  Slot slot = 0;
  std::string identifier;
  bool is_loaded = false;  // whether LOAD names it
  Kind kind = Kind::kStored;
  std::size_t number = 0;
};

struct ApplyStep {
  Expression expression;
  Slot slot = 0;
};
struct FilterStep {
  Expression expression;
};
struct GroupStep {
  std::vector<Slot> keys;
  std::vector<Reducer> reducers;
  std::size_t width = 0;  // of the rows that it produces
};
struct SortStep {
  std::vector<SortKey> keys;
  std::uint64_t rows_max = UINT64_MAX;  // by MAX, or by a later LIMIT
};
struct LimitStep {
  std::uint64_t offset = 0;
  std::uint64_t count = 0;
};
using Step = std::variant<ApplyStep, FilterStep, GroupStep, SortStep, LimitStep>;

struct Column {
  std::string name;
  Slot slot = 0;
};

struct Plan {
  std::vector<Input> inputs;
  std::size_t width = 0;                // of the rows that enter the first step
  std::vector<std::string> parameters;  // the names that expressions use
  std::vector<Step> steps;
  std::vector<Column> columns;   // of the result; their names are distinct
  std::optional<Slot> document;  // of the input kDocument, if it is part of the result
};

// Steps may alternate with other options, and the query that names the distances is parsed after
// all of them. The parser therefore takes one step at a time, and resolves the inputs last.
//
// Errors: kInvalidArgument for a step that is malformed or not supported, or that exceeds a limit.
class PlanParser final : private Scope {
 public:
  static constexpr std::size_t kStepsMax = 128;
  static constexpr std::size_t kBytesMax = 256u << 10;  // of the arguments of all steps
  // Parsing takes at most this much work and memory for each byte of a step.
  static constexpr std::size_t kCostPerByte = 128;

  using Words = std::span<const std::string_view>;

  // Takes a step off the front of `words`. Returns false if they do not begin with a step.
  Result<bool> TakeStep(Words& words);
  // Returns the size of the steps so far, which counts each argument with one more byte.
  std::size_t bytes() const { return bytes_; }

  struct Query {
    const Schema& schema;
    std::span<const std::string> distances = {};  // their names
    bool adds_scores = false;
    // If true, the matches have scores, and the defaults are those of FT.HYBRID: the result has ten
    // rows, which show their keys and scores.
    bool is_hybrid = false;
  };
  Result<Plan> Finish(const Query& query) &&;

 private:
  Result<Slot> FindProperty(std::string_view name) override;
  Slot FindParameter(std::string_view name) override;

  Status ParseLoad();
  Status ParseApply();
  Status ParseFilter();
  Status ParseGroup();
  Status ParseSort();
  Status ParseLimit();

  // Each of these functions takes words of the step, and names `subject` if they are absent.
  Result<std::string_view> TakeWord(std::string_view subject);
  Result<std::uint64_t> TakeNumber(std::string_view subject);
  Result<Words> TakeCounted(std::string_view subject);
  bool TakeIf(std::string_view keyword);

  // Returns a new slot, to which the name refers from now on.
  Slot Define(std::string_view name);
  Slot NewSlot();
  Status Resolve(Input& input, const Query& query) const;
  Status AddHybridDefaults();
  void BoundSorts();

  Words words_;
  std::size_t bytes_ = 0;
  Plan plan_;
  std::map<std::string, std::size_t, std::less<>> column_numbers_;
  std::map<std::string, Slot, std::less<>> parameter_numbers_;
  std::optional<std::size_t> last_group_;  // its position among the steps
  bool is_sorted_ = false;                 // since the last GROUPBY
  bool loads_all_ = false;
};

}  // namespace beachdb::search::aggregate
