// The writes of the purge, which deletes a shard's foreign keys. daemon/purger.h finds them.
#pragma once

#include "beachdb/result.h"

namespace beachdb::service {

class Call;

// Runs BEACH.SWEEP PURGE from to [key ...], which moves the position of the purge from the engine
// key `from` to `to`. It deletes the given keys, and the foreign bodies and index records in that
// range. The first step also deletes the foreign whole databases. The command does nothing unless
// `from` is the stored position, so a repeated or outdated step is harmless.
Status PurgeStep(Call& call);

}  // namespace beachdb::service
