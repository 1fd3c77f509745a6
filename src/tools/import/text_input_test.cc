#include "tools/import/text_input.h"

#include <zstd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <isa-l/igzip_lib.h>
#include <lz4frame.h>

#include "base/random.h"

namespace beachdb::tools::text_input_test {
namespace {

using std::string_literals::operator""s;
using ::testing::HasSubstr;

std::string Gzip(const std::string& text) {
  std::string out(text.size() * 2 + 1000, '\0');
  isal_zstream stream{};
  isal_deflate_stateless_init(&stream);
  stream.gzip_flag = IGZIP_GZIP;
  stream.end_of_stream = 1;
  std::string in = text;
  stream.next_in = reinterpret_cast<std::uint8_t*>(in.data());
  stream.avail_in = static_cast<std::uint32_t>(in.size());
  stream.next_out = reinterpret_cast<std::uint8_t*>(out.data());
  stream.avail_out = static_cast<std::uint32_t>(out.size());
  EXPECT_EQ(isal_deflate_stateless(&stream), COMP_OK);
  out.resize(stream.total_out);
  return out;
}

std::string Zstd(const std::string& text) {
  std::string out(ZSTD_compressBound(text.size()), '\0');
  const std::size_t size = ZSTD_compress(out.data(), out.size(), text.data(), text.size(), 3);
  EXPECT_EQ(ZSTD_isError(size), 0u);
  out.resize(size);
  return out;
}

std::string Lz4(const std::string& text) {
  std::string out(LZ4F_compressFrameBound(text.size(), nullptr), '\0');
  const std::size_t size =
      LZ4F_compressFrame(out.data(), out.size(), text.data(), text.size(), nullptr);
  EXPECT_EQ(LZ4F_isError(size), 0u);
  out.resize(size);
  return out;
}

// Encodes ASCII text as UTF-16, after the given byte order mark.
std::string Utf16(const std::string& text, const std::string& mark, bool low_first) {
  std::string bytes = mark;
  for (const char c : text) bytes += low_first ? std::string{c, '\0'} : std::string{'\0', c};
  return bytes;
}

std::string Repeated(const std::string& text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

class TextInputTest : public ::testing::Test {
 protected:
  ~TextInputTest() override { std::filesystem::remove(path_); }

  // Writes `bytes` to a file and reads it back in chunks of `piece` bytes. Returns the text, or
  // "error: " and the message.
  std::string Read(const std::string& bytes, std::size_t piece = 1u << 20,
                   const std::string& encoding = "") const {
    std::ofstream(path_, std::ios::binary) << bytes;
    auto input = TextInput::Open(path_, encoding);
    EXPECT_TRUE(input.ok());
    const std::string first = ReadAll(*input, piece);
    if (first.starts_with("error: ")) return first;
    EXPECT_TRUE(input->Rewind().ok());
    EXPECT_TRUE(ReadAll(*input, piece) == first) << "the second time, too";
    EXPECT_EQ(input->file().bytes_read(), bytes.size());
    return first;
  }

  const std::string path_ = ::testing::TempDir() + "text_input_" +
                            ::testing::UnitTest::GetInstance()->current_test_info()->name();

 private:
  static std::string ReadAll(TextInput& input, std::size_t piece) {
    std::string text;
    std::string buffer(piece, '\0');
    for (;;) {
      const auto got = input.Read(buffer);
      if (!got.ok()) return "error: " + got.error().message();
      if (*got == 0) return text;
      text.append(buffer, 0, *got);
    }
  }
};

TEST_F(TextInputTest, WhatHasNoMarkIsReadByteByByteAsItIs) {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) all.push_back(static_cast<char>(byte));
  for (const std::string& bytes :
       {""s, "\n"s, "a"s, "conch\tspiral\r\nwhelk\t\n"s, all, "\0\0\0\1\tv\n\0\0\0\2\tw\n"s,
        "a\0\tv\nb\0\tw\n"s, "\xff"s, "\xff\xff\tw\n"s}) {
    for (const std::size_t piece : {16u, 1000u}) EXPECT_EQ(Read(bytes, piece), bytes);
  }
}

TEST_F(TextInputTest, WhatWasCompressedIsReadAsItWas) {
  Random random(7);
  std::string large;
  for (int i = 0; i < 60'000; ++i)
    large += "key" + std::to_string(random.Uniform(100'000)) + "\tv\n";
  for (const std::string& text : {"conch\tspiral\n"s, large}) {
    for (const auto& compress : {Gzip, Zstd, Lz4}) {
      for (const std::size_t piece : {17u, 100'000u}) {
        if (piece < 100 && text.size() > 1000) continue;  // This combination would be too slow.
        EXPECT_TRUE(Read(compress(text), piece) == text);
      }
      EXPECT_TRUE(Read(compress(text) + compress("more\t1\n")) == text + "more\t1\n")
          << "two, one behind the other";
      const std::string bytes = compress(text);
      EXPECT_THAT(Read(bytes.substr(0, bytes.size() - 5)), HasSubstr("is cut short"));
      EXPECT_THAT(Read(bytes + bytes.substr(0, 2)), HasSubstr("is cut short"));
      EXPECT_THAT(Read(bytes + "x" + bytes.substr(1)), HasSubstr("are damaged"));
    }
  }
  std::string wrong_checksum = Gzip(large);
  wrong_checksum[wrong_checksum.size() - 8] ^= 1;
  EXPECT_THAT(Read(wrong_checksum), HasSubstr("are damaged"));
  std::string damaged = Gzip(large);
  damaged[damaged.size() / 2] ^= 0x10;
  EXPECT_THAT(Read(damaged), HasSubstr("error: " + path_ + ": the compressed bytes are damaged"));
}

TEST_F(TextInputTest, AMarkOfTheByteOrderIsNoText) {
  const std::string text = "conch\tspiral\nwhelk\tleft\n";
  EXPECT_EQ(Read("\xef\xbb\xbf" + text), text);
  EXPECT_EQ(Read("\xef\xbb\xbf\xef\xbb\xbf" + text), "\xef\xbb\xbf" + text) << "the first alone";
  for (const std::size_t piece : {16u, 1000u}) {
    EXPECT_EQ(Read(Utf16(text, "\xff\xfe", true), piece), text);
    EXPECT_EQ(Read(Utf16(text, "\xfe\xff", false), piece), text);
  }
  EXPECT_EQ(Read(Gzip(Utf16(text, "\xff\xfe", true))), text);
  EXPECT_EQ(Read("\xff\xfe\x9d\x8c\x09\x00\x3d\xd8\x1a\xdc\x0a\x00"s),
            "\xe8\xb2\x9d\t\xf0\x9f\x90\x9a\n");
  EXPECT_THAT(Read("\xff\xfe\x61\x00\x09\x00\x0a\x00\x3d\xd8\x62\x00"s),
              HasSubstr("offset 8: expected UTF-16LE, found"));
  EXPECT_THAT(Read("\xff\xfe\x61\x00\x09\x00\x0a\x00\x62"s), HasSubstr("cut short"));
}

TEST_F(TextInputTest, TheGivenEncodingAppliesUnlessAMarkNamesAnother) {
  EXPECT_EQ(Read("M\xfcller\t5\x80\n", 16, "windows-1252"), "Müller\t5€\n");
  EXPECT_EQ(Read(Utf16("a\t1\n", "", false), 16, "UTF-16BE"), "a\t1\n");
  EXPECT_EQ(Read("a\tb", 16, "windows-1258"), "a\tb") << "iconv holds the last letter back";
  EXPECT_EQ(Read("\xef\xbb\xbfMüller\n", 16, "windows-1252"), "Müller\n");
  EXPECT_EQ(Read("\xff\xfe\0\0k\0\0\0"s, 16, "UTF-16LE"), "k") << "the mark of UTF-32";
  EXPECT_THAT(Read("M\xfcller\n", 16, "UTF-8"), HasSubstr("offset 1: expected UTF-8"));
  EXPECT_THAT(Read("a\n", 16, "ansi?!x"), HasSubstr("`iconv -l` lists the names"));
}

TEST_F(TextInputTest, Utf8UnderTheNameOfAnotherEncodingIsNoticed) {
  const auto is_noticed = [this](const std::string& bytes, const char* encoding) {
    std::ofstream(path_, std::ios::binary) << bytes;
    auto input = TextInput::Open(path_, encoding);
    std::string buffer(4096, '\0');
    while (input->Read(buffer).value() > 0) {
    }
    return input->is_utf8_converted();
  };
  // The first character beyond ASCII is before, across and after the end of a piece of the file.
  for (const std::size_t ascii : {0u, (256u << 10) - 2, (256u << 10) - 1, 256u << 10}) {
    const std::string start(ascii, 'a');
    EXPECT_TRUE(is_noticed(start + "ü", "windows-1252")) << ascii;
    EXPECT_TRUE(is_noticed(start + Repeated("€", 100'000), "windows-1252")) << ascii;
    EXPECT_FALSE(is_noticed(start + "\xc9\x93\nM\xfcller\n", "windows-1252")) << ascii;
  }
  EXPECT_FALSE(is_noticed("ascii\n", "windows-1252"));
  EXPECT_FALSE(is_noticed("ü\n", "utf8"));
  EXPECT_FALSE(is_noticed("\xef\xbb\xbfü\n", "windows-1252")) << "the mark decides";
  EXPECT_FALSE(is_noticed("ü\t\0\n\0"s, "UTF-16LE"));
}

TEST_F(TextInputTest, TheTextDependsNeitherOnTheSizeOfTheFileNorOnThatOfTheReads) {
  // The lines have characters of one to four bytes, in UTF-8 and in both byte orders of UTF-16.
  const std::string line = "k\t\xc3\xa9\xe8\xb2\x9d\xf0\x9f\x90\x9a";
  const std::string low = "k\0\t\0\xe9\0\x9d\x8c\x3d\xd8\x1a\xdc\n\0"s;
  const std::string high = "\0k\0\t\0\xe9\x8c\x9d\xd8\x3d\xdc\x1a\0\n"s;
  const struct {
    const char* form;
    std::string start;
    std::string line;
    std::string wanted_line;
  } kCases[] = {
      {"Unix", "", line + "\n", line + "\n"},
      {"Windows", "", line + "\r\n", line + "\r\n"},
      {"a carriage return in each value", "", "k\ta\rb\n", "k\ta\rb\n"},
      {"UTF-8 with a mark", "\xef\xbb\xbf", line + "\n", line + "\n"},
      {"UTF-16LE", "\xff\xfe", low, line + "\n"},
      {"UTF-16BE", "\xfe\xff", high, line + "\n"},
  };
  for (const auto& c : kCases) {
    // The large file is several times as long as the 256 KiB that TextInput reads at a time.
    for (const int lines : {1, 100'000}) {
      const std::string bytes = c.start + Repeated(c.line, lines);
      const std::string wanted = Repeated(c.wanted_line, lines);
      for (const std::size_t piece : {4099u, 1u << 20}) {
        SCOPED_TRACE(::testing::Message() << c.form << ", " << lines << " lines, " << piece);
        EXPECT_TRUE(Read(bytes, piece) == wanted);
        EXPECT_TRUE(Read(Zstd(bytes), piece) == wanted) << "compressed";
      }
    }
  }
}

TEST_F(TextInputTest, APairOfSurrogatesMaySpanTwoPiecesOfTheFile) {
  // Wherever a piece ends, it does so inside a pair in one of the two files.
  for (const std::string& first_line : {"\n"s, "a\n"s}) {
    EXPECT_TRUE(Read(Utf16(first_line, "\xff\xfe", true) + Repeated("\x3d\xd8\x1a\xdc", 200'000)) ==
                first_line + Repeated("\xf0\x9f\x90\x9a", 200'000));
  }
}

TEST_F(TextInputTest, HalfACharacterIsReportedWithItsOffsetInALargeFile) {
  const std::string start = Utf16(Repeated("k\tv\n", 100'000), "\xff\xfe", true);
  for (const std::string& units : {"\x1a\xdc\x1a\xdc"s, "\x3d\xd8\x3d\xd8"s, "\x3d\xd8\x00\xe0"s}) {
    EXPECT_THAT(Read(start + units), HasSubstr("offset 800002: expected UTF-16"));
  }
  EXPECT_THAT(Read(start + "\x3d\xd8"), HasSubstr("cut short within a character"));
}

TEST_F(TextInputTest, WhatOnlyOtherProgramsReadIsNamed) {
  const struct {
    std::string bytes;
    const char* said;
  } kCases[] = {
      {"\xfd\x37zXZ\0\0\4"s, "is compressed by xz: `xz -dc FILE` prints what is in it"},
      {"BZh91AY&SY\x12\x34"s, "is compressed by bzip2"},
      {"PK\x03\x04\x14\0\6\0"s, "is a workbook or another zip archive: save the sheet as CSV"},
      {"SQLite format 3\0\x10\0"s, "is an SQLite database"},
  };
  for (const auto& c : kCases) {
    EXPECT_THAT(Read(c.bytes), HasSubstr("error: " + path_ + " " + c.said));
  }
  EXPECT_EQ(Read("BZh9 is a key\t1\n"), "BZh9 is a key\t1\n");
}

TEST_F(TextInputTest, ByteOrderMarkForKeepsAnyFirstLineAsItIs) {
  for (const std::string& line :
       {"conch\tspiral"s, "\xef\xbb\xbf\tvalue"s, "\x1f\x8b\x08\tv"s, "\x28\xb5\x2f\xfd\tv"s,
        "\xff\xfe\x61\0\tv"s, "\xfe\xff\tv"s, "PK\x03\x04\tv"s, "k\0e\0y\0\t\0v\0"s, "\0k\0\t\0v"s,
        "\0\0\0\1\t\0\0\0\1"s}) {
    const std::string lines = line + "\n\0 the next\tv\n"s;
    EXPECT_EQ(Read(std::string(ByteOrderMarkFor(line)) + lines), lines);
  }
  EXPECT_EQ(ByteOrderMarkFor("conch\tspiral"), "");
  EXPECT_EQ(ByteOrderMarkFor("\0\0\0\1\t\0\0\0\1"s), "") << "keys are numbers often enough";
}

}  // namespace
}  // namespace beachdb::tools::text_input_test
