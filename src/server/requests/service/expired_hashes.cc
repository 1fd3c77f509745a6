#include "service/expired_hashes.h"

#include "base/try.h"

namespace beachdb::service {

Result<Found> UnlessFieldsExpired(Call& call, std::string_view key, Value metadata) {
  if (!call.HasExpired(types::ExpiryOfHash(metadata.bytes).all_fields_ms)) return Found(metadata);
  if (!call.in_turn() || !call.command.spec->writes()) return Found();
  // This collection does not count as stored, so it removes only the body. The metadata is deleted
  // as a cleanup, because a client may have begun to watch the key after it expired.
  types::Collection hash(call.records(), key, types::Type::kHash);
  ASSIGN_OR_RETURN(hash.metadata, types::DecodeMetadata(metadata.bytes));
  call.service.metrics.info.Add(InfoCounters::Name::kExpiredFields, hash.metadata.count);
  RETURN_IF_ERROR(hash.Remove());
  RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = key, .is_cleanup = true}));
  RETURN_IF_ERROR(call.Notify(kHashEvent, "hexpired", key));
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "del", key));
  return Found();
}

}  // namespace beachdb::service
