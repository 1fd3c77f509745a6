// Checks that an export omits no jobs. It cannot hold the open receipts of job queues, because a
// load would then double every running job.
#pragma once

#include "beachdb/result.h"
#include "service/keyspace.h"
#include "tools/beach/commands.h"
#include "tools/beach/database_use.h"
#include "tools/cli/consent.h"

namespace beachdb::tools {

// Asks `consent` if a queue in `exported` has an open receipt. The range holds the keys of the
// database that --select names, or else the stored keys of all databases.
Status CheckNoReceipts(const Common& common, DatabaseUse& db, const service::KeyRange& exported,
                       Consent& consent);

}  // namespace beachdb::tools
