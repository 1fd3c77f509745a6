// Tests the names, the text objects and the segments, and compares them with the format page.
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "archive/base_ages.h"
#include "archive/base_record.h"
#include "archive/log_description.h"
#include "archive/names.h"
#include "archive/segment.h"
#include "archive/text_object.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/hash.h"
#include "base/random.h"
#include "tests/support/doc_example.h"

namespace beachdb::archive::formats_test {
namespace {

constexpr LogId kLog{0x9f86d081884c7d65, 0};
constexpr const char* kPage = "docs/internals/formats/archive.md";

// Returns the example on the page that starts with `label`.
std::string TextOnPage(const std::string& label) {
  std::ostringstream page;
  page << std::ifstream(SourceDir() + "/" + kPage).rdbuf();
  const std::string text = page.str();
  const std::size_t begin = text.find("\n" + label) + 1;
  return text.substr(begin, text.find("```", begin) - begin);
}

// Replaces a part of a text object, and repairs its checksum.
std::string Edited(std::string text, const std::string& from, const std::string& to) {
  text.resize(text.rfind("end "));
  return EndTextObject(text.replace(text.find(from), from.size(), to));
}

// Repairs the checksums of a segment.
std::string Resealed(std::string bytes) {
  StoreFixed64(bytes.data() + 72, Hash64(bytes.substr(kSegmentHeaderBytes)));
  StoreFixed32(bytes.data() + 88, crc32c::Value(bytes.substr(0, 88)));
  return bytes;
}

template <typename T>
std::string CodeOf(const Result<T>& result) {
  return result.ok() ? "ok" : std::string(CodeName(result.error().code()));
}

TEST(ArchiveNamesTest, EachNameHasOneSpelling) {
  const std::string log_text = "9f86d081884c7d65-0";
  const std::string seven = "00000000000000000007";
  const PieceId piece{{7, 0xc0ffee}, "000007.sst", 12};
  const LogEvent event{7, 7, LogEventKind::kFlushDb, 3};
  const std::string folder = log_text + "/pieces/" + seven + "-0000000000c0ffee/";
  const std::string events = log_text + "/events/" + seven + "-" + seven;
  EXPECT_EQ(DescriptionName(kLog), "logs/" + log_text);
  EXPECT_EQ(SegmentName(kLog, 7), log_text + "/segments/" + seven + ".segment");
  EXPECT_EQ(BaseName(kLog, 7), log_text + "/bases/" + seven + ".base");
  EXPECT_EQ(PieceName(kLog, piece.folder, piece.file, 12), folder + "000007.sst.12");
  EXPECT_EQ(EventName(kLog, event), events + "-flushdb-3");
  EXPECT_TRUE(ParseDescriptionName("logs/" + log_text) == kLog);
  EXPECT_EQ(ParseSegmentName(kLog, SegmentName(kLog, UINT64_MAX)), UINT64_MAX);
  EXPECT_TRUE(ParsePieceName(kLog, folder + "000007.sst.12") == piece);
  EXPECT_TRUE(ParseEventName(kLog, events + "-flushdb-3") == event);
  EXPECT_TRUE(IsObjectOfLog(kLog, events + "-range-delete"));
  for (const std::string& foreign :
       {log_text + "/segments/7.segment", log_text + "/segments/99999999999999999999.segment",
        SegmentName(kLog, 7) + ".bak", SegmentName({kLog.timeline, 1}, 7), BaseName(kLog, 0),
        folder + "a.012", folder + "a", folder + ".1", folder + "../a.1", events + "-flushdb-",
        events + "-flushdb-03", events + "-gaps", std::string()}) {
    EXPECT_FALSE(IsObjectOfLog(kLog, foreign)) << foreign;
  }
  for (const char* text : {"9F86D081884C7D65-0", "9f86d081884c7d65-00", "9f86d081884c7d65",
                           "9f86d081884c7d65-4294967296", "1-0"}) {
    EXPECT_FALSE(ParseLogText(text).has_value()) << text;
  }
}

TEST(ArchiveTextTest, TheExamplesOfThePageAreWhatTheCodeWrites) {
  const LogDescription description{kLog, SourceKind::kCluster,
                                   "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", 1767225600000};
  EXPECT_EQ(EncodeLogDescription(description), TextOnPage("beachdb-archive-log"));
  const Result<LogDescription> decoded = DecodeLogDescription(TextOnPage("beachdb-archive-log"));
  EXPECT_TRUE(decoded.ok() && *decoded == description);

  const BaseFile table{
      "000007.sst", 1334, 0x5e6f7a8b5e6f7a8b, 0x1a2b3c4d1a2b3c4d, {5, 0x00c0ffee00c0ffee}};
  const BaseFile current{
      "CURRENT", 38, 0x0badcafe0badcafe, 0x0badcafe0badcafe, {7, 0x0123456789abcdef}};
  const BaseRecord record{kLog, 7, 1042, 1767225600000, 1040, {table, current}};
  EXPECT_EQ(EncodeBaseRecord(record), TextOnPage("beachdb-archive-base"));
  const Result<BaseRecord> read = DecodeBaseRecord(TextOnPage("beachdb-archive-base"));
  EXPECT_TRUE(read.ok() && *read == record);
  EXPECT_EQ(record.Find("CURRENT"), &record.files[1]);
  EXPECT_EQ(record.Find("A"), nullptr);
}

TEST(ArchiveTextTest, AnAgeListIsThatOfThePageAndRefusesImpossibleAges) {
  const std::string text = TextOnPage("beachdb-archive-ages");
  EXPECT_EQ(EncodeAgeList({kLog, {{6, 871, 25'200'000}, {7, 1042, 3'600'000}}}), text);
  EXPECT_EQ(EncodeAgeList(DecodeAgeList(text).value()), text);
  for (const char* age : {"", "-1", "1 2", "18446744073709551615"})
    EXPECT_EQ(CodeOf(DecodeAgeList(Edited(text, "3600000", age))), CodeName(Code::kCorruption));
}

TEST(ArchiveTextTest, DamageAndImpossibleValuesAreCorruption) {
  const std::string base = TextOnPage("beachdb-archive-base");
  for (std::size_t i = 0; i < base.size(); ++i) {
    std::string flipped = base;
    flipped[i] ^= 1;
    EXPECT_EQ(CodeOf(DecodeBaseRecord(flipped)), "corruption") << i;
    EXPECT_EQ(CodeOf(DecodeBaseRecord(base.substr(0, i))), "corruption") << i;
  }
  const std::pair<const char*, const char*> kEdits[] = {
      {"number 7", "number 0"},  {"number 7", "number 07"},        {"number 7", "number 6"},
      {"log 0", "log  0"},       {"segment 1040", "segment 1043"}, {"000007.sst", "../7.sst"},
      {"000007.sst", "CURRENT"}, {"1334", "99999999999999999"},    {"-base 1", "-base 0"}};
  for (const auto& edit : kEdits)
    EXPECT_EQ(CodeOf(DecodeBaseRecord(Edited(base, edit.first, edit.second))), "corruption")
        << edit.second;
  EXPECT_EQ(CodeOf(DecodeBaseRecord(Edited(base, "-base 1", "-base 2"))),
            CodeName(Code::kNotSupported));
  const std::string text = TextOnPage("beachdb-archive-log");
  EXPECT_EQ(CodeOf(DecodeLogDescription(Edited(text, "cluster", "shard"))), "corruption");
  EXPECT_EQ(CodeOf(DecodeLogDescription(Edited(text, "5c3e", "5C3E"))), "corruption");
  EXPECT_EQ(CodeOf(DecodeLogDescription(base)), "corruption");
}

TEST(ArchiveTextTest, ABackupOfShardsMustCoverEachSlotOnce) {
  const ShardList list{.layout = {"hwwwwwwwwwwwwwww"},
                       .shards = {{4, 7, 5, 1000, 200}, {5, 2, 4, 900, 900}, {3, 7, 6, 2000, 0}}};
  const BaseRecord record{.log = {1, 0}, .number = 7, .files = {}, .sharded = list};
  const std::string text = EncodeBaseRecord(record);
  EXPECT_EQ(DecodeBaseRecord(text).value(), record);
  const std::pair<const char*, const char*> edits[] = {{"shard 5 2 4 900 900\n", ""},
                                                       {"shard 3 7 6 2000 0\n", ""},
                                                       {"shard 5 ", "shard 4 "},
                                                       {"shard 4 ", "shard 2 "},
                                                       {"shard 4 7", "shard 4 0"},
                                                       {"shard 3 ", "shard 4294967299 "},
                                                       {"replicas 3", "replicas 0"},
                                                       {"layout h", "layout x"},
                                                       {"log 0", "log 2"}};
  for (const auto& [from, to] : edits) {
    const Result<BaseRecord> decoded = DecodeBaseRecord(Edited(text, from, to));
    EXPECT_TRUE(!decoded.ok() && decoded.error().code() == Code::kCorruption) << from << to;
  }
}

TEST(ArchiveTextTest, TheHashesOfAFileDoNotDependOnItsParts) {
  Random random(1);
  std::string file;
  FileHasher hasher;
  for (int part = 0; part < 40; ++part) {
    EXPECT_EQ(hasher.hash(), Hash64(file));
    EXPECT_EQ(hasher.head_hash(), Hash64(file.substr(0, kFileHeadBytes)));
    const std::string bytes(random.Uniform(600), static_cast<char>(part));
    hasher.Add(bytes);
    file += bytes;
  }
}

TEST(ArchiveSegmentTest, TheHeaderHasTheLayoutOfThePage) {
  SegmentBuilder builder({11, 12}, {13, 14}, 15);
  builder.Add(16, 19, "abc");
  const std::string bytes = std::move(builder).Finish({17, 18}).bytes;
  const std::string body =
      "\x03\x04\x03"
      "abc";
  ASSERT_EQ(bytes.substr(kSegmentHeaderBytes), body);
  const std::vector<std::pair<std::string, std::uint64_t>> fields = {
      {"magic", LoadFixed64("BEACHSEG")},
      {"version", 1},
      {"kind", 0},
      {"compression", 0},
      {"log", 12},
      {"timeline", 11},
      {"after", 13},
      {"last", 17},
      {"history", 18},
      {"previous time", 15},
      {"last time", 19},
      {"size", body.size()},
      {"body checksum", Hash64(body)},
      {"previous history", 14},
      {"checksum", crc32c::Value(bytes.substr(0, 88))}};
  const DocPage page(kPage);
  EXPECT_EQ(page.Rows().size(), fields.size());
  for (const auto& field : fields) {
    const DocPage::TableRow row = page.Row(field.first);
    std::string stored = bytes.substr(row.offset, row.size);
    stored.resize(8);
    EXPECT_EQ(LoadFixed64(stored.data()), field.second) << field.first;
  }
}

TEST(ArchiveSegmentTest, BatchesComeBackWithTimesThatNeverDecrease) {
  for (const std::size_t size : {std::size_t{0}, std::size_t{5000}}) {
    const std::string value(size, 'v');
    SegmentBuilder builder(kLog, {10, 1}, 100);
    EXPECT_TRUE(builder.empty());
    EXPECT_EQ(builder.Add(11, 90, value), 100u);
    EXPECT_EQ(builder.Add(500, 120, "b"), 120u);
    EXPECT_EQ(builder.Add(501, 110, "c"), 120u);
    const EncodedSegment segment = std::move(builder).Finish({600, 2});
    EXPECT_EQ(segment.header.compressed, size > 0);
    Result<SegmentDecoder> decoder = SegmentDecoder::Open(segment.bytes);
    ASSERT_TRUE(decoder.ok()) << decoder.error().message();
    EXPECT_TRUE(decoder->header() == segment.header);
    std::vector<TimedBatch> batches;
    for (BatchView batch; decoder->Next(batch);)
      batches.push_back({batch.position, batch.time_ms, std::string(batch.bytes)});
    const std::vector<TimedBatch> wanted = {{11, 100, value}, {500, 120, "b"}, {501, 120, "c"}};
    EXPECT_TRUE(batches == wanted);
  }
  for (const EncodedSegment& segment : {EncodeGap(kLog, {10, 1}, {20, 2}, 100, 50),
                                        SegmentBuilder(kLog, {10, 1}, 100).Finish({20, 2})}) {
    Result<SegmentDecoder> decoder = SegmentDecoder::Open(segment.bytes);
    BatchView batch;
    EXPECT_TRUE(decoder.ok() && decoder->header() == segment.header && !decoder->Next(batch));
  }
}

TEST(ArchiveSegmentTest, DamageIsReportedAndNeverReturnedAsData) {
  SegmentBuilder builder(kLog, {10, 1}, 100);
  builder.Add(15, 105, std::string(300, 'v'));
  const std::string good = std::move(builder).Finish({20, 2}).bytes;
  for (std::size_t i = 0; i < good.size(); ++i) {
    std::string flipped = good;
    flipped[i] ^= 2;
    EXPECT_EQ(CodeOf(SegmentDecoder::Open(flipped)), "corruption") << i;
    EXPECT_EQ(CodeOf(SegmentDecoder::Open(good.substr(0, i))), "corruption") << i;
  }
  const auto with_byte = [&](std::size_t offset, char value) {
    std::string bytes = good;
    bytes[offset] = value;
    return CodeOf(SegmentDecoder::Open(Resealed(bytes)));
  };
  EXPECT_EQ(with_byte(8, 2), CodeName(Code::kNotSupported));
  EXPECT_EQ(with_byte(10, 1), "corruption") << "a gap with a body";
  EXPECT_EQ(with_byte(32, 10), "corruption") << "last is not above after";
  EXPECT_EQ(with_byte(32, 14), "corruption") << "a batch beyond last";
  EXPECT_EQ(with_byte(56, 104), "corruption") << "a batch after the last time";
  EXPECT_EQ(with_byte(56, 106), "corruption") << "no batch at the last time";
  EXPECT_EQ(with_byte(67, 64), "corruption") << "a size that LZ4 cannot reach";
}

}  // namespace
}  // namespace beachdb::archive::formats_test
