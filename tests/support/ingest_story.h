// Simulates power cuts during Db::Ingest and bulk loads. It covers tables that are copied, tables
// that are moved, and tables that are written directly into the database directory.
#pragma once

#include <string>

namespace beachdb {

// Returns a description of the first power cut that violates a guarantee, or an empty string if
// there is none.
std::string CutAroundIngest();

}  // namespace beachdb
