#include "stream/export_stream.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "base/strings.h"
#include "kv/batch_format.h"
#include "record/record_format.h"
#include "tests/support/doc_example.h"

namespace beachdb::export_stream_test {
namespace {

using ::testing::HasSubstr;
using Records = std::vector<std::pair<std::string, std::string>>;

DatabaseId SampleDatabase() {
  DatabaseId id{};
  for (std::size_t i = 0; i < id.size(); ++i) id[i] = static_cast<unsigned char>(i);
  return id;
}

std::string Stream(const Records& records) {
  std::string bytes;
  ExportWriter writer(SampleDatabase(), [&](std::string_view part) {
    bytes += part;
    return OkStatus();
  });
  for (const auto& [key, value] : records) EXPECT_TRUE(writer.Put(key, value, 0).ok());
  EXPECT_TRUE(writer.Finish().ok());
  return bytes;
}

// Reads the stream in `bytes`. Returns its records and the status with which reading ended.
std::pair<Records, Status> Read(const std::string& bytes) {
  std::string_view left = bytes;
  ExportReader reader("all.batches", [&](std::span<char> out) -> Result<std::size_t> {
    const std::size_t size = left.copy(out.data(), std::min<std::size_t>(out.size(), 1000));
    left.remove_prefix(size);
    return size;
  });
  Records records;
  std::string consumed;
  for (;;) {
    const auto more = reader.Next();
    if (!more.ok()) return {records, more.error()};
    if (!*more) return {records, OkStatus()};
    consumed += reader.bytes();
    EXPECT_EQ(consumed, bytes.substr(0, reader.offset())) << "nothing is skipped";
    BatchReader batch(reader.batch());
    for (BatchOp op{}; batch.Next(op);) records.emplace_back(op.key, op.value);
  }
}

Records ManyRecords() {
  Records records;
  for (int i = 0; i < 100; ++i) {
    records.emplace_back("key" + std::to_string(1000 + i), std::string(10'000, 'v'));
  }
  return records;
}

TEST(ExportStreamTest, WhatIsWrittenIsRead) {
  for (const Records& records :
       {Records(), Records{{"conch", "spiral"}, {"kelp", ""}}, ManyRecords()}) {
    const auto [read, status] = Read(Stream(records));
    EXPECT_TRUE(status.ok()) << status.ToString();
    EXPECT_EQ(read, records);
  }
}

TEST(ExportStreamTest, TheSameRecordsGiveTheSameBytes) {
  EXPECT_EQ(Stream(ManyRecords()), Stream(ManyRecords()));
}

TEST(ExportStreamTest, AStreamThatIsCutAnywhereIsRefusedAndItsWholeBatchesAreRead) {
  const Records records = ManyRecords();
  const std::string bytes = Stream(records);
  for (std::size_t size = 0; size < bytes.size(); size += size < 300 ? 1 : 9973) {
    const auto [read, status] = Read(bytes.substr(0, size));
    ASSERT_FALSE(status.ok()) << size;
    EXPECT_EQ(status.error().code(), Code::kInvalidArgument);
    EXPECT_THAT(status.error().message(), HasSubstr("the stream is cut short"));
    ASSERT_LE(read.size(), records.size());
    EXPECT_TRUE(std::equal(read.begin(), read.end(), records.begin()));
  }
}

TEST(ExportStreamTest, EveryFlippedBitIsRefusedAndNeverReadAsData) {
  const Records records = {{"conch", "spiral"}, {"kelp", ""}};
  const std::string bytes = Stream(records);
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      std::string flipped = bytes;
      flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
      const auto [read, status] = Read(flipped);
      ASSERT_FALSE(status.ok()) << at << ", bit " << bit;
      EXPECT_THAT(status.error().message(), HasSubstr("all.batches: offset "));
      EXPECT_TRUE(read.empty() || read == records);
    }
  }
}

TEST(ExportStreamTest, WhatFollowsTheEndOrIsMissingInTheMiddleIsRefused) {
  const std::string bytes = Stream(ManyRecords());
  EXPECT_THAT(Read(bytes + "x").second.ToString(), HasSubstr("expected the end of the stream"));
  const std::string other = Stream({{"conch", "spiral"}});
  // A record's checksum covers its offset, so two streams cannot be spliced together.
  EXPECT_THAT(Read(bytes.substr(0, bytes.size() - 48) + other.substr(64)).second.ToString(),
              HasSubstr("offset"));
  EXPECT_THAT(Read("BEACHSST" + bytes.substr(8)).second.ToString(),
              HasSubstr("want \"BEACHEXP\", found \"BEACHSST\""));
}

TEST(ExportStreamTest, TheExampleOfThePageIsWhatTheWriterMakes) {
  const DocPage page("docs/internals/formats/export.md");
  const std::string bytes = Stream({{"conch", "spiral"}, {"kelp", ""}});
  EXPECT_EQ(HexEncode(page.Example(0)), HexEncode(bytes));
  EXPECT_EQ(page.Row("file header").size, kFileHeaderSize);
  EXPECT_EQ(page.Row("records").offset, kFileHeaderSize);
  const auto [read, status] = Read(page.Example(0));
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(read.size(), 2u);
}

}  // namespace
}  // namespace beachdb::export_stream_test
