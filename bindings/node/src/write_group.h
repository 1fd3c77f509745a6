// A WriteGroup holds the writes that JavaScript has collected, and commits them with one call of
// Db::WriteMany. Each write is a batch of its own, which succeeds or fails on its own.
//
// lib/operations.js encodes a group as a sequence of operations. Each starts with one byte:
//
//   kind  operation        fields
//      1  put              key, value
//      2  put with a TTL   key, value, 8-byte expiry time in milliseconds (a double)
//      3  delete           key
//      4  if absent        key
//      5  if equal         key, value
//      6  if unchanged     key, 4-byte number of a snapshot
//      7  end of a buffered batch
//      8  end of a synced batch
//
// A key or value is a 4-byte size followed by the bytes. Numbers are little-endian.
//
// Thread safety: one thread at a time may use a WriteGroup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "beachdb/db.h"
#include "js.h"

namespace beachdb::addon {

class WriteGroup {
 public:
  void Commit(Db& db);

  // Returns undefined if the last Commit wrote every batch. Otherwise it returns the array
  // [index, error, index, error, ...] of the batches that failed.
  napi_value Errors(const Js& js) const;

  std::string encoded;
  std::unordered_map<std::uint32_t, std::shared_ptr<Snapshot>> snapshots;  // by number

 private:
  // Fills batches_ and writes_. Adds the batches that are invalid to errors_.
  void Decode();

  std::vector<WriteBatch> batches_;   // reused from one commit to the next
  std::vector<BatchWrite> writes_;    // the valid batches
  std::vector<std::size_t> indexes_;  // the index in batches_ of each element of writes_
  std::vector<std::pair<std::size_t, Error>> errors_;
};

}  // namespace beachdb::addon
