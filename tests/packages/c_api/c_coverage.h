// Checks that the C API in beachdb/c.h covers everything in the public C++ headers, under the names
// that the naming rules of c.h predict. The check only reads the header files.
//
// The tests refer to these rules by number:
//   1. Every public method has a C function. For example, Db::SyncWal is beachdb_sync_wal, and
//      Iterator::Seek is beachdb_iterator_seek.
//   2. Every field of an options struct has a setter, and every field of a report has a getter.
//   3. Every enumerator and constant has a C equivalent. For example, LogOwner::kCaller is
//      BEACHDB_LOG_OWNER_CALLER, and kMaxKeySize is BEACHDB_MAX_KEY_SIZE.
//   4. A class or enumeration that this check does not know is reported as an error.
//
// c_coverage.cc lists the exceptions to these rules, each with its reason.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace beachdb {

// Returns one line per violation, in the form `header: member: what is missing`. The result is
// empty if the C API is complete.
std::vector<std::string> CheckCCoverage(const std::filesystem::path& root);

}  // namespace beachdb
