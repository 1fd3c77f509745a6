// Keeps a recovery from filling a bounded cache beyond maxmemory. Eviction would then delete the
// recovered keys again, together with keys that the accident has spared.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "search/catalog.h"
#include "service/eviction/eviction_options.h"
#include "undo/decision.h"
#include "undo/definitions.h"
#include "undo/live_server.h"

namespace beachdb::undo {

// A default object has no limit.
class CacheSpace {
 public:
  // Reads the server's options for eviction, and the size of its cache. The server must outlive the
  // result.
  static Result<CacheSpace> Ask(LiveServer& server);

  // Returns whether the cache has space for `value` in the place of `change.after`. If so, that
  // space is no longer free.
  Result<bool> Take(const KeyChange& change, const types::Contents& value);
  // Works like Take for the records of an index, which replaces any index with its name. It reads
  // all documents that the index covers.
  Result<bool> TakeIndex(const Definition& definition);
  bool has_limit() const { return options_.is_on(); }
  // Returns the cause and the remedy for a key or index that does not fit.
  std::string Refusal() const;

 private:
  // Returns an estimate of the bytes that the key counts towards maxmemory.
  Result<std::int64_t> CountedBytes(const KeyChange& change, const types::Contents& value);
  // Returns the indexes that the database had at the first call. The result is never null.
  Result<const std::vector<search::Index>*> IndexesOf(int database);
  // Returns an estimate of the bytes that the index adds to the cache with the live documents.
  Result<std::int64_t> MeasureIndex(const search::Index& index);
  bool TakeBytes(std::int64_t bytes);

  LiveServer* server_ = nullptr;
  std::map<int, std::vector<search::Index>> indexes_;  // by database
  service::EvictionOptions options_;
  std::int64_t free_bytes_ = 0;
};

}  // namespace beachdb::undo
