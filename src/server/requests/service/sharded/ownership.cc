#include "service/sharded/ownership.h"

#include "server_base/slots.h"
#include "service/keyspace.h"
#include "service/shard.h"
#include "service/write/write_set.h"
#include "types/receipt.h"

namespace beachdb::service {

bool OwnsKeysOf(const Shard& shard, int database) {
  return !shard.layout || shard.layout->IsHashed(database) ||
         cluster::SlotsOf(shard.number).Contains(cluster::HomeSlot(database));
}

// A range of clients' keys never extends beyond one database.
bool IsForeignRange(const Shard& shard, std::string_view from) {
  return shard.layout && IsClientKey(from) && !OwnsKeysOf(shard, DatabaseOf(from));
}

bool IsForeignReceipt(const Shard& shard, std::string_view key, std::string_view value) {
  if (!shard.layout || !key.starts_with(types::kLastReceiptKey)) return false;
  const Result<types::Receipt> receipt = types::DecodeReceipt(value);
  return receipt.ok() && !shard.Owns(receipt->queue);
}

bool IsForeign(const Shard& shard, const Change& change) {
  if (change.what == Change::What::kDeleteRange) return IsForeignRange(shard, change.key);
  return change.what < Change::What::kDeleteRange && !shard.Owns(change.key);
}

}  // namespace beachdb::service
