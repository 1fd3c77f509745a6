#include "tools/beach/export_receipts.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "text/numbers.h"
#include "tools/beach/remote.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {
namespace {

using QueueVisitor = std::function<void(std::string_view stored_key)>;

Status VisitQueuesOfStoredReceipts(types::Records& records, const QueueVisitor& visit) {
  return records.Scan(types::ReceiptKey(0, 0), types::kReceiptsEnd, ScanOrder::kForward,
                      [&](const types::Record& record) -> Result<bool> {
                        ASSIGN_OR_RETURN(const auto receipt, types::DecodeReceipt(record.value));
                        visit(receipt.queue);
                        return true;
                      });
}

Status VisitQueuesOfListedReceipts(Remote& server, const QueueVisitor& visit) {
  const Error malformed(Code::kIoError, "the server sent a malformed list of receipts");
  std::string cursor = "0";
  do {
    ASSIGN_OR_RETURN(const Answer page, server.Ask({"BEACH.RECEIPTS", "LIST", "CURSOR", cursor}));
    if (page.items.size() != 2 || !page.items[0].bytes) return malformed;
    for (const Answer& receipt : page.items[1].items) {
      // The map starts with the fields db and queue.
      if (receipt.items.size() < 4) return malformed;
      const std::int64_t database = receipt.items[1].integer.value_or(-1);
      if (database < 0 || database >= service::kDatabases) return malformed;
      visit(service::StoredKey(static_cast<int>(database), receipt.items[3].bytes.value_or("")));
    }
    cursor = *page.items[0].bytes;
  } while (cursor != "0");
  return OkStatus();
}

Result<std::uint64_t> CountAllReceipts(const Common& common, DatabaseUse& db) {
  if (common.remote != nullptr) return rdb_keys::CountRemoteReceipts(*common.remote);
  types::SnapshotRecords records(db.local());
  return types::CountReceipts(records);
}

// Only an admin may list a server's receipts, whereas every reader may count them all.
Result<std::uint64_t> CountExportedReceipts(const Common& common, DatabaseUse& db,
                                            const service::KeyRange& exported) {
  ASSIGN_OR_RETURN(const std::uint64_t all, CountAllReceipts(common, db));
  if (all == 0 || (!common.has_select && exported.Contains({}))) return all;
  std::uint64_t count = 0;
  const auto add = [&](std::string_view stored_key) {
    if (common.has_select && service::DatabaseOf(stored_key) != common.client.database) return;
    const std::string key(common.has_select ? service::ClientKey(stored_key) : stored_key);
    if (exported.Contains({key, key + '\0'})) ++count;
  };
  if (common.remote != nullptr) {
    RETURN_IF_ERROR(VisitQueuesOfListedReceipts(*common.remote, add));
  } else {
    types::SnapshotRecords records(db.local());
    RETURN_IF_ERROR(VisitQueuesOfStoredReceipts(records, add));
  }
  return count;
}

}  // namespace

Status CheckNoReceipts(const Common& common, DatabaseUse& db, const service::KeyRange& exported,
                       Consent& consent) {
  const Result<std::uint64_t> count = CountExportedReceipts(common, db, exported);
  if (!count.ok()) {
    return consent.Ask("the open receipts, whose jobs are not exported, cannot be counted: " +
                           count.error().message(),
                       "use a backup", count.error().code());
  }
  if (*count == 0) return OkStatus();
  return consent.Ask(
      fmt::format("the jobs of {} are not exported", Counted(*count, "open receipt")),
      "stop the workers and wait until BEACH.RECEIPTS LIST is empty, use a backup");
}

}  // namespace beachdb::tools
