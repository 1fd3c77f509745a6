// Connects a pipeline to a running query: its meter, and the rows of its matches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/aggregate/meter.h"
#include "search/aggregate/plan.h"
#include "search/aggregate/value.h"
#include "search/query/context.h"
#include "search/query/document.h"
#include "search/query/matches.h"

namespace beachdb::search::aggregate {

class QueryMeter final : public Meter {
 public:
  explicit QueryMeter(QueryContext& context) : context_(context) {}

  bool ShouldYield() override { return context_.ShouldYield(); }

 private:
  Status ChargeWork(std::uint64_t units) override { return context_.Spend(units); }
  Status ChargeMemory(std::size_t bytes) override { return context_.Hold(bytes); }

  QueryContext& context_;
};

// Returns a selector for each input of the plan, or kInvalidArgument if a path is malformed.
Result<std::vector<Selector>> SelectInputs(const Plan& plan, const Schema& schema);

// Returns the value that PARAMS gives to a name, or kInvalidArgument.
Result<std::string_view> FindParameter(const QueryOptions& options, std::string_view name);

// Reads the inputs of a plan for one match after another.
// Lifetime: the context, the plan and the meter must outlive the loader.
class Loader {
 public:
  // `selectors` is the result of SelectInputs.
  Loader(QueryContext& context, const Plan& plan, std::vector<Selector> selectors, Meter& meter);

  // Returns the row of a match. It can pause between two inputs, because each may read a large
  // document. It then returns nullopt, and must get the same match in the next slice.
  Result<std::optional<Values>> Load(const Match& match);
  // Forgets the match that Load has failed to read, so that it can continue with another one.
  void SkipMatch() { next_input_ = 0; }

 private:
  Result<Value> Read(const Input& input, const Selector& selector, const Match& match);
  Result<Value> ReadField(const Input& input, const Selector& selector, Document& document);
  Result<Value> ReadStored(const Selector& selector, Document& document);
  Result<Value> ReadAll(Document& document);

  QueryContext& context_;
  const Plan& plan_;
  const std::vector<Selector> selectors_;
  Meter& meter_;
  Account& account_;
  Values row_;
  std::size_t next_input_ = 0;
};

}  // namespace beachdb::search::aggregate
