// Bounds the work of a request that examines an unknown number of items, and reports why the
// request has stopped. All requests that read files share one thread, so none may take long.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"
#include "file_views/json_page.h"
#include "io/clock.h"
#include "service/time_units.h"

namespace beachdb::inspector {

class ScanBudget {
 public:
  static constexpr std::uint64_t kItemsMax = 250'000;
  static constexpr std::uint64_t kNanosMax = 500 * service::kMillisecond;

  explicit ScanBudget(Clock& clock, std::uint64_t items_max = kItemsMax)
      : clock_(clock), items_max_(items_max) {}

  // Returns whether the request may examine another item. The first item is always allowed, so that
  // each page makes progress.
  bool HasMore() {
    if (examined_ >= items_max_) {
      stopped_ = "examine";
    } else if (examined_ > 0 && clock_.MonotonicNanos() >= deadline_) {
      stopped_ = "time";
    }
    return stopped_.empty();
  }
  void CountItem() { ++examined_; }
  void CountItems(std::uint64_t items) { examined_ += items; }
  // Allows the full number of items again, but no more time.
  void RenewItems() {
    examined_ = 0;
    stopped_ = {};
  }

  // Returns the fields "next", "stopped" and "examined" of a reply. `next` is nullopt if the scan
  // is complete. A scan that stops within its budget has filled its page.
  JsonObject Progress(const std::optional<std::string>& next) const {
    return JsonObject()
        .Raw("next", JsonTextOrNull(next))
        .Raw("stopped", next ? JsonQuote(stopped_.empty() ? "limit" : stopped_) : "null")
        .Add("examined", examined_);
  }

 private:
  Clock& clock_;
  const std::uint64_t items_max_;
  const std::uint64_t deadline_ = clock_.MonotonicNanos() + kNanosMax;
  std::uint64_t examined_ = 0;
  std::string_view stopped_;
};

}  // namespace beachdb::inspector
