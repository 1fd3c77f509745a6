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
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "connection.h"
#include "gil.h"

namespace beachdb::python {

// Selects what a scan returns for each record.
enum class ScanOutput : std::uint8_t { kKeys, kValues, kItems };

struct ScanPlan {
  ScanOutput output = ScanOutput::kItems;
  ScanOrder order = ScanOrder::kForward;
  std::uint64_t limit = UINT64_MAX;  // the maximum number of records
  std::size_t space_size =
      0;  // the size of the keyspace's prefix, which the scan removes from keys
};

class Scan : public Dependent {
 public:
  // Starts a scan with the new `iterator`. If the iterator belongs to a transaction, the caller
  // holds `transaction_mutex` (see transaction_handle.h), and the scan locks it for each later use.
  Scan(std::shared_ptr<Connection> owner, Iterator iterator, const ScanPlan& plan,
       std::shared_ptr<std::mutex> transaction_mutex = nullptr);
  ~Scan() override;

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
  // Locks the mutex of the transaction, if there is one.
  std::unique_lock<std::mutex> LockTransaction() const;
  void DestroyIterator();

  const ScanOutput output_;
  const ScanOrder order_;
  const std::size_t space_size_;
  const std::shared_ptr<std::mutex> transaction_mutex_;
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
