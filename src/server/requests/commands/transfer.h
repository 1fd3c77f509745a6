// The two commands through which `beach` exports and loads collections.
#pragma once

#include <cstddef>

#include "service/call.h"

namespace beachdb::service {

// Implements BEACH.STORED, which reads the metadata or the body of a collection, or the receipts,
// at the snapshot of an open scan. It does not move the scan. BEACH.STORED SCRIPTS replies whether
// any script is stored, and BEACH.STORED LIBRARIES with the texts of the libraries of functions.
Status ReadStored(Call& call);
// The state of a logical database that BEACH.STORED reads.
struct StoredSource {
  const Db& db;
  const Snapshot& state;
  int database;
};
// Replies to BEACH.STORED, whose one to four arguments after the scan start at argument i.
Status ReplyStoredRecords(Call& call, const StoredSource& source, std::size_t i);
// Implements BEACH.IMPORT. The first chunk of a collection replaces the key, and later chunks
// extend the collection (see types/transfer/chunk.h).
Status ImportChunk(Call& call);

}  // namespace beachdb::service
