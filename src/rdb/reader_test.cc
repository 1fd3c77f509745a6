// Tests the reader with hand-written bytes, for the encodings and faults that a current server does
// not write. tests/server/model/rdb_file_test.cc reads the files of a real server.
#include "rdb/reader.h"

#include <fstream>
#include <iterator>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/coding.h"
#include "base/try.h"
#include "rdb/libraries.h"
#include "rdb/payload.h"
#include "rdb/writer.h"
#include "tests/support/paths.h"

namespace beachdb::rdb::reader_test {
namespace {

using namespace std::string_literals;  // NOLINT(*-using-namespace)
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

// Converts pairs of hex digits to bytes. Text in single quotes is copied, and spaces are ignored.
std::string Bytes(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\'') {
      for (++i; text[i] != '\''; ++i) bytes += text[i];
    } else if (text[i] != ' ') {
      bytes += static_cast<char>(std::stoi(std::string(text.substr(i++, 2)), nullptr, 16));
    }
  }
  return bytes;
}

std::string File(std::string_view items, const char* header = "REDIS0014") {
  std::string file = header + Bytes(items) + '\xff';
  PutFixed64(file, ExtendChecksum(0, file));
  return file;
}

std::string CorpusFile(const char* name) {
  std::ifstream file(SourceDir() + "/fuzz/corpus/rdb/"s + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

Status Describe(Reader& reader, std::string& out) {
  while (true) {
    ASSIGN_OR_RETURN(const Key* const key, reader.NextKey());
    if (key == nullptr) return OkStatus();
    if (key->database != 0) out += fmt::format("{}/", key->database);
    out += key->name;
    if (key->expires_at_ms) out += fmt::format("@{}", *key->expires_at_ms);
    out += ':';
    while (true) {
      ASSIGN_OR_RETURN(const Row row, reader.NextRow());
      if (row.empty()) break;
      out += fmt::format("[{}]", fmt::join(row, " "));
    }
  }
}

// Reads the file byte by byte, and returns its keys and rows, or the error. If `continues`, it
// steps over unsupported data, and shows the report in parentheses.
std::string Read(std::string_view file, ReadOptions options = {}, bool continues = true) {
  std::string out;
  if (continues) {
    options.on_unsupported = [&](const Unsupported& data) {
      out += fmt::format("({}: {})", data.key.value_or(""), data.what);
      return OkStatus();
    };
  }
  Reader reader(
      [&]() -> Result<std::string_view> {
        return std::exchange(file, file.substr(file.empty() ? 0 : 1)).substr(0, 1);
      },
      std::move(options));
  const Status status = Describe(reader, out);
  return status.ok() ? out : status.ToString();
}

TEST(RdbReaderTest, EncodingsThatCurrentServersDoNotWriteAreRead) {
  const std::pair<const char*, const char*> kCases[] = {
      {"fd 02000000 00 01'k' 01'v' 00 01'n' c0ff", "k@2000:[v]n:[-1]"},
      {"fe 81 0000000100000000 f8 05 f9 07 f4 01 02 03 00 01'k' 00", "4294967296/k:[]"},
      {"01 01'k' 02 01'a' c1 d4fe", "k:[a][-300]"},
      {"03 01'k' 03 01'a' 03'2.5' 01'b' fe 01'c' ff", "k:[a 2.5][b inf][c -inf]"},
      {"09 01'k' 11 02 01'a' 01 02'b' 0000 fe01000000'c' 00 00 ff", "k:[a b][c ]"},
      {"0a 01'k' 1c 1c000000 00000000 0400 00 01'a' 03 f3 02 f0 ffff7f fe00000000 fe 80 ff",
       "k:[a][2][8388607][-128]"},
      {"12 01'k' 03 02 07 07000000 0000 ff 01 01'a' 02 0a 0a000000 ffff dfff02 ff", "k:[a][-1]"},
      {"02 01'k' 00 00 01'n' 00", "k:n:[]"},
      // Hashes with templates.
      {"f2 07 02 01'a' 01'b' 20 01'k' 07 01'x' c001 1e 01'n' 0e 0e000000 0300 0701 81'y'02 0201 ff",
       "k:[a x][b 1]n:[a y][b 2]"},
      {"1f 01'k' 01 01 01'a' 01'x'", "k:[a x]"},
      {"1d 01'k' 00 0a 0a000000 0100 81'a'02 ff 0b 0b000000 0200 0001 0501 ff", "k:[a 5]"},
      // Redis 5 could store a length that is not the number of entries.
      {"0f 01'k' 01 10 0000000000000001 0000000000000001 1d 1d000000 0a00 0101 0001 0101 81'a'02 "
       "0001 0201 0001 0001 81'b'02 0401 ff 00 01 01 "
       "02 01'g' 01 01 00 00 01'h' 00 00 00 00",
       "k:[entry 1-1 a b][counters 1-1 0-0 1][group g 1-1 1][group h 0-0 0]"}};
  for (const auto& [items, expected] : kCases) EXPECT_EQ(Read(File(items)), expected) << items;
  EXPECT_EQ(Read(Bytes("'REDIS0003' 00 01'k' 01'v' ff")), "k:[v]") << "no checksum";
}

TEST(RdbReaderTest, BothFormsOfTheTrailerOfAListpackElementAreRead) {
  const std::string element(16378, 'x');
  for (const auto& [size, trailer] : {std::pair{"08", "7fff"}, {"09", "00ffff"}}) {
    EXPECT_EQ(Read(File(fmt::format("14 01'k' 80 000040{0} {0}400000 0100 f0 fa3f0000 '{1}' {2} ff",
                                    size, element, trailer))),
              "k:[" + element + "]");
  }
}

TEST(RdbReaderTest, TheEmptyGlobalDataOfAnUnusedModuleIsNoLoss) {
  EXPECT_EQ(Read(File("f7 81 45e25238df912c00 02 01 02 00 00 00 01'k' 01'v'"), {}, false), "k:[v]");
}

TEST(RdbReaderTest, AJsonDocumentIsExactlyOneString) {
  const std::string key = "07 01'k' 81 45e25238df912c03 ";
  EXPECT_EQ(Read(File(key + "05 02'{}' 00 00 01'n' 00")), "k:[{}]n:[]");
  for (const char* const fields : {"00", "02 01 00", "05 01'1' 05 01'2' 00"})
    EXPECT_THAT(Read(File(key + fields)), HasSubstr("other fields than its type")) << fields;
}

TEST(RdbReaderTest, UnsupportedDataIsReportedAndFailsWithoutACallback) {
  const struct {
    const char* header;
    const char* items;
    const char* expected;
  } kCases[] = {
      {"REDIS0009",
       "07 01'k' 81 45e25238df912c00 02 05 03 00000000 04 0000000000000000 05 01'x' 00",
       "(k: a value of the module type ReJSON-RL in encoding 0)"},
      {"REDIS0009", "f7 81 45e25238df912c00 02 02 02 00 02 01 00",
       "(: global data of the module type ReJSON-RL)"},
      {"REDIS0013", "f3 01 'kmet' 02 05 00 00 01'k' 01'v'", "(k: metadata of a module)k:[v]"},
      {"VALKEY080", "f3 01'j' 01 00 05", "(: an unfinished import of slots)"}};
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.items);
    const std::string file = File(c.items + " 00 04'next' 00"s, c.header);
    EXPECT_EQ(Read(file, {.now_ms = 10}), c.expected + "next:[]"s);
    EXPECT_THAT(Read(file, {.now_ms = 10}, false), StartsWith("not supported: at offset "));
  }
  EXPECT_EQ(Read(File("fc 0500000000000000 1c 01'k' 00 00 00 01'n' 00")),
            "(k: a value of the type array)n:[]")
      << "the TTL of an omitted key must not pass to the next key";
}

TEST(RdbReaderTest, TheUnsupportedDataOfRealServersIsNamed) {
  EXPECT_THAT(Read(CorpusFile("redis_8_8")),
              AllOf(HasSubstr("(array: a value of the type array)"),
                    HasSubstr("(vectors: a value of the module type vectorset)")));
}

TEST(RdbReaderTest, ReleasedEntriesAndProducersAreRows) {
  EXPECT_THAT(
      Read(CorpusFile("redis_8_8")),
      AllOf(HasSubstr("[released g 1-1 1][producers 100 100 0 0][message producer message "),
            HasSubstr("[producers 100 100 1 0]")));
}

TEST(RdbReaderTest, LibrariesAreReadFromFilesAndPayloads) {
  std::string texts;
  ReadOptions options;
  options.on_library = [&texts](std::string_view text) {
    texts.append(text).append(";");
    return OkStatus();
  };
  const std::string file = File("f5 01'a' f5 02'bc' 00 01'k' 01'v'");
  EXPECT_EQ(Read(file, options), "k:[v]");
  EXPECT_EQ(texts, "a;bc;");
  EXPECT_EQ(Read(file, {}, false), "k:[v]");
  Read(CorpusFile("valkey_9_1"), options);
  EXPECT_THAT(texts, HasSubstr("#!lua name=shells\n"));

  const auto read_payload = [&](std::string_view items) {
    std::string payload = Bytes(items) + Bytes("0a00");
    PutFixed64(payload, ExtendChecksum(0, payload));
    texts.clear();
    const Status read = ReadLibraryPayload(payload, options);
    return read.ok() ? texts : read.error().message();
  };
  EXPECT_EQ(read_payload(""), "");
  EXPECT_EQ(read_payload("f5 01'a' f5 00"), "a;;");
  EXPECT_EQ(read_payload("00 01'a'"), "given type is not a function");
  EXPECT_THAT(read_payload("f5 02'a'"), StartsWith("at offset "));
  for (const std::string& damaged : {""s, std::string(10, 'x')})
    EXPECT_FALSE(ReadLibraryPayload(damaged, options).ok());
}

TEST(RdbReaderTest, AFieldHasItsExpiryTimeOrIsOmittedIfThatHasPassed) {
  const char* const kCases[][3] = {
      {"REDIS0012", "16 01'k' 03 05 01'a' 00 0a 01'b' 00 0b 01'c' 00", "k:[b  10][c  11]"},
      {"REDIS0012", "18 01'k' 0900000000000000 03 01 01'a' 00 00 01'b' 00 02 01'c' 00",
       "k:[b ][c  10]"},
      {"VALKEY080", "16 01'k' 02 01'b' 00 ffffffffffffffff 01'c' 00 0a00000000000000",
       "k:[b ][c  10]"}};
  for (const auto& [header, items, expected] : kCases)
    EXPECT_EQ(Read(File(items, header), {.now_ms = 10}), expected) << items;
  EXPECT_THAT(Read(File("16 01'k' 01 01'b' 00 feffffffffffffff", "VALKEY080")),
              HasSubstr("is negative"));
  for (const char* name : {"redis_7_4", "redis_8_8", "valkey_9_1"})
    EXPECT_THAT(Read(CorpusFile(name)), testing::ContainsRegex(R"(\[a [^] ]+ [0-9]{13}\])"))
        << name;
}

TEST(RdbReaderTest, EachServerVersionYieldsTheSameRows) {
  for (const char* name : {"redis_5_0", "redis_6_2", "redis_7_0", "redis_7_2", "redis_7_4",
                           "redis_8_8", "valkey_9_1"}) {
    const std::string rows = Read(CorpusFile(name));
    for (const char* expected :
         {"number:[-70000]", "list:[a][1][-300][70000][5000000000][tidetide", "hash:[a 1][b c]",
          "integers:[-70000][1]", "scores:[c -inf][a 1][b 2.5]", "tide 0.1]", "[pending g 3-0 c ",
          "3/stream:[entry 1-1 a 1][entry 3-0 b 3 c 4][entry 4-0 a 5][counters 4-0 "})
      EXPECT_THAT(rows, HasSubstr(expected)) << name;
  }
}

TEST(RdbReaderTest, AnErrorNamesItsOffsetAndCause) {
  const std::pair<std::string, const char*> kCases[] = {
      {"PK\3\4 a zip file", "invalid argument: at offset 0: expected an RDB header"},
      {File("", "REDIS0080"), "expected an RDB header"},
      {File("63 01'k'"),
       "not supported: at offset 12, in the key 'k' of database 0: RDB version "
       "14 has a value of type 99"},
      {File("18 01'k'", "VALKEY082"), "has a value of type 24"},
      {File("f6"), "has the opcode 246"},
      {File("00 01'k' 82"), "corruption: at offset 13, in the key 'k' of database 0: expected a "},
      {File("00 01'k' 80 00000065"), "a string of 101 B exceeds the limit of 100 B"},
      {File("00 01'k' c3 05 4065"), "a compressed string of 101 B exceeds"},
      {File("00 01'k' c3 01 4059"), "impossible size"},
      {File("00 01'k' c3 02 05 0078"), "cannot be decompressed"},
      {File("05 01'k' 01 00 000000000000f87f"), "is not a number"},
      {File("0b 01'k' 0a 02000000 02000000 0100"), "an intset is malformed"},
      {File("10 01'k' 09 09000000 0100 0101 ff"), "a listpack is malformed"},
      {File("14 01'k' 09 09000000 0100 0102 ff"), "a listpack is malformed"},
      {File("20 01'k' 07"), "a template that does not exist"},
      {File("0f 01'k' 00 00 01 01 01 01'g' 00 00 01 0000000000000001 0000000000000001 "
            "0000000000000000 01 00"),
       "a pending entry has no consumer"},
      {File("0f 01'k' 00 00 01 01 01 01'g' 00 00 00 01 01'c' 0000000000000000 01 "
            "0000000000000001 0000000000000001"),
       "an entry that is not pending"}};
  for (const auto& [file, expected] : kCases)
    EXPECT_THAT(Read(file, {.bytes_max = 100}), HasSubstr(expected));
}

TEST(RdbReaderTest, EveryTruncationAndEveryFlippedBitFails) {
  const std::string file = File("fa 01'a' 01'b' fc 0500000000000000 04 01'k' 01 01'f' 01'v'");
  ASSERT_EQ(Read(file), "k@5:[f v]");
  for (std::size_t i = 0; i < file.size(); ++i) {
    EXPECT_THAT(Read(file.substr(0, i)), HasSubstr("is truncated"));
    if (i < kHeaderSize) continue;  // The oldest versions have no checksum.
    std::string damaged = file;
    damaged[i] ^= 1;
    EXPECT_THAT(Read(damaged), HasSubstr("at offset")) << "byte " << i;
  }
}

TEST(RdbReaderTest, TheBytesAfterTheFileAreLeftToTheCaller) {
  const std::string file = File("fa 07'repl-id' 01'x' 01 01'k' 02 00 00"), input = file + "PING";
  int pieces = 0;
  std::string fields;
  Reader reader(
      [&]() -> Result<std::string_view> { return ++pieces, std::string_view(input); },
      {.on_aux_field = [&](auto name, auto value) { fields = fmt::format("{}={}", name, value); }});
  ASSERT_NE(*reader.NextKey(), nullptr);
  EXPECT_EQ(*reader.NextKey(), nullptr);
  EXPECT_EQ(reader.offset(), file.size());
  EXPECT_EQ(reader.unread(), "PING");
  EXPECT_EQ(pieces, 1);
  EXPECT_EQ(fields, "repl-id=x");
}

TEST(RdbWriterTest, ALargeCollectionIsWrittenAndReadInSmallPieces) {
  const std::string element(1000, 'e');
  std::string file;
  Writer writer([&](std::string_view piece) {
    EXPECT_LT(piece.size(), 66u << 10);
    file += piece;
    return OkStatus();
  });
  writer.StartFile();
  writer.StartKey("k", ValueType::kList, std::nullopt);
  writer.Length(300);
  for (int i = 0; i < 300; ++i) {
    writer.String(element);
    ASSERT_TRUE(writer.FlushIfFull().ok());
  }
  ASSERT_TRUE(writer.FinishFile().ok());

  Reader reader([&]() -> Result<std::string_view> { return std::string_view(file); },
                {.bytes_max = element.size()});
  ASSERT_NE(*reader.NextKey(), nullptr);
  EXPECT_EQ(reader.NextRow()->front(), element);
  EXPECT_LT(reader.offset(), 2 * element.size());
  EXPECT_EQ(*reader.NextKey(), nullptr);
}

TEST(RdbPayloadTest, AStringIsRestoredAsItWasDumped) {
  for (const std::string& value : {std::string(), std::string(70'000, '\xc3')}) {
    const std::string payload = EncodeStringPayload(value);
    ASSERT_TRUE(HasValidChecksum(payload));
    EXPECT_EQ(*PayloadReader(payload, {}).ReadString(), value);
  }
}

}  // namespace
}  // namespace beachdb::rdb::reader_test
