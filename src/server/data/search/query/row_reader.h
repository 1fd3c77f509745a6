// Reads the stored rows of the documents that a query asks for. A step of a scan costs far less
// than a lookup, so the reader scans ahead while the IDs ascend in small steps.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/index_keys.h"
#include "types/records.h"

namespace beachdb::search {

class RowReader {
 public:
  // Returns the row, which is valid until the next call, or nullopt if there is none.
  // REQUIRES: the rows have not changed since the first call.
  Result<std::optional<std::string_view>> Read(types::Records& records, const IndexKeys& keys,
                                               DocumentId id);

 private:
  struct RowAhead {
    DocumentId id;
    std::size_t offset;  // in bytes_ahead_
    std::size_t size;
  };

  Status ReadAhead(types::Records& records, const IndexKeys& keys, DocumentId from);

  // A run is a series of calls whose IDs ascend in small steps.
  DocumentId first_of_run_ = 0;
  DocumentId latest_ = 0;
  std::uint64_t run_calls_ = 0;
  std::vector<RowAhead> ahead_;
  std::size_t passed_ = 0;  // the number of rows in ahead_ with IDs below latest_
  std::string bytes_ahead_;
  std::string looked_up_;
};

}  // namespace beachdb::search
