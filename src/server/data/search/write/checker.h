// Verifies an index: it computes the records of each document again, compares them with the stored
// ones, and finds surplus records by counting. Its memory does not grow with the index.
#pragma once

#include <functional>
#include <string>

#include "beachdb/result.h"
#include "search/catalog.h"
#include "search/store.h"

namespace beachdb::search {

// Passes each problem to `note`. It returns an error only if it cannot read the records.
// REQUIRES: the store shows one state, and shows the hashes whose fields have all expired.
Status CheckIndex(Store& store, const Index& index, const std::function<void(std::string)>& note);

}  // namespace beachdb::search
