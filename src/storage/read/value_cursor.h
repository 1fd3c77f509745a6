// Follows the references that a scan meets, and returns their values.
//
// A scan visits the values of each value table in order, although the tables alternate. The cursor
// therefore keeps a BlockScanner for each of the tables that it used last. A scanner reads ahead
// once the scan has taken several nearby values from its table.
//
// Thread safety: not thread-safe.
// Lifetime: the read state must outlive the cursor.
// Memory: the current value, and for each scanner a read-ahead buffer and a value of up to 64 KiB.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string_view>

#include "beachdb/result.h"
#include "kv/reference.h"
#include "sstable/block_scanner.h"
#include "tree/read_state.h"

namespace beachdb {

// Returns the kCorruption error for a reference whose value is not where it should be. `table` is
// the value table that serves the reference's origin, or nullptr if there is none.
Error LostValue(const TableSlot* table, std::string_view key, Seqno seqno,
                const Reference& reference);

// Returns true if an entry of a value table is the value that the reference with `seqno` stands
// for.
inline bool IsValueOf(const Reference& reference, Seqno seqno, std::uint64_t trailer,
                      std::string_view value) {
  return trailer == PackTrailer(seqno, kSeparatedValue) && value.size() == reference.size;
}

class ValueCursor {
 public:
  ValueCursor(const ReadState& state, ScanKind kind) : state_(state), kind_(kind) {}

  // Returns the value of the reference with this key and seqno. It is valid until the next call.
  Result<std::string_view> Read(std::string_view key, Seqno seqno, const Reference& reference);

  // Returns the work done so far.
  ScanCost cost() const;

 private:
  struct Place {
    Place(const TableSlot& of, std::shared_ptr<Table> open, ScanKind kind)
        : slot(&of), table(std::move(open)), scanner(table->blocks(), kind) {}

    const TableSlot* slot;
    std::shared_ptr<Table> table;
    BlockScanner scanner;
    std::uint32_t block = UINT32_MAX;  // the block that was fetched last; the first fetch is a seek
    std::uint64_t value_bytes = 0;     // the size of the largest value that the scanner may hold
  };

  // Moves the place of `slot` to the front of places_, and creates it if necessary.
  Status Enter(TableSlot& slot);
  void Leave(std::list<Place>::iterator place);

  const ReadState& state_;
  const ScanKind kind_;
  std::list<Place> places_;  // the most recently used comes first
  ScanCost earlier_cost_;    // the work of the places that were left
};

}  // namespace beachdb
