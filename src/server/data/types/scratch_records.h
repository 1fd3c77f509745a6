// Keeps records in memory, for code that builds one value only to measure or encode it. It stores
// no expiry times, and has no limits on work or memory. This class is not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/try.h"
#include "types/records.h"

namespace beachdb::types {

class ScratchRecords final : public Records {
 public:
  Result<bool> Get(std::string_view key, std::string& value) override {
    const auto found = all_.find(key);
    if (found != all_.end()) value = found->second;
    return found != all_.end();
  }
  // The scan seeks again at each step, because the visitor may write.
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    std::string low(from);
    std::string high(to);
    for (bool wants_more = true; wants_more && low < high;) {
      const auto begin = all_.lower_bound(low);
      const auto end = all_.lower_bound(high);
      if (begin == end) break;
      const auto [key, value] = *(order == ScanOrder::kForward ? begin : std::prev(end));
      order == ScanOrder::kForward ? low = key + '\0' : high = key;
      ASSIGN_OR_RETURN(wants_more, visit({key, value}));
    }
    return OkStatus();
  }
  Status Put(const Record& record) override {
    all_[std::string(record.key)] = record.value;
    return OkStatus();
  }
  Status Delete(std::string_view key) override {
    all_.erase(std::string(key));
    return OkStatus();
  }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    all_.erase(all_.lower_bound(from), all_.lower_bound(std::max(from, to)));
    return OkStatus();
  }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  InlineLimits inline_limits() const override { return {}; }

 private:
  std::map<std::string, std::string, std::less<>> all_;
  Random random_{0};
};

}  // namespace beachdb::types
