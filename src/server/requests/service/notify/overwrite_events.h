// Publishes "overwritten" and "type_changed" for the commands that replace a key's whole value.
// The functions that publish read the key only if one of the two classes is on.
#pragma once

#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "types/metadata.h"

namespace beachdb::service {

class Call;
struct Value;

// Publishes the events for a key that is about to get a value of `type`.
Status NotifyBeforeOverwrite(Call& call, std::string_view key, types::Type type);

// As in Redis, RENAME, COPY and RESTORE publish the events after their own. They call the first
// function before they write, and pass its result to the second.
Result<std::optional<types::Type>> TypeForOverwriteEvents(Call& call, std::string_view key);
Status NotifyAfterOverwrite(Call& call, std::string_view key, std::optional<types::Type> old_type);
// Deletes the value that one of those three commands replaces, so that the key counts as new. A
// plain string is left to be overwritten, unless the event "new" is on.
Status RemoveForReplacement(Call& call, std::string_view key, const Value& value);

}  // namespace beachdb::service
