// Lists all keys that a request names. The command table describes most of them, but not the key
// after the option STORE of SORT, GEORADIUS and GEORADIUSBYMEMBER. A pipeline does not add the
// prefix of the database to that key, so the handler does.
#pragma once

#include <cstddef>
#include <string_view>

#include "service/command_spec.h"
#include "service/keyspace.h"

namespace beachdb::service {

// Returns the index from which the command may have STORE or STOREDIST followed by a key, or 0 if
// it has no such option.
inline std::size_t FirstStoreOption(const CommandSpec& spec) {
  if (!spec.has(kKeepsSource)) return 0;
  if (spec.name == "sort") return 2;
  if (spec.name == "georadiusbymember") return 5;
  return spec.name == "georadius" ? 6 : 0;
}
// Returns the index of the key after the last such option, or 0 if there is none.
std::size_t FindStoreKey(const CommandSpec& spec, Arguments args);

// Calls `visit` with the index of each key, and with that key as the client has sent it.
// REQUIRES: `args` fits the arity of `spec`.
template <typename Visit>
void VisitRequestKeys(const CommandSpec& spec, Arguments args, KeyForm form, const Visit& visit) {
  const KeyIndexes keys = spec.KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i))
    visit(i, form == KeyForm::kAsStored ? ClientKey(args[i]) : args[i]);
  if (const std::size_t i = FindStoreKey(spec, args); i != 0) visit(i, args[i]);
}

}  // namespace beachdb::service
