#include "search/aggregate/pipeline.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "search/aggregate/aggregate_test_util.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::search::aggregate::pipeline_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Draws random steps over numbers, and applies each one to a whole table.
class Model {
 public:
  explicit Model(Random& random) : random_(random) {
    for (std::uint64_t i = random_.Uniform(40); i > 0; --i) {
      TestDocument& document = documents.emplace_back();
      Record& record = table_.emplace_back();
      for (const std::string& name : names_) {
        if (random_.OneIn(6)) continue;
        const int number = static_cast<int>(random_.Uniform(7)) - 2;
        document[name] = std::to_string(number);
        record[name] = number;
      }
    }
    total = table_.size();
    constexpr void (Model::*kSteps[])() = {&Model::Apply, &Model::Filter, &Model::Group,
                                           &Model::Sort, &Model::Limit};
    for (std::uint64_t i = random_.Uniform(7); i > 0; --i) (this->*kSteps[random_.Uniform(5)])();
  }

  std::vector<std::string> Rows() const {
    std::vector<std::string> rows;
    for (const Record& record : table_) {
      std::string& row = rows.emplace_back();
      for (const std::string& name : names_) {
        if (!record.contains(name)) continue;
        const Number number = record.at(name);
        row += (row.empty() ? "" : " ") + name + "=" + (number ? FormatNumber(*number) : "null");
      }
    }
    return rows;
  }

  std::vector<TestDocument> documents;
  std::vector<std::string> arguments = {"LOAD", "2", "@a", "@b"};
  std::uint64_t total = 0;
  bool may_stop_early = false;

 private:
  using Number = std::optional<double>;
  using Record = std::map<std::string, Number>;
  using Table = std::vector<Record>;

  static Number Get(const Record& record, const std::string& name) {
    return record.contains(name) ? record.at(name) : std::nullopt;
  }
  // Returns an expression that reads a property, or 1 in its absence.
  static std::string OrOne(const std::string& name) {
    return "case(exists(@" + name + "), @" + name + ", 1)";
  }
  std::string AnyName() { return names_[random_.Uniform(names_.size())]; }
  void Say(const std::vector<std::string>& words) {
    arguments.insert(arguments.end(), words.begin(), words.end());
  }

  void Apply() {
    const std::string left = AnyName();
    const std::string right = AnyName();
    const std::string name = random_.OneIn(2) ? AnyName() : "x" + std::to_string(arguments.size());
    Say({"APPLY", OrOne(left) + " - 2 * " + OrOne(right), "AS", name});
    for (Record& record : table_)
      record[name] = Get(record, left).value_or(1) - 2 * Get(record, right).value_or(1);
    if (std::ranges::count(names_, name) == 0) names_.push_back(name);
  }

  void Filter() {
    const std::string name = AnyName();
    const std::uint64_t bound = random_.Uniform(4);
    Say({"FILTER", "!exists(@" + name + ") || @" + name + " <= " + std::to_string(bound)});
    total -= std::erase_if(table_, [&](const Record& record) {
      return Get(record, name).value_or(0) > static_cast<double>(bound);
    });
    follows_limit_ = false;
  }

  void Group() {
    std::vector<std::string> keys;
    for (const std::string& name : names_)
      if (random_.OneIn(2)) keys.push_back(name);
    Say({"GROUPBY", std::to_string(keys.size())});
    for (const std::string& key : keys) Say({"@" + key});
    std::map<Record, Table> groups;
    for (const Record& record : table_) {
      Record key;
      for (const std::string& name : keys) key[name] = Get(record, name);
      groups[key].push_back(record);
    }
    table_.clear();
    for (const auto& [key, members] : groups) table_.push_back(key);
    std::ranges::sort(table_, {}, [&](const Record& record) {
      std::vector<Number> numbers(keys.size());
      std::ranges::transform(keys, numbers.begin(), [&](auto& name) { return record.at(name); });
      return numbers;
    });
    const Table keys_only = table_;
    for (std::uint64_t reducers = 1 + random_.Uniform(3); reducers > 0; --reducers) {
      const std::string of = AnyName();
      const std::string by = AnyName();
      const std::vector<std::vector<std::string>> choices = {
          {"COUNT", "0"},
          {"SUM", "1", of},
          {"COUNT_DISTINCT", "1", of},
          {"FIRST_VALUE", "1", of},
          {"FIRST_VALUE", "4", of, "BY", by, "DESC"}};
      const std::size_t choice = random_.Uniform(choices.size());
      keys.push_back("r" + std::to_string(arguments.size()));
      Say({"REDUCE"});
      Say(choices[choice]);
      Say({"AS", keys.back()});
      for (std::size_t i = 0; i < table_.size(); ++i) {
        const Table& members = groups.at(keys_only[i]);
        std::vector<double> numbers;
        for (const Record& member : members)
          if (const Number number = Get(member, of)) numbers.push_back(*number);
        const auto top = std::ranges::max_element(
            members, {}, [&](const Record& member) { return Get(member, by).value_or(-HUGE_VAL); });
        const Number results[] = {
            static_cast<double>(members.size()),
            std::accumulate(numbers.begin(), numbers.end(), 0.0),
            static_cast<double>(std::set<double>(numbers.begin(), numbers.end()).size()),
            Get(members[0], of), Get(*top, of)};
        table_[i][keys.back()] = results[choice];
      }
    }
    names_ = keys;
    total = table_.size();
    is_sorted_ = has_max_ = false;
    has_buffer_ = true;
    follows_limit_ = false;
  }

  void Sort() {
    // A first SORTBY would move before the LIMIT, which another test covers.
    if (follows_limit_ && !is_sorted_) return;
    const std::string first = AnyName();
    const std::string second = AnyName();
    const std::uint64_t rows_max = random_.OneIn(2) ? 0 : random_.Uniform(12);
    Say({"SORTBY", "3", "@" + first, "DESC", "@" + second, "MAX", std::to_string(rows_max)});
    std::ranges::stable_sort(table_, {}, [&](const Record& record) {
      return std::pair(-Get(record, first).value_or(-HUGE_VAL),
                       Get(record, second).value_or(HUGE_VAL));
    });
    if (rows_max > 0 && table_.size() > rows_max) table_.resize(rows_max);
    is_sorted_ = has_buffer_ = true;
    has_max_ = rows_max > 0;
  }

  void Limit() {
    if (has_max_) return;  // The LIMIT would replace the MAX, which another test covers.
    const std::uint64_t offset = random_.Uniform(4);
    const std::uint64_t count = random_.Uniform(20);
    Say({"LIMIT", std::to_string(offset), std::to_string(count)});
    Table kept;
    for (std::size_t i = offset; i < table_.size() && i < offset + count; ++i)
      kept.push_back(table_[i]);
    table_ = kept;
    follows_limit_ = true;
    may_stop_early = may_stop_early || !has_buffer_;
  }

  Random& random_;
  std::vector<std::string> names_ = {"a", "b"};
  Table table_;
  bool is_sorted_ = false;
  bool has_buffer_ = false;
  bool follows_limit_ = false;
  bool has_max_ = false;
};

std::vector<std::string> WordsOf(const std::string& text) {
  std::vector<std::string> words;
  std::istringstream stream(text);
  for (std::string word; stream >> word;) words.push_back(word);
  return words;
}

// Returns the rows of the result, or its error.
std::vector<std::string> RowsOf(const std::string& steps,
                                const std::vector<TestDocument>& documents, TestMeter& meter) {
  const Result<TestResult> result = Aggregate(WordsOf(steps), documents, meter);
  EXPECT_EQ(meter.used_bytes(), 0u);
  return result.ok() ? result->rows : std::vector{result.error().message()};
}
std::vector<std::string> RowsOf(const std::string& steps,
                                const std::vector<TestDocument>& documents) {
  TestMeter meter;
  return RowsOf(steps, documents, meter);
}

// Returns documents whose `a` counts down to 1, and whose `s` has 100 bytes.
std::vector<TestDocument> Countdown(int count) {
  std::vector<TestDocument> documents;
  for (int i = count; i > 0; --i)
    documents.push_back({{"a", std::to_string(i)}, {"s", std::string(100, 's')}});
  return documents;
}

TEST(AggregatePipelineTest, RandomStepsMatchAModel) {
  CampaignSeeds seeds(400);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    Random random(*seed);
    const Model model(random);
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed) + " " +
                 testing::PrintToString(model.arguments));
    TestMeter meter;
    meter.slice_work = random.Uniform(2000);
    const Result<TestResult> result = Aggregate(model.arguments, model.documents, meter);
    ASSERT_TRUE(result.ok()) << result.error().message();
    EXPECT_EQ(result->rows, model.Rows());
    EXPECT_TRUE(result->total == model.total ||
                (model.may_stop_early && result->total < model.total));
    EXPECT_EQ(meter.used_bytes(), 0u);
  }
}

TEST(AggregatePipelineTest, StatisticsMatchTheirDefinitions) {
  CampaignSeeds seeds(50);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    std::vector<double> numbers(2 + random.Uniform(30));
    std::vector<TestDocument> documents = {{}, {{"t", "no number"}}};
    for (double& number : numbers) {
      number = static_cast<double>(random.Uniform(20)) - 10;
      documents.push_back({{"t", std::to_string(number)}});
    }
    const auto reduce = [&](const std::string& reducer) {
      return std::stod(RowsOf("GROUPBY 0 REDUCE " + reducer + " AS x", documents)[0].substr(2));
    };
    std::ranges::sort(numbers);
    const auto count = static_cast<double>(numbers.size());
    const double mean = std::accumulate(numbers.begin(), numbers.end(), 0.0) / count;
    double squares = 0;
    for (const double number : numbers) squares += (number - mean) * (number - mean);
    EXPECT_EQ(reduce("MIN 1 @t"), numbers.front());
    EXPECT_EQ(reduce("MAX 1 @t"), numbers.back());
    EXPECT_NEAR(reduce("AVG 1 @t"), mean, 1e-9);
    EXPECT_NEAR(reduce("STDDEV 1 @t"), std::sqrt(squares / (count - 1)), 1e-9);
    for (std::size_t eighths = 0; eighths <= 8; ++eighths) {
      EXPECT_EQ(reduce("QUANTILE 2 @t " + std::to_string(static_cast<double>(eighths) / 8)),
                numbers[std::max<std::size_t>((eighths * numbers.size() + 7) / 8, 1) - 1]);
    }
  }
}

TEST(AggregatePipelineTest, AReducerWithoutValuesHasItsDocumentedResult) {
  const std::pair<std::string, std::string> kCases[] = {{"SUM 1 @a", "0"},
                                                        {"MIN 1 @a", "inf"},
                                                        {"MAX 1 @a", "-inf"},
                                                        {"AVG 1 @a", "nan"},
                                                        {"STDDEV 1 @a", "0"},
                                                        {"QUANTILE 2 @a 0.5", "nan"},
                                                        {"COUNT_DISTINCT 1 @a", "0"},
                                                        {"COUNT_DISTINCTISH 1 @a", "0"},
                                                        {"TOLIST 1 @a", "[]"},
                                                        {"RANDOM_SAMPLE 2 @a 5", "[]"},
                                                        {"FIRST_VALUE 1 @a", "null"}};
  for (const auto& [reducer, want] : kCases) {
    EXPECT_THAT(RowsOf("GROUPBY 0 REDUCE " + reducer + " AS x", {{{"b", "1"}}, {{"b", "2"}}}),
                ElementsAre("x=" + want))
        << reducer;
  }
  EXPECT_THAT(RowsOf("GROUPBY 0 REDUCE STDDEV 1 @a AS x", Countdown(1)), ElementsAre("x=0"));
}

TEST(AggregatePipelineTest, EachDirectionOrdersTextsByTheirBytesAndPutsMissingValuesLast) {
  const std::vector<TestDocument> documents = {{{"a", "1"}},
                                               {{"a", "2"}, {"s", "9"}},
                                               {{"a", "3"}, {"s", "b"}},
                                               {{"a", "4"}, {"s", "10"}},
                                               {{"a", "5"}, {"s", "C"}}};
  const auto order = [&](const std::string& keys) {
    return RowsOf("SORTBY " + keys + " GROUPBY 0 REDUCE TOLIST 1 @a AS x", documents);
  };
  const auto first = [&](const std::string& arguments) {
    return RowsOf("GROUPBY 0 REDUCE FIRST_VALUE " + arguments + " AS x", documents);
  };
  EXPECT_THAT(order("2 @s ASC"), ElementsAre("x=[4,2,5,3,1]"));
  EXPECT_THAT(order("2 @s DESC"), ElementsAre("x=[3,5,2,4,1]"));
  EXPECT_THAT(order("4 @b ASC @a DESC"), ElementsAre("x=[5,4,3,2,1]"));
  EXPECT_THAT(first("3 @a BY @s"), ElementsAre("x=4"));
  EXPECT_THAT(first("4 @a BY @s ASC"), ElementsAre("x=4"));
  EXPECT_THAT(first("4 @a BY @s DESC"), ElementsAre("x=3"));
}

TEST(AggregatePipelineTest, AResultWithoutANameIsNamedAfterItsArguments) {
  EXPECT_THAT(RowsOf("APPLY @a+1", Countdown(1)), ElementsAre("a=1 @a+1=2"));
  EXPECT_THAT(
      RowsOf("GROUPBY 0 REDUCE QUANTILE 2 @a 0.5 REDUCE COUNT_DISTINCTISH 1 @s", Countdown(3)),
      ElementsAre("__generated_aliasquantilea,0.5=2 __generated_aliascount_distinctishs=1"));
}

TEST(AggregatePipelineTest, AListJoinsAGroupForEachElement) {
  EXPECT_THAT(
      RowsOf("APPLY split(@s) AS s APPLY split(@t) AS t GROUPBY 2 @s @t "
             "REDUCE TOLIST 1 @s AS l",
             {{{"s", "y,x"}, {"t", "1,2"}}, {{"s", "z,x"}, {"t", "1"}}, {{"s", ""}, {"t", "1"}}}),
      ElementsAre("s=null t=1 l=[]", "s=x t=1 l=[y,x,z]", "s=x t=2 l=[y,x]", "s=y t=1 l=[y,x]",
                  "s=y t=2 l=[y,x]", "s=z t=1 l=[z,x]"));
}

TEST(AggregatePipelineTest, ASampleCanHoldLateRows) {
  const std::string steps = "GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @a 100 AS s GROUPBY 0 ";
  EXPECT_THAT(RowsOf(steps + "REDUCE COUNT_DISTINCT 1 @s AS n REDUCE AVG 1 @s AS m "
                             "APPLY abs(@m-500)<150 AS m",
                     Countdown(1000)),
              ElementsAre("n=100 m=1"));
}

TEST(AggregatePipelineTest, OnlyTheFirstSortMovesBeforeALimit) {
  EXPECT_THAT(RowsOf("LIMIT 0 2 SORTBY 1 @a", Countdown(5)), ElementsAre("a=1", "a=2"));
  EXPECT_THAT(RowsOf("LIMIT 0 1 APPLY @a*2 AS b SORTBY 1 @b", Countdown(5)),
              ElementsAre("a=1 b=2"));
  EXPECT_THAT(RowsOf("SORTBY 1 @a GROUPBY 1 @a LIMIT 0 1 SORTBY 2 @a DESC", Countdown(5)),
              ElementsAre("a=5"));
  EXPECT_THAT(RowsOf("SORTBY 1 @a LIMIT 0 2 SORTBY 2 @a DESC", Countdown(5)),
              ElementsAre("a=2", "a=1"));
}

TEST(AggregatePipelineTest, TheLaterOfMaxAndLimitDecidesTheNumberOfRows) {
  const std::pair<const char*, std::vector<std::string>> kCases[] = {
      {"SORTBY 1 @a MAX 2 LIMIT 2 2", {"a=3", "a=4"}},
      {"SORTBY 1 @a MAX 1 LIMIT 0 2", {"a=1", "a=2"}},
      {"SORTBY 1 @a MAX 1 FILTER @a>1 LIMIT 0 3", {"a=2", "a=3"}},
      {"SORTBY 1 @a MAX 1 LIMIT 0 2 LIMIT 1 5", {"a=2"}},
      {"SORTBY 1 @a MAX 2 GROUPBY 1 @a LIMIT 0 5", {"a=1", "a=2"}},
      {"LIMIT 2 1 SORTBY 1 @a MAX 2", {"a=3", "a=4"}}};
  for (const auto& [steps, rows] : kCases) EXPECT_EQ(RowsOf(steps, Countdown(9)), rows) << steps;
}

TEST(AggregatePipelineTest, OnlyKeptRowsAreChargedAndTheirOutputPauses) {
  const std::vector<TestDocument> documents = Countdown(1000);
  for (const char* steps :
       {"LOAD 1 @s SORTBY 1 @a MAX 5", "LOAD 1 @s SORTBY 1 @a APPLY 1 LIMIT 2 3",
        "GROUPBY 1 @s REDUCE SUM 1 @a", "APPLY upper(@s) FILTER @a<3"}) {
    TestMeter meter;
    RowsOf(steps, documents, meter);
    EXPECT_LT(meter.peak_bytes, 4000u) << steps;
  }
  for (const char* steps : {"SORTBY 1 @a", "GROUPBY 1 @a"}) {
    TestMeter meter;
    EXPECT_EQ(RowsOf(steps, documents, meter).size(), documents.size());
    EXPECT_GT(meter.pauses, 100u) << steps;
  }
  for (const char* steps :
       {"SORTBY 1 @a", "GROUPBY 1 @a", "GROUPBY 0 REDUCE TOLIST 1 @a",
        "GROUPBY 0 REDUCE COUNT_DISTINCT 1 @a", "GROUPBY 0 REDUCE QUANTILE 2 @a 0.5",
        "GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @a 1000"}) {
    TestMeter meter;
    meter.bytes_max = 8000;
    EXPECT_THAT(RowsOf(steps, documents, meter), ElementsAre("too much memory")) << steps;
  }
}

TEST(AggregatePipelineTest, ALimitWithoutASortStopsTheInput) {
  TestMeter meter;
  EXPECT_EQ(Aggregate(WordsOf("LIMIT 2 3"), Countdown(100), meter)->total, 5u);
  EXPECT_EQ(Aggregate(WordsOf("LIMIT 0 0"), Countdown(100), meter)->total, 100u);
}

TEST(AggregatePipelineTest, AMalformedStepIsRefusedWithItsCause) {
  std::string many_steps;
  for (std::size_t i = 0; i <= PlanParser::kStepsMax; ++i) many_steps += "FILTER 1 ";
  const std::pair<std::string, std::string> kCases[] = {
      {"LOAD 2 @a", "LOAD: an argument is missing"},
      {"LOAD 2 @a AS", "must include AS and its name"},
      {"LIMIT 0 -1", "LIMIT: expected an integer of at least 0"},
      {"GROUPBY 1 a", "Did you mean `@a`?"},
      {"GROUPBY 2 @a @a", "specified more than once"},
      {"GROUPBY 1 @a LOAD 1 @b", "LOAD cannot follow GROUPBY"},
      {"GROUPBY 1 @a SORTBY 1 @b", "`b` not loaded nor in pipeline"},
      {"GROUPBY 0 REDUCE COLLECT 0", "the reducer 'COLLECT' is not supported"},
      {"GROUPBY 0 REDUCE SUM 0", "takes one property"},
      {"GROUPBY 0 REDUCE QUANTILE 2 @a 2", "from 0 to 1"},
      {"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @a 1001", "from 0 to 1000"},
      {"GROUPBY 0 REDUCE FIRST_VALUE 2 @a BY", "[BY property"},
      {"SORTBY 1 ASC", "but has 'ASC'"},
      {"SORTBY 1 @__score", "add ADDSCORES"},
      {many_steps, "at most 128 steps"}};
  for (const auto& [steps, want] : kCases)
    EXPECT_THAT(RowsOf(steps, {}), ElementsAre(HasSubstr(want))) << steps;
}

}  // namespace
}  // namespace beachdb::search::aggregate::pipeline_test
