#include "types/receipt.h"

#include <bit>
#include <cmath>

#include "base/coding.h"
#include "base/try.h"
#include "types/body_keys.h"

namespace beachdb::types {
namespace {

constexpr char kLastReceiptTag = '\xc0';

Error MalformedReceipt() { return {Code::kCorruption, "a receipt is malformed"}; }

}  // namespace

std::string EncodeLastReceipt(std::uint64_t number) {
  std::string bytes(1, kLastReceiptTag);
  AppendBigEndian(bytes, number);
  return bytes;
}

Result<std::uint64_t> DecodeLastReceipt(std::string_view bytes) {
  if (bytes.size() != 1 + sizeof(std::uint64_t) || bytes.front() != kLastReceiptTag)
    return Error(Code::kCorruption, "the counter of receipts is malformed");
  return ReadBigEndian(bytes.substr(1));
}

std::string ReceiptKey(int database, std::uint64_t number) {
  std::string key(kLastReceiptKey);
  key += static_cast<char>(database);
  AppendBigEndian(key, number);
  return key;
}

Result<std::uint64_t> NumberOfReceipt(std::string_view key) {
  constexpr std::size_t kPrefixSize = kLastReceiptKey.size() + 1;
  if (key.size() != kPrefixSize + sizeof(std::uint64_t)) return MalformedReceipt();
  return ReadBigEndian(key.substr(kPrefixSize));
}

std::string EncodeReceipt(const Receipt& receipt) {
  std::string bytes = {static_cast<char>(receipt.type), static_cast<char>(receipt.end)};
  PutVarint64(bytes, receipt.expires_at_ms);
  PutVarint64(bytes, receipt.taken_at_ms);
  PutLengthPrefixed(bytes, receipt.queue);
  for (const Receipt::Element& element : receipt.elements) AppendToReceipt(bytes, element);
  return bytes;
}

void AppendToReceipt(std::string& bytes, const Receipt::Element& element) {
  if (static_cast<Type>(bytes.front()) == Type::kSortedSet)
    PutFixed64(bytes, std::bit_cast<std::uint64_t>(element.score));
  PutLengthPrefixed(bytes, element.name);
}

Result<Receipt> DecodeReceipt(std::string_view bytes) {
  if (bytes.size() < 2) return MalformedReceipt();
  Receipt receipt{static_cast<Type>(bytes[0]), static_cast<ListEnd>(bytes[1])};
  bytes.remove_prefix(2);
  if (receipt.type < Type::kList || receipt.type > Type::kSortedSet ||
      receipt.end > ListEnd::kRight || !GetVarint64(bytes, receipt.expires_at_ms) ||
      !GetVarint64(bytes, receipt.taken_at_ms) || !GetLengthPrefixed(bytes, receipt.queue) ||
      receipt.queue.empty())
    return MalformedReceipt();
  do {
    Receipt::Element& element = receipt.elements.emplace_back();
    std::uint64_t score = 0;
    if (receipt.type == Type::kSortedSet && !GetFixed64(bytes, score)) return MalformedReceipt();
    element.score = std::bit_cast<double>(score);
    if (std::isnan(element.score) || !GetLengthPrefixed(bytes, element.name))
      return MalformedReceipt();
  } while (!bytes.empty());
  return receipt;
}

Result<bool> HasReceiptCounter(Records& records) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool exists, records.Get(kLastReceiptKey, bytes));
  return exists && DecodeLastReceipt(bytes).ok();
}

}  // namespace beachdb::types
