// The entry list of a document names all its other records in the index. An update therefore never
// needs the document's former value.
//
//   entry list = varint document, varint expiry time, field*
//   field      = varint number, 8 bytes digest, varint expiry time, varint words,
//                varint count, string term*
//
// A string is a varint size and the bytes. The fields and their terms ascend.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "search/index_keys.h"

namespace beachdb::search {

struct FieldEntry {
  FieldNumber number = 0;
  std::uint64_t digest = 0;  // of the field's values
  std::uint64_t expires_at_ms = 0;
  std::uint64_t words = 0;
  std::vector<std::string_view> terms = {};  // of its postings
};

struct EntryList {
  // Returns a list whose terms point into `bytes`, or kCorruption.
  static Result<EntryList> Decode(std::string_view bytes);
  std::string Encode() const;

  // Returns the entry of a field, or null if there is none.
  const FieldEntry* Find(FieldNumber number) const;
  std::uint64_t words() const;
  std::uint64_t postings() const;
  std::vector<Due> DueRecords() const;

  DocumentId document = 0;  // It is 0 in the list of a key that is not in the index.
  std::uint64_t expires_at_ms = 0;
  std::vector<FieldEntry> fields = {};
};

}  // namespace beachdb::search
