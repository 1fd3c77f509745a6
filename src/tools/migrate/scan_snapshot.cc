#include "tools/migrate/scan_snapshot.h"

#include <iterator>
#include <utility>

#include "base/try.h"
#include "text/numbers.h"
#include "tools/migrate/server_data.h"

namespace beachdb::tools {

Status ScanSnapshot::Start(Consent& consent, std::vector<std::string>& gaps) {
  for (RedisNode& node : nodes_.all) {
    ASSIGN_OR_RETURN(const auto databases, ListDatabases(node.connection));
    for (const std::int64_t database : databases) parts_.push_back({&node.connection, database});
  }
  ASSIGN_OR_RETURN(const Libraries libraries, ReadLibraries(nodes_, gaps));
  for (const auto& [name, code] : libraries) file_.AddLibrary(code);
  ASSIGN_OR_RETURN(const auto indexes, ReadIndexes(nodes_, IndexCopy::kKnown, consent, gaps));
  for (const rdb_keys::IndexDefinition& index : indexes)
    file_.AddAuxField(rdb_keys::kIndexField, index.Encode());
  ASSIGN_OR_RETURN(const std::uint64_t receipts, CountOpenReceipts(nodes_));
  if (receipts == 0) return OkStatus();
  gaps.push_back("the copy lacks the jobs of " + Counted(receipts, "open receipt"));
  return consent.Ask(gaps.back(), "stop the workers and wait until BEACH.RECEIPTS LIST is empty");
}

Result<std::size_t> ScanSnapshot::Read(std::span<char> out) {
  for (;;) {
    const std::size_t got = file_.Read(out);
    if (got > 0 || has_ended_) return got;
    RETURN_IF_ERROR(Advance());
  }
}

Status ScanSnapshot::Advance() {
  if (parts_.empty()) {
    file_.End();
    has_ended_ = true;
    return OkStatus();
  }
  Part& part = parts_.front();
  if (!keys_.empty()) {
    ASSIGN_OR_RETURN(const auto dumped, part.dumper.DumpSome(*part.redis, part.database, keys_));
    for (const DumpedKey& key : dumped) RETURN_IF_ERROR(file_.AddKey(part.database, key));
    keys_.erase(keys_.begin(), keys_.begin() + std::ssize(dumped));
  } else if (part.is_scanned) {
    parts_.pop_front();
  } else {
    ASSIGN_OR_RETURN(ScanPage page, ScanPage::Read(*part.redis, part.database, part.cursor));
    keys_ = std::move(page.keys);
    part.cursor = std::move(page.cursor);
    part.is_scanned = part.cursor == "0";
  }
  return OkStatus();
}

}  // namespace beachdb::tools
