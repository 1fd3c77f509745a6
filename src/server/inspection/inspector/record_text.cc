#include "inspector/record_text.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "search/catalog.h"
#include "search/index_keys.h"
#include "search/row.h"
#include "service/keyspace.h"
#include "types/body_keys.h"
#include "types/receipt.h"

namespace beachdb::inspector {
namespace {

Result<std::string> DescribeReceiptRecord(const types::Record& record) {
  if (record.key == types::kLastReceiptKey) {
    ASSIGN_OR_RETURN(const std::uint64_t last, types::DecodeLastReceipt(record.value));
    return fmt::format("the counter of receipts, whose latest number is {}", last);
  }
  ASSIGN_OR_RETURN(const std::uint64_t number, types::NumberOfReceipt(record.key));
  ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(record.value));
  const std::size_t jobs = receipt.elements.size();
  return fmt::format("receipt {}, which holds {} job{} of the {} '{}' in database {}", number, jobs,
                     jobs == 1 ? "" : "s", types::NameOf(receipt.type),
                     service::ClientKey(receipt.queue), service::DatabaseOf(receipt.queue));
}

Result<std::string> DescribeTerm(std::string_view term, std::string_view value) {
  const auto kind = static_cast<search::TermKind>(term.front());
  switch (kind) {
    case search::TermKind::kMissing:
      return std::string("a missing value");
    case search::TermKind::kNumber:
      return std::string("a number");
    case search::TermKind::kVector:
      return std::string("the vector codes");
    case search::TermKind::kStem:
    case search::TermKind::kWord:
      if (const auto posting = search::WordPosting::Decode(term, value)) {
        return fmt::format("the {} '{}'", kind == search::TermKind::kStem ? "stem" : "word or tag",
                           std::string_view(posting->word).substr(0, search::kWordBytesMax));
      }
  }
  return search::DamagedIndex("a posting");
}

// REQUIRES: the record's key is longer than the prefix of `keys`.
Result<std::string> DescribePartOfIndex(const search::IndexKeys& keys,
                                        const types::Record& record) {
  using Kind = search::IndexKeys::Kind;
  const std::string_view rest = record.key.substr(keys.prefix().size());
  switch (static_cast<Kind>(rest.front())) {
    case Kind::kBackfill:
      return std::string("the position of the backfill");
    case Kind::kCounters:
      return std::string("the counters");
    case Kind::kFailures:
      return std::string("the indexing failures");
    case Kind::kEntryList:
      return fmt::format("the entry list of the key '{}'", rest.substr(1));
    case Kind::kRow: {
      ASSIGN_OR_RETURN(const search::DocumentId document, keys.DocumentOf(record.key));
      ASSIGN_OR_RETURN(const search::Row row, search::Row::Decode(record.value));
      return fmt::format("the row of document {}, which is the key '{}',", document, row.key());
    }
    case Kind::kPosting: {
      ASSIGN_OR_RETURN(const search::DocumentId document, keys.DocumentOf(record.key));
      ASSIGN_OR_RETURN(const std::string_view term, keys.TermOf(record.key));
      ASSIGN_OR_RETURN(const std::string what, DescribeTerm(term, record.value));
      const int field =
          static_cast<unsigned char>(rest[1]) << 8 | static_cast<unsigned char>(rest[2]);
      return fmt::format("the posting of {} in field {} of document {}", what, field, document);
    }
    case Kind::kDue: {
      ASSIGN_OR_RETURN(const search::Due due, keys.DueOf(record.key));
      const std::string field =
          due.field == search::Due::kWholeDocument ? "" : fmt::format("field {} of ", due.field);
      return fmt::format("the expiry of {}document {} at {} ms", field, due.document, due.at_ms);
    }
  }
  return search::DamagedIndex("a key");
}

// The layout of the keys is described in search/index_keys.h.
Result<std::string> DescribeIndexRecord(const types::Record& record) {
  const std::string_view rest = record.key.substr(types::kLastIndexKey.size());
  if (rest.empty()) return std::string("the counter of search indexes, which assigns their IDs");
  if (rest.size() < 2) return search::DamagedIndex("a key");
  const int database = static_cast<unsigned char>(rest[1]);
  const std::string_view name = rest.substr(2);
  if (rest.front() == 'a')
    return fmt::format("the alias '{}' of the index '{}' in database {}", name, record.value,
                       database);
  if (rest.front() == 'd')
    return fmt::format("the definition of the index '{}' in database {}", name, database);
  if (rest.front() != 'i' || name.size() <= sizeof(std::uint64_t))
    return search::DamagedIndex("a key");
  const std::uint64_t id = types::ReadBigEndian(name);
  ASSIGN_OR_RETURN(const std::string part, DescribePartOfIndex({database, id}, record));
  return fmt::format("{} in the index with the ID {} in database {}", part, id, database);
}

std::optional<std::string> TextOrDamage(const Result<std::string>& description) {
  return description.ok() ? *description : description.error().message();
}

}  // namespace

Result<std::optional<std::string>> DescribeRawRecord(types::Records& records,
                                                     const types::Record& record) {
  if (record.key.starts_with(types::kLastReceiptKey))
    return TextOrDamage(DescribeReceiptRecord(record));
  if (!record.key.starts_with(types::kLastIndexKey)) return std::optional<std::string>();
  ASSIGN_OR_RETURN(const bool has_indexes, search::HasIndexCounter(records));
  return has_indexes ? TextOrDamage(DescribeIndexRecord(record)) : std::nullopt;
}

}  // namespace beachdb::inspector
