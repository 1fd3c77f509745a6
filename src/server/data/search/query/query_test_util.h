// An index of hashes in memory, on which tests and the fuzzer run queries in slices of any length.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/try.h"
#include "search/query/ranking.h"
#include "search/write/indexer.h"
#include "types/memory_records_test_util.h"

namespace beachdb::search {

class MemoryIndex final : public Store, public TimeSlice {
 public:
  struct Answer {
    friend bool operator==(const Answer&, const Answer&) = default;

    std::uint64_t total = 0;
    std::vector<std::pair<DocumentId, double>> hits;  // with their scores
  };

  // Spaces separate the arguments of FT.CREATE.
  explicit MemoryIndex(std::string_view definition =
                           "SCHEMA f TEXT t TAG INDEXMISSING n NUMERIC g GEO "
                           "v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2") {
    std::vector<std::string_view> arguments;
    while (!definition.empty()) {
      const std::string_view word =
          arguments.emplace_back(definition.substr(0, definition.find(' ')));
      definition.remove_prefix(std::min(word.size() + 1, definition.size()));
    }
    index_ = CreateIndex(memory, 0, "i", Schema::Parse(arguments).value()).value();
  }

  const Index& index() const { return index_; }

  void Remove(const std::string& key) {
    CHECK(memory.Open(key, types::Type::kHash).value().Remove().ok());
    CHECK(Indexer(*this, index_).Reindex(key).ok());
  }

  void Add(const std::string& key,
           std::initializer_list<std::pair<std::string_view, std::string>> fields) {
    types::Hash hash = types::Hash::Open(memory.Open(key, types::Type::kHash).value()).value();
    for (const auto& [name, value] : fields) CHECK(hash.Put(name, value).ok());
    CHECK(hash.Save().ok());
    CHECK(Indexer(*this, index_).Reindex(key).ok());
  }

  // Returns the first ten hits. `memory` then holds the counts of this query alone.
  Result<Answer> Search(std::string_view text, std::string_view sort_by = {}, int dialect = 2) {
    memory.accesses = memory.scans = slices = most_accesses_in_slice = 0;
    const QueryOptions options{.dialect = dialect, .parameters = {{"q", parameter}}};
    ASSIGN_OR_RETURN(const Query query, Query::Parse(text, index_.schema, options));
    CHECK(!query.Describe(index_.schema).empty());
    Ranking::Order order{.count = 10};
    if (!sort_by.empty()) {
      ASSIGN_OR_RETURN(order.key, SortKey::Of(index_.schema, query, sort_by, true));
    }
    QueryContext context(index_, QueryContext::Purpose::kExplain);
    Ranking ranking(context, query, order);
    for (bool is_done = false; !is_done; ++slices) {
      steps_ = 0;
      const std::uint64_t accesses_before = memory.accesses;
      context.Enter(*this);
      ASSIGN_OR_RETURN(is_done, ranking.Run());
      context.Leave();
      most_accesses_in_slice =
          std::max<std::uint64_t>(most_accesses_in_slice, memory.accesses - accesses_before);
    }
    accounts.assign(context.clauses().begin(), context.clauses().end());
    Answer answer{ranking.total(), {}};
    for (const Hit& hit : ranking.hits()) answer.hits.emplace_back(hit.match.id, hit.match.score);
    return answer;
  }

  types::Records& records() override { return memory; }
  Result<std::optional<types::Record>> Find(std::string_view key) override {
    const auto found = memory.all.find(key);
    if (found == memory.all.end()) return std::optional<types::Record>();
    ++memory.accesses;
    return std::optional(types::Record{found->first, found->second.value, 0, true});
  }
  Status ScanKeys(std::string_view /*from*/, std::string_view /*to*/,
                  const types::RecordVisitor& /*visit*/) override {
    return Error(Code::kNotSupported, "a query must not scan the keys of clients");
  }
  std::uint64_t now_ms() const override { return 1; }
  bool HasExpired(std::uint64_t /*expires_at_ms*/) override { return false; }

  Store& store() override { return *this; }
  bool IsOver() override { return ++steps_ > steps_per_slice; }
  Status Spend(std::uint64_t units) override { return records().Spend(units); }
  Status Retain(std::size_t /*bytes*/) override { return OkStatus(); }

  types::MemoryRecords memory{1};
  std::string parameter = "aa";   // the value of $q
  std::vector<Account> accounts;  // of the clauses of the latest query
  std::uint64_t steps_per_slice = UINT64_MAX;
  std::uint64_t slices = 0;
  std::uint64_t most_accesses_in_slice = 0;

 private:
  Index index_;
  std::uint64_t steps_ = 0;
};

}  // namespace beachdb::search
