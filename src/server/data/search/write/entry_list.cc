#include "search/write/entry_list.h"

#include <algorithm>

#include "base/coding.h"
#include "types/metadata.h"

namespace beachdb::search {
namespace {

bool TakeFieldEntry(std::string_view& in, FieldEntry& field) {
  std::uint32_t number = 0, count = 0;
  if (!GetVarint32(in, number) || number >= Schema::kFieldsMax || !GetFixed64(in, field.digest) ||
      !GetVarint64(in, field.expires_at_ms) || !GetVarint64(in, field.words) ||
      !GetVarint32(in, count) || count > in.size())
    return false;
  field.number = static_cast<FieldNumber>(number);
  field.terms.resize(count);
  return std::ranges::all_of(
      field.terms, [&in](std::string_view& term) { return types::GetPackedString(in, term); });
}

}  // namespace

Result<EntryList> EntryList::Decode(std::string_view bytes) {
  EntryList list;
  bool is_valid = GetVarint64(bytes, list.document) && GetVarint64(bytes, list.expires_at_ms);
  while (is_valid && !bytes.empty()) is_valid = TakeFieldEntry(bytes, list.fields.emplace_back());
  if (!is_valid || list.document == 0) return DamagedIndex("an entry list");
  return list;
}

std::string EntryList::Encode() const {
  std::string bytes;
  PutVarint64(bytes, document);
  PutVarint64(bytes, expires_at_ms);
  for (const FieldEntry& field : fields) {
    PutVarint32(bytes, field.number);
    PutFixed64(bytes, field.digest);
    PutVarint64(bytes, field.expires_at_ms);
    PutVarint64(bytes, field.words);
    PutVarint64(bytes, field.terms.size());
    for (const std::string_view term : field.terms) PutLengthPrefixed(bytes, term);
  }
  return bytes;
}

const FieldEntry* EntryList::Find(FieldNumber number) const {
  const auto found = std::ranges::lower_bound(fields, number, {}, &FieldEntry::number);
  return found != fields.end() && found->number == number ? &*found : nullptr;
}

std::uint64_t EntryList::words() const {
  std::uint64_t sum = 0;
  for (const FieldEntry& field : fields) sum += field.words;
  return sum;
}

std::uint64_t EntryList::postings() const {
  std::uint64_t sum = 0;
  for (const FieldEntry& field : fields) sum += field.terms.size();
  return sum;
}

std::vector<Due> EntryList::DueRecords() const {
  std::vector<Due> records;
  if (expires_at_ms != 0) records.push_back({expires_at_ms, document});
  for (const FieldEntry& field : fields) {
    if (field.expires_at_ms != 0) records.push_back({field.expires_at_ms, document, field.number});
  }
  return records;
}

}  // namespace beachdb::search
