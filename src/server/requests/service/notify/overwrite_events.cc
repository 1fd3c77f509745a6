#include "service/notify/overwrite_events.h"

#include "base/try.h"
#include "service/call.h"

namespace beachdb::service {
namespace {

Status PublishOverwrite(Call& call, std::string_view key, types::Type before, types::Type after) {
  RETURN_IF_ERROR(call.Notify(kOverwrittenEvent, "overwritten", key));
  return before == after ? OkStatus() : call.Notify(kTypeChangedEvent, "type_changed", key);
}

}  // namespace

Result<std::optional<types::Type>> TypeForOverwriteEvents(Call& call, std::string_view key) {
  if ((call.shard().keyspace_events & kOverwriteEvents) == 0) return std::optional<types::Type>();
  ASSIGN_OR_RETURN(const Found value, call.InspectKey(key));
  if (!value) return std::optional<types::Type>();
  return value->is_metadata ? types::TypeOfMetadata(value->bytes) : types::Type::kString;
}

Status NotifyBeforeOverwrite(Call& call, std::string_view key, types::Type type) {
  ASSIGN_OR_RETURN(const auto old_type, TypeForOverwriteEvents(call, key));
  return old_type ? PublishOverwrite(call, key, *old_type, type) : OkStatus();
}

Status NotifyAfterOverwrite(Call& call, std::string_view key, std::optional<types::Type> old_type) {
  if (!old_type) return OkStatus();
  ASSIGN_OR_RETURN(const auto type, TypeForOverwriteEvents(call, key));
  return type ? PublishOverwrite(call, key, *old_type, *type) : OkStatus();
}

Status RemoveForReplacement(Call& call, std::string_view key, const Value& value) {
  const bool is_needed = value.is_metadata || (call.shard().keyspace_events & kNewKeyEvent) != 0;
  return is_needed ? call.Remove(key, value) : OkStatus();
}

}  // namespace beachdb::service
