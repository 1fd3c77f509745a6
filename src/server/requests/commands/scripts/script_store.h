// Stores scripts in the database, so that EVALSHA finds them on every node and after a restart.
//
//   Key, after \xff\xff s   Value
//   k <digest>              "L" if SCRIPT LOAD stored the script, or "E" if only EVAL did
//   t <digest>              the script's text
//   q <slot>                the digest of a script that EVAL stored; the slot is a decimal number
//   n                       the slot that EVAL uses next
//
// A digest is 40 hexadecimal digits. The text has a record of its own, so that EVALSHA of a
// compiled script does not read it. The slots form a ring: when EVAL reuses one, it deletes the
// slot's script unless SCRIPT LOAD has stored that too. It passes over the slots of recently used
// scripts (see RecentScripts in script_runtime.h).
//
// All functions require a command that runs on the sequencer.
#pragma once

#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "scripts/source.h"
#include "service/call.h"

namespace beachdb::service {

enum class StoredBy : char { kEval = 'E', kLoad = 'L' };

Result<bool> IsScriptStored(Call& call, const scripts::Digest& digest);
// Works like IsScriptStored, and also protects the script from the next evictions.
Result<bool> UseScript(Call& call, const scripts::Digest& digest);
// Returns the text of a script, or nullopt if it is not stored. See Call for the text's lifetime.
Result<std::optional<std::string_view>> ReadScript(Call& call, const scripts::Digest& digest);
// Stores a script. It writes nothing if the script is already stored for at least as long.
Status StoreScript(Call& call, const scripts::Digest& digest, std::string_view text, StoredBy by);
Status DeleteAllScripts(Call& call);

}  // namespace beachdb::service
