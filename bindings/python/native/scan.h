// A Scan implements the Python iterator over a range of keys.
//
// The scan copies records into a buffer without the GIL, and then returns them one at a time. The
// number of records in each fill doubles, so a short scan reads little more than it needs, and a
// long scan rarely releases the GIL.
//
// Thread safety: several threads may share a scan, and each record goes to one of them. All methods
// require the GIL, and raise Python exceptions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "connection.h"
#include "gil.h"
#include "reader.h"

namespace beachdb::python {

// Selects what a scan returns for each record.
enum class ScanOutput : std::uint8_t { kKeys, kValues, kItems };

class Scan : public Dependent {
 public:
  // Starts a scan of at most `limit` records within `bounds`, in the state that `reader` sees now.
  Scan(const Reader& reader, ScanOptions bounds, ScanOutput output, ScanOrder order,
       std::uint64_t limit);

  // Returns the next key, value or pair, or a null object at the end of the range.
  nanobind::object Next();

  // Consumes the remaining records, and returns their number.
  std::uint64_t Count();

  // Frees the iterator. Later calls of Next raise ClosedError.
  void Close();

  void Release() override;

 private:
  struct Sizes {
    std::uint32_t key;
    std::uint32_t value;
  };

  // Returns true if the buffer holds a record, and false at the end of the range. Fills the buffer
  // if necessary, and then runs Python's signal handlers.
  bool HasRecord();
  // These functions replace the contents of the buffer with the next records. The first one
  // releases the GIL and calls the second.
  void FillWithoutGil();
  void Fill();
  void Step();

  const ScanOutput output_;
  const ScanOrder order_;
  bool closed_ = false;
  // While a fill is running, only the thread that runs it may use the fields below.
  CallCount fills_;
  std::optional<Iterator> iterator_;  // on the last record that was copied; empty after the end
  bool positioned_ = false;
  std::uint64_t remaining_;  // the number of records that the limit still allows
  std::size_t fill_records_ = 1;
  Status status_;  // the error that ended the scan; it is raised after the buffered records
  std::string buffer_;
  std::vector<Sizes> records_;
  std::size_t next_record_ = 0;
  std::size_t next_offset_ = 0;
};

}  // namespace beachdb::python
