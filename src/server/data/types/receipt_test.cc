#include "types/receipt.h"

#include <cmath>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "types/checker.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types::receipt_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

Receipt Sample(Type type) { return {type, ListEnd::kRight, 300, 7, "queue", {{"job", -1.5}}}; }

TEST(ReceiptFormatTest, EveryFieldSurvivesItsEncoding) {
  for (const Type type : {Type::kList, Type::kSet, Type::kSortedSet}) {
    std::string bytes = EncodeReceipt(Sample(type));
    AppendToReceipt(bytes, {"", HUGE_VAL});
    const Result<Receipt> receipt = DecodeReceipt(bytes);
    ASSERT_TRUE(receipt.ok());
    EXPECT_TRUE(receipt->type == type && receipt->end == ListEnd::kRight);
    EXPECT_EQ(receipt->expires_at_ms, 300u);
    EXPECT_EQ(receipt->taken_at_ms, 7u);
    EXPECT_EQ(receipt->queue, "queue");
    ASSERT_EQ(receipt->elements.size(), 2u);
    EXPECT_EQ(receipt->elements[0].name, "job");
    EXPECT_EQ(receipt->elements[0].score, type == Type::kSortedSet ? -1.5 : 0);
    EXPECT_EQ(receipt->elements[1].name, "");
    EXPECT_EQ(receipt->elements[1].score, type == Type::kSortedSet ? HUGE_VAL : 0);
  }
}

TEST(ReceiptFormatTest, DamageIsReportedNeverReturnedAsData) {
  const std::string whole = EncodeReceipt(Sample(Type::kSortedSet));
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_FALSE(DecodeReceipt(whole.substr(0, size)).ok()) << size;
  for (const std::string& bytes :
       {whole + 'x', std::string(whole).replace(1, 1, "\x02"), EncodeReceipt(Sample(Type::kHash)),
        EncodeReceipt(Sample(Type::kStream)), EncodeReceipt({.elements = {{"no queue"}}}),
        EncodeReceipt({.type = Type::kSortedSet, .queue = "q", .elements = {{"a", std::nan("")}}})})
    EXPECT_FALSE(DecodeReceipt(bytes).ok()) << testing::PrintToString(bytes);
}

TEST(ReceiptFormatTest, KeysSortByDatabaseAndNumber) {
  EXPECT_LT(kLastReceiptKey, ReceiptKey(0, 1));
  EXPECT_LT(ReceiptKey(0, 255), ReceiptKey(0, 256));
  EXPECT_LT(ReceiptKey(0, UINT64_MAX), ReceiptKey(1, 0));
  EXPECT_LT(ReceiptKey(16, 0), kReceiptsEnd);
  EXPECT_EQ(*NumberOfReceipt(ReceiptKey(15, 258)), 258u);
  EXPECT_EQ(DatabaseOfReceipt(ReceiptKey(15, 258)), 15);
  EXPECT_FALSE(NumberOfReceipt(kLastReceiptKey).ok());
  EXPECT_FALSE(NumberOfReceipt(ReceiptKey(0, 1) + 'x').ok());
}

TEST(ReceiptFormatTest, TheCounterIsNoCollection) {
  const std::string bytes = EncodeLastReceipt(258);
  EXPECT_EQ(*DecodeLastReceipt(bytes), 258u);
  EXPECT_FALSE(TypeOfMetadata(bytes).has_value());
  for (const std::string& wrong : {std::string(), bytes + 'x', 'x' + bytes.substr(1)})
    EXPECT_FALSE(DecodeLastReceipt(wrong).ok());
}

TEST(ReceiptCheckTest, TheCheckerFindsReceiptsThatCannotReturn) {
  MemoryRecords records(1);
  records.all[ReceiptKey(0, 1)] = {"junk"};
  records.all[ReceiptKey(0, 2)] =
      records.all[ReceiptKey(1, 3)] = {EncodeReceipt(Sample(Type::kSet))};
  EXPECT_THAT(CheckAllCollections(records)->problems, ElementsAre()) << "no server wrote these";
  MemoryRecords::Stored& counter = records.all[std::string(kLastReceiptKey)];
  counter = {.value = EncodeLastReceipt(2), .is_metadata = true};
  EXPECT_THAT(CheckAllCollections(records)->problems,
              ElementsAre(HasSubstr("is malformed"), HasSubstr("receipt 3 is beyond")));
  counter.value.pop_back();
  EXPECT_THAT(CheckAllCollections(records)->problems, ElementsAre(HasSubstr("the counter")));
}

}  // namespace
}  // namespace beachdb::types::receipt_test
