// Gives the types access to the records as one command sees them. On the sequencer that is the
// database under the writes of the pending turns. On any other thread it is a snapshot, and only
// the reads may be used. Each access counts against the command's limits on work and memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resident/prefetched_pages.h"
#include "service/limits/budget.h"
#include "types/records.h"

namespace beachdb::service {

class Call;
class Evaluator;

// Returns whether the option max-value-size concerns this record of a body. It does not concern the
// nodes of a count tree, the records of an index, or an element that a metadata record could have
// held.
bool IsLimitedElement(const types::Record& record);

class CallRecords final : public types::Records {
 public:
  CallRecords(Call& call, Evaluator& evaluator) : call_(call), evaluator_(evaluator) {}

  Result<bool> Get(std::string_view key, std::string& value) override;
  // The range may also hold the keys of clients. The scan omits those that have expired.
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override {
    std::uint64_t skips = 0;
    return ScanAfter(from, to, order, skips, visit);
  }
  Status ScanAfter(std::string_view from, std::string_view to, ScanOrder order,
                   std::uint64_t& skips, const types::RecordVisitor& visit) override {
    return ScanWith(types::ScanValues::kRead, from, to, order, skips, visit);
  }
  Status ScanKeys(std::string_view from, std::string_view to, ScanOrder order,
                  const types::RecordVisitor& visit) override {
    std::uint64_t skips = 0;
    return ScanWith(types::ScanValues::kSkip, from, to, order, skips, visit);
  }
  void Prefetch(std::span<const std::string_view> keys) override;
  Status Put(const types::Record& record) override;
  Status Delete(std::string_view key) override;
  Status DeleteRange(std::string_view from, std::string_view to) override;
  Status Spend(std::uint64_t units) override;
  Status Hold(std::size_t bytes) override;
  Random& random() override;
  types::InlineLimits inline_limits() const override;
  std::vector<std::string>* PopCandidates(std::uint64_t id) override;
  types::BodyCache* body_cache() override;
  bool is_snapshot() const override;

 private:
  Status ScanWith(types::ScanValues values, std::string_view from, std::string_view to,
                  ScanOrder order, std::uint64_t& skips, const types::RecordVisitor& visit);
  bool may_use_pages() const;
  // Returns the place of the key, whose page is null if the engine must be read.
  PrefetchedPages::Place FindPage(std::string_view key);

  Call& call_;
  Evaluator& evaluator_;
  std::size_t held_bytes_ = 0;
  int page_loads_left_ = 16;      // Loads do not count as work, so this number limits their time.
  std::optional<Charge> charge_;  // Most commands hold too little to need one.
};

}  // namespace beachdb::service
