// A store that is opened by its first request, so that its settings and keys may arrive after the
// start of a server. Until it is open, each request tries again, and fails with the opener's error.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::objects {

// `open` must not wait for the network, because Cancel waits for it.
std::unique_ptr<ObjectStore> MakeDeferredStore(
    std::string url, std::function<Result<std::unique_ptr<ObjectStore>>()> open);

}  // namespace beachdb::objects
