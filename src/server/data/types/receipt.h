// The records of receipts. A receipt holds the elements that one command has taken from a job
// queue, until they are confirmed or returned. See docs/internals/formats/receipts.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "types/list/elements.h"
#include "types/metadata.h"
#include "types/records.h"

namespace beachdb::types {

// The receipts and their counter lie in [kLastReceiptKey, kReceiptsEnd).
inline constexpr std::string_view kLastReceiptKey = "\xff\xffq";
inline constexpr std::string_view kReceiptsEnd = "\xff\xffr";
// This record has eight big-endian bytes, with one bit for each database that has had a job.
inline constexpr std::string_view kJobDatabasesKey = "\xff\xffnjobs";

// The record under kLastReceiptKey holds the latest number that was assigned. It must be a marked
// put, because its first byte then makes the engine set the feature bit of receipts.
std::string EncodeLastReceipt(std::uint64_t number);
Result<std::uint64_t> DecodeLastReceipt(std::string_view bytes);

// The numbers start at 1, so the receipts of a database end before ReceiptKey(database + 1, 0).
std::string ReceiptKey(int database, std::uint64_t number);
Result<std::uint64_t> NumberOfReceipt(std::string_view key);
// REQUIRES: NumberOfReceipt accepts the key.
inline int DatabaseOfReceipt(std::string_view key) {
  return static_cast<unsigned char>(key[kLastReceiptKey.size()]);
}

struct Receipt {
  struct Element {
    std::string_view name;
    double score = 0;  // only in a sorted set
  };

  Type type = Type::kList;
  ListEnd end = ListEnd::kLeft;        // It matters only for a list.
  std::uint64_t expires_at_ms = 0;     // of the queue, or 0
  std::uint64_t taken_at_ms = 0;       // It is only shown to operators, and decides nothing.
  std::string_view queue = {};         // the engine key
  std::vector<Element> elements = {};  // The outermost element of a list comes first.
};

std::string EncodeReceipt(const Receipt& receipt);
// Adds an element to the encoded receipt in `bytes`.
void AppendToReceipt(std::string& bytes, const Receipt::Element& element);
// Returns a receipt whose views point into `bytes`, or kCorruption.
Result<Receipt> DecodeReceipt(std::string_view bytes);

// Returns whether the counter exists. Without it, any keys in the range of receipts belong to a
// program that embeds the library.
Result<bool> HasReceiptCounter(Records& records);

}  // namespace beachdb::types
