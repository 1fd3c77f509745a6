// Decides what a starting server does with the files of Redis. A file is *new* if Redis would read
// it with this configuration, and the marker does not list it as loaded or written.
//
//   A standalone server has                  New files are
//   no database and no marker                loaded
//   nothing beyond its last snapshot         loaded, and replace the database
//   later writes, or a marker alone          refused, unless the user has requested the load
//
// A node of a cluster loads nothing. It refuses new files before it is a member, and once it has
// saved a snapshot of its own. Otherwise it warns of them.
#pragma once

#include <functional>
#include <string>

#include "beachdb/result.h"
#include "service/service.h"

namespace beachdb::predecessor {

// Each function may be empty.
struct TakeoverChecks {
  std::function<bool()> should_stop = {};
  // Refuses a data directory that must not be served. A requested load runs before it.
  std::function<Status()> check_directory = {};
  // Returns kConflict if the server's archive holds data, which a new database cannot continue.
  std::function<Status()> check_archive_is_unused = {};
};

// The server must not start after an error, which is kShutDown if `should_stop` has returned true.
// REQUIRES: the node's database is not open.
Status TakeOverFromRedis(service::Service& node, const TakeoverChecks& checks);

// Returns a clause for the error of a damaged database, which says how to load Redis's files
// instead. It is empty if there are none.
std::string OfferOfSnapshot(service::Service& node);

}  // namespace beachdb::predecessor
