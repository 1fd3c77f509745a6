// Writes large values to value tables. Each value is stored under the key and seqno of its put, in
// a block of its own. The tables have no filter, because every lookup in them finds its key.
//
// Thread safety: not thread-safe.
// Lifetime and errors: the same as for TableWriter.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "beachdb/result.h"
#include "compaction/table_writer.h"
#include "kv/internal_key.h"
#include "kv/reference.h"

namespace beachdb {

class ValueWriter {
 public:
  // The tables get the size, compression and I/O mode of output.separation.
  ValueWriter(OutputContext& output, TableJob job);

  // Adds a value, and returns the reference to it. See TableWriter::Add for `warm` and the order.
  Result<Reference> Add(std::string_view user_key, Seqno seqno, std::string_view value, bool warm);

  // These functions work like those of TableWriter. They store the tables in result.value_tables.
  // Each table serves its own file number as the only origin.
  Status Finish(JobResult& result);
  Status Close(JobResult& result);
  void Keep() { writer_.Keep(); }

 private:
  Status Describe(Result<std::vector<FileMetadata>> files, JobResult& result);

  const Compression compression_;
  TableWriter writer_;
  ReferenceCounts written_;
};

}  // namespace beachdb
