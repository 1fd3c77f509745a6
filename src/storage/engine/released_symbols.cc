// What programs call that were compiled against headers of the past and load today's library, by
// the names that their compilers gave: functions that the headers declare no more, or otherwise.
//
// At first Db::NewIterator and Db::ExplainScan took IteratorOptions. Today they take ScanOptions,
// and templates turn the former into the latter.
//
// A method is a function whose first argument is the object: so says the ABI (Itanium C++). They go
// with the soname (cmake/Install.cmake). tests/install/released_symbols.txt lists all there were.
#include <cstdint>

#include "beachdb/db.h"

namespace beachdb {

Iterator NewIterator(const Db* db, const IteratorOptions& options) __asm__(
    "_ZNK7beachdb2Db11NewIteratorERKNS_15IteratorOptionsE");
Result<ScanExplanation> ExplainScan(
    const Db* db, const IteratorOptions& options, ScanOrder order,
    std::uint64_t
        limit) __asm__("_ZNK7beachdb2Db11ExplainScanERKNS_15IteratorOptionsENS_9ScanOrderEm");

Iterator NewIterator(const Db* db, const IteratorOptions& options) {
  return db->NewIterator(options);
}

Result<ScanExplanation> ExplainScan(const Db* db, const IteratorOptions& options, ScanOrder order,
                                    std::uint64_t limit) {
  return db->ExplainScan(options, order, limit);
}

}  // namespace beachdb
