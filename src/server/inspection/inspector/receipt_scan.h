// Finds the open receipts among the deleted ones, of which a busy server has millions.
#pragma once

#include <cstdint>
#include <functional>

#include "beachdb/db.h"
#include "beachdb/result.h"
#include "inspector/scan_budget.h"
#include "types/receipt.h"

namespace beachdb::inspector {

struct ReceiptScan {
  bool is_complete = true;
  std::uint64_t damaged = 0;  // the receipts that could not be decoded
};

using ReceiptVisitor = std::function<void(const types::Receipt&)>;

// Visits the receipts of all databases until the budget ends. Deleted receipts also count against
// the budget. The scan begins with the recent numbers, where nearly all open receipts are.
Result<ReceiptScan> ScanReceipts(const Db& db, const Snapshot& state, ScanBudget budget,
                                 const ReceiptVisitor& visit);

}  // namespace beachdb::inspector
