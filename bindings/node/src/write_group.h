// A WriteGroup holds the writes that JavaScript has collected, and commits them with one call of
// Db::WriteMixed. Each write succeeds or fails on its own.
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
//      7  end of a buffered write
//      8  end of a synced write
//      9  delete range     key (inclusive), key (exclusive)
//     10  default expiry   expiry time of the write's later operations of kind 1, or 0 for none
//     11  add              key, 8-byte signed integer
//     12  append           key, value
//     13  commit           4-byte number of a transaction
//
// An add, an append or a commit is the only operation of its write. Any other write is a batch.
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

  // Returns the outcomes of the last Commit as the array [index, outcome, index, outcome, ...], or
  // undefined if there are none. An outcome is an error, or the BigInt that an add or an append has
  // returned. Other writes that have succeeded are left out.
  napi_value Outcomes(const Js& js) const;

  // Returns the only write of the group, which refers to this object. Throws if it is invalid.
  WriteRequest DecodeOnlyWrite();

  std::string encoded;
  // The snapshots and transactions that the operations refer to, by number.
  std::unordered_map<std::uint32_t, std::shared_ptr<Snapshot>> snapshots;
  std::unordered_map<std::uint32_t, std::shared_ptr<Transaction>> transactions;

 private:
  // The data that one WriteRequest points to.
  struct Operands {
    WriteBatch batch;
    std::string key;
  };

  // Fills operands_, requests_ and indexes_, and puts the writes that are invalid into errors_.
  void Decode();

  std::vector<Operands> operands_;      // one for each write; reused from one commit to the next
  std::vector<WriteRequest> requests_;  // the valid writes
  std::vector<std::size_t> indexes_;    // the index in operands_ of each element of requests_
  std::vector<std::pair<std::size_t, Error>> errors_;
};

}  // namespace beachdb::addon
