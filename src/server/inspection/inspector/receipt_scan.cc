#include "inspector/receipt_scan.h"

#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "service/keyspace.h"

namespace beachdb::inspector {
namespace {

// One step of an iterator passes any number of deleted records, and cannot be interrupted. The scan
// therefore halves a window until it has few numbers or takes little space.
constexpr std::uint64_t kWindowNumbersMax = 8192;
constexpr std::uint64_t kWindowBytesMax = 128u << 10;
// Skipping an entry is much cheaper than decoding and counting a receipt.
constexpr std::uint64_t kSkippedEntriesPerItem = 8;

// The receipts of some databases whose numbers are in [begin, end).
struct ReceiptWindow {
  std::uint64_t begin;
  std::uint64_t end;
  std::vector<int> databases;
};

Status VisitReceipts(Iterator at, ScanBudget& budget, const ReceiptVisitor& visit,
                     ReceiptScan& scan) {
  for (at.SeekToFirst(); at.Valid() && budget.HasMore(); at.Next()) {
    budget.CountItem();
    const Result<types::Receipt> receipt = types::DecodeReceipt(at.value());
    if (receipt.ok() && service::IsClientKey(receipt->queue)) {
      visit(*receipt);
    } else {
      ++scan.damaged;
    }
  }
  if (at.Valid()) scan.is_complete = false;
  budget.CountItems(1 + at.skipped_entries() / kSkippedEntriesPerItem);
  return at.status();
}

}  // namespace

Result<ReceiptScan> ScanReceipts(const Db& db, const Snapshot& state, ScanBudget budget,
                                 const ReceiptVisitor& visit) {
  ReceiptScan scan;
  ASSIGN_OR_RETURN(const std::optional<std::string> counter,
                   db.Get(types::kLastReceiptKey, {.snapshot = &state}));
  if (!counter) return scan;
  ASSIGN_OR_RETURN(const std::uint64_t last, types::DecodeLastReceipt(*counter));
  std::vector<int> all(service::kDatabases);
  std::iota(all.begin(), all.end(), 0);
  std::vector<ReceiptWindow> windows = {{1, last + 1, all}};
  while (!windows.empty()) {
    const ReceiptWindow window = std::move(windows.back());
    windows.pop_back();
    std::vector<int> crowded;
    for (const int database : window.databases) {
      if (!budget.HasMore()) return ReceiptScan{.is_complete = false, .damaged = scan.damaged};
      const std::string from = types::ReceiptKey(database, window.begin);
      const std::string to = types::ReceiptKey(database, window.end);
      RangeEstimate size;
      if (window.end - window.begin > kWindowNumbersMax) {
        ASSIGN_OR_RETURN(size, db.EstimateRange(from, to));
      }
      if (size.bytes > kWindowBytesMax) {
        crowded.push_back(database);
        continue;
      }
      const ScanOptions options{
          .snapshot = &state, .fill_cache = false, .lower = from, .upper = to};
      RETURN_IF_ERROR(VisitReceipts(db.NewIterator(options), budget, visit, scan));
    }
    if (crowded.empty()) continue;
    const std::uint64_t middle = std::midpoint(window.begin, window.end);
    windows.push_back({window.begin, middle, crowded});
    windows.push_back({middle, window.end, crowded});
  }
  return scan;
}

}  // namespace beachdb::inspector
