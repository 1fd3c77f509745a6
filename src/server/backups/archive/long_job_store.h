// Lets a long job, such as a restore or the upload of a backup, outlast an outage of its store.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb::archive {

inline constexpr std::uint64_t kOutageMinutesMax = 5;

// The hooks run on the threads that send the requests.
struct LongJobHooks {
  std::function<void(const std::string&)> say;  // reports that an outage has begun or ended
  // This optional hook is called often during an outage. Its error ends the wait.
  std::function<Status()> may_wait = {};
};

// Returns a store that repeats each request that fails with kIoError for up to kOutageMinutesMax.
// It does so only after one request has succeeded, so a wrong address still fails quickly, and no
// longer once it has given up. A directory is returned unchanged, because its errors last.
std::unique_ptr<objects::ObjectStore> ForLongJob(std::unique_ptr<objects::ObjectStore> store,
                                                 Clock& clock, LongJobHooks hooks);

}  // namespace beachdb::archive
