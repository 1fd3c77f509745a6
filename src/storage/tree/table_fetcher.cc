#include "tree/table_fetcher.h"

#include <algorithm>
#include <utility>

#include "base/out_of_memory.h"

namespace beachdb {

void TableFetcher::Schedule(std::weak_ptr<Table> table) {
  executor_.Schedule(Lane::kFetch, [this, table = std::move(table)] {
    // If an allocation fails, skip the prefetch. A machine that is out of memory has no room in the
    // page cache either.
    static_cast<void>(CatchOutOfMemory("the fetch of a table", [&] {
      has_free_memory_.store(FetchedTablesStayCached());
      if (has_free_memory()) Fetch(table);
      return OkStatus();
    }));
  });
}

void TableFetcher::Fetch(const std::weak_ptr<Table>& wanted) {
  constexpr std::uint64_t kPiece = 4u << 20;
  for (std::uint64_t offset = 0;; offset += kPiece) {
    const std::shared_ptr<Table> table = wanted.lock();
    if (table == nullptr) return;
    if (offset >= table->file_size()) break;
    table->blocks().file().Fetch(offset, std::min(kPiece, table->file_size() - offset));
  }
  fetched_.push_back(wanted);
}

bool TableFetcher::FetchedTablesStayCached() {
  std::erase_if(fetched_, [](const auto& table) { return table.expired(); });
  if (fetched_.empty()) return true;
  const std::shared_ptr<Table> asked = fetched_.front().lock();
  if (asked != nullptr && !asked->blocks().file().IsMostlyCached()) return false;
  std::rotate(fetched_.begin(), fetched_.begin() + 1, fetched_.end());
  return true;
}

}  // namespace beachdb
