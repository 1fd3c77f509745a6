// Runs an aggregation over documents in memory, for the unit tests and the fuzz target.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "search/aggregate/pipeline.h"

namespace beachdb::search::aggregate {

class TestMeter final : public Meter {
 public:
  bool ShouldYield() override {
    if (work < slice_end_) return false;
    slice_end_ = work + slice_work;
    ++pauses;
    return true;
  }

  std::uint64_t slice_work = 1000;
  std::uint64_t work_max = UINT64_MAX;
  std::size_t bytes_max = SIZE_MAX;
  std::uint64_t work = 0;
  std::size_t peak_bytes = 0;
  std::uint64_t pauses = 0;

 private:
  Status ChargeWork(std::uint64_t units) override {
    work += units;
    return work <= work_max ? OkStatus() : Error(Code::kNotSupported, "too much work");
  }
  Status ChargeMemory(std::size_t bytes) override {
    if (peak_bytes + bytes > bytes_max) return Error(Code::kBusy, "too much memory");
    peak_bytes += bytes;
    return OkStatus();
  }

  std::uint64_t slice_end_ = 0;
};

// The schema has the numeric fields `a` and `b`, and the tags `s` and `t`.
using TestDocument = std::map<std::string, std::string>;

struct TestResult {
  std::vector<std::string> rows;  // such as "a=1 s=x list=[y,z] t=null"
  std::uint64_t total = 0;
};

inline std::string Show(const Value& value) {
  if (value.is_absent()) return "null";
  if (value.kind() == Value::Kind::kNumber) return FormatNumber(value.number());
  if (value.kind() == Value::Kind::kText) return std::string(value.text());
  std::string shown;
  for (const Value& element : value.elements()) shown += (shown.empty() ? "" : ",") + Show(element);
  return "[" + shown + "]";
}

inline Result<Plan> ParseTestPlan(PlanParser::Words words) {
  Schema schema;
  for (const char* name : {"a", "b", "s", "t"}) schema.fields.push_back({name, name});
  PlanParser parser;
  while (!words.empty()) {
    ASSIGN_OR_RETURN(const bool is_step, parser.TakeStep(words));
    if (!is_step) return Error(Code::kInvalidArgument, "not a step: " + std::string(words[0]));
  }
  return std::move(parser).Finish({schema});
}

// The value of each parameter is its name.
inline Result<TestResult> Aggregate(const std::vector<std::string>& arguments,
                                    const std::vector<TestDocument>& documents, TestMeter& meter) {
  const std::vector<std::string_view> words(arguments.begin(), arguments.end());
  ASSIGN_OR_RETURN(const Plan plan, ParseTestPlan(words));
  Values parameters;
  for (const std::string& name : plan.parameters) parameters.push_back(Value::Literal(name));
  TestResult result;
  Pipeline pipeline(plan, std::move(parameters), meter, 1, [&](const Values& row) {
    std::string& shown = result.rows.emplace_back();
    for (const auto& [name, slot] : plan.columns)
      if (row[slot].kind() != Value::Kind::kMissing)
        shown += (shown.empty() ? "" : " ") + name + "=" + Show(row[slot]);
    return OkStatus();
  });
  for (const TestDocument& document : documents) {
    if (pipeline.is_satisfied()) break;
    Values row(plan.width);
    for (const Input& input : plan.inputs) {
      const auto found = document.find(input.identifier);
      if (found == document.end()) continue;
      ASSIGN_OR_RETURN(row[input.slot], found->first == "a" || found->first == "b"
                                            ? Value::Number(std::stod(found->second))
                                            : Value::Text(meter, found->second));
    }
    RETURN_IF_ERROR(pipeline.Push(std::move(row)));
  }
  for (bool is_done = false; !is_done;) {
    ASSIGN_OR_RETURN(is_done, pipeline.Finish());
  }
  result.total = pipeline.total();
  return result;
}

}  // namespace beachdb::search::aggregate
