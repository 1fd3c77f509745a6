// Keeps the shared library compatible with programs that were compiled against older headers. It
// defines, under their mangled names, functions that the current headers no longer declare.
//
// Db::NewIterator and Db::ExplainScan are exported here with an IteratorOptions parameter. The
// current headers declare them with ScanOptions, and use templates to convert IteratorOptions.
//
// In the Itanium C++ ABI, a method is called like a function whose first argument is the object, so
// free functions can stand in for the methods. They can be removed when the soname changes (see
// cmake/Install.cmake). tests/packages/install/released_symbols.txt lists every released symbol.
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
