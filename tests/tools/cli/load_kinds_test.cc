// Tests `beach load` with the kinds of file that users have. Each file is either loaded correctly,
// or rejected with the cause and a remedy, without storing anything.
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/paths.h"
#include "tests/tools/cli/program.h"

namespace beachdb::load_kinds_test {
namespace {

namespace fs = std::filesystem;
using std::string_literals::operator""s;
using ::testing::HasSubstr;
using Strings = std::vector<std::string>;

class LoadKindsTest : public ::testing::Test {
 protected:
  ProgramResult Load(const std::string& bytes, const Strings& options) const {
    fs::remove_all(db_);
    Strings arguments = {"--db", db_, "load", folder_.Write("file", bytes)};
    arguments.insert(arguments.end(), options.begin(), options.end());
    return RunProgram("beach", arguments);
  }
  std::string Scan() const {
    return RunProgram("beach", {"--db", db_, "scan", "--format", "tsv"}).out;
  }
  void ExpectLoaded(const std::string& what, const std::string& bytes, const Strings& options,
                    const std::string& want) const {
    const ProgramResult loaded = Load(bytes, options);
    EXPECT_EQ(loaded.exit_code, 0) << what << ": " << loaded.err;
    EXPECT_EQ(Scan(), want) << what;
  }
  void ExpectRefused(const std::string& what, const std::string& bytes, const Strings& options,
                     const std::string& said) const {
    const ProgramResult refused = Load(bytes, options);
    EXPECT_EQ(refused.exit_code, 2) << what;
    EXPECT_THAT(refused.err, HasSubstr(said)) << what;
    EXPECT_THAT(refused.err, HasSubstr("; nothing was stored")) << what;
    EXPECT_FALSE(fs::exists(db_)) << what << " leaves no database behind";
  }

  const TestFolder folder_;
  const std::string db_ = folder_.Path("db");
};

const Strings kTsv = {"--format", "tsv"};
const Strings kJsonl = {"--format", "jsonl"};
const Strings kCsv = {"--format", "csv"};
const std::string kShells = "conch\tspiral\nwhelk\tleft-handed\n";

TEST_F(LoadKindsTest, TextIsTakenAsEditorsAndSpreadsheetsSaveIt) {
  ExpectLoaded("a byte order mark", "\xef\xbb\xbf" + kShells, kTsv, kShells);
  ExpectLoaded("Windows line ends", "conch\tspiral\r\nwhelk\tleft-handed\r\n", kTsv, kShells);
  ExpectLoaded("line ends of old Macs", "conch\tspiral\rwhelk\tleft-handed\r", kTsv, kShells);
  const std::string long_line = "a\t" + std::string(100'000, 'v');
  ExpectLoaded("and a long first line", long_line + "\rb\t1\r", kTsv, long_line + "\nb\t1\n");
  ExpectLoaded("a quoted return in a header", "key,value,\"x\ry\"\na,1,2\n", kCsv, "a\t1\n");
  ExpectLoaded("blank lines", "\nconch\tspiral\n  \nwhelk\tleft-handed\n\n\n", kTsv, kShells);
  ExpectLoaded("Unicode text of a spreadsheet",
               "\xff\xfe"
               "a\0\t\0\x31\0\r\0\n\0"s,
               kTsv, "a\t1\n");
  ExpectLoaded("both in JSON lines",
               "\xef\xbb\xbf{\"key\":\"conch\",\"value\":\"spiral\"}\r\n\r\n"
               "{\"value\":\"left-handed\",\"key\":\"whelk\"}",
               kJsonl, kShells);
  ExpectLoaded("an end that never comes", "{\"key\":\"a\",\"value\":\"1\",\"expires_at\":0}\n",
               kJsonl, "a\t1\n");
  ExpectLoaded("the last of two lines with a key", "a\t1\na\t2\n", kTsv, "a\t2\n");
}

TEST_F(LoadKindsTest, TablesAreTakenByTheNamesOfTheirColumns) {
  ExpectLoaded("CSV", "key,value\r\nconch,spiral\r\nwhelk,left-handed\r\n", kCsv, kShells);
  ExpectLoaded("semicolons and quotes", "Value;Key\n\"spiral\";conch\n\n;\nleft-handed;whelk", kCsv,
               kShells);
  ExpectLoaded("a sheet as text with tabs", "key\tvalue\nconch\t\"a\n\"\"b\"\"\"\n", kCsv,
               "conch\ta\\n\"b\"\n");
  ExpectLoaded("other names", "size,name,shape\n12,conch,spiral\n7,whelk,left-handed\n",
               {"--format", "csv", "--key", "name", "--value", "shape"}, kShells);
  ExpectLoaded("no names", "\"conch\",\"spiral\"\nwhelk,left-handed\n",
               {"--format", "csv", "--no-header"}, kShells);
  ExpectRefused("no names, and none denied", "conch,spiral\nwhelk,left-handed\n", kCsv,
                "file:1: expected a header line with one column 'key' and one column 'value', "
                "found conch, spiral");
  ExpectRefused("a comma without quotes", "key,value\nconch,spiral\nwhelk,left, handed\n", kCsv,
                "file:3: expected 2 columns, as in the first line, found 3");
  ExpectRefused("a quote without an end", "key,value\nconch,\"spiral\n", kCsv,
                "file:2: a quoted field begins here and has no closing quote");
}

TEST_F(LoadKindsTest, ObjectsAreTakenByTheNamesOfTheirFields) {
  const std::string lines = "{\"name\":\"conch\",\"size\":[12],\"shape\":\"spiral\"}\n";
  ExpectLoaded("two fields of many", lines,
               {"--format", "jsonl", "--key", "name", "--value", "shape"}, "conch\tspiral\n");
  ExpectLoaded("the whole object", lines, {"--format", "jsonl", "--key", "name"},
               "conch\t" + lines);
  ExpectRefused("a field that is missing", lines, {"--format", "jsonl", "--key", "id"},
                "file:1: expected a field \"id\", found none");
  ExpectRefused("a field twice", "{\"key\":\"a\",\"key\":\"c\",\"value\":\"1\"}\n", kJsonl,
                "expected each field once, found two of \"key\"");
}

TEST_F(LoadKindsTest, HexDigitsAreTakenWhereTheyAreAnnounced) {
  for (const Strings& options : {Strings{"--hex", "--format", "tsv"}, Strings{"--format", "hex"}}) {
    ExpectLoaded("hex", "636f6e6368\t0x73706972616c\n", options, "conch\tspiral\n");
    ExpectRefused("no digits", "conch\tspiral\n", options,
                  "file:1: --hex requires pairs of hex digits");
  }
  const ProgramResult refused = Load("{}", {"--hex", "--format", "jsonl"});
  EXPECT_EQ(refused.exit_code, 2);
  EXPECT_THAT(refused.err, HasSubstr("--hex is supported only with --format tsv"));
}

TEST_F(LoadKindsTest, OtherKindsAreRefusedWithTheCause) {
  const struct {
    const char* what;
    std::string bytes;
    const Strings& options;
    const char* said;
  } kCases[] = {
      {"a truncated export", "conch\tspiral\nwhelk\t" + std::string(4096, 'v'), kTsv,
       "add --force if the line is whole"},
      {"three columns", "conch\tspiral\t12\n", kTsv, "found 2 tabs, in the line 'conch"},
      {"backslashes", "unc\t\\\\server\\share\n", kTsv, "after a backslash, found s"},
      {"CSV", "conch,spiral\n", kTsv, "found no tab, in the line 'conch,spiral'; --format"},
      {"a comment", "conch\tspiral\n# shells\n", kTsv, "file:2: expected KEY<tab>VALUE"},
      {"an array", "[{\"key\":\"a\",\"value\":\"1\"}]\n", kJsonl, "found a JSON array"},
      {"an object over several lines", "{\n  \"conch\": \"spiral\"\n}\n", kJsonl,
       "each line must be one object"},
      {"one object of all", "{\"conch\":\"spiral\"}\n", kJsonl, "--key and --value"},
      {"Latin-1 in JSON", "{\"key\":\"\xe9\",\"value\":\"1\"}\n", kJsonl, "--encoding"},
      {"Latin-1 in a header", "cl\xe9,value\na,1\n", kCsv, "--encoding"},
      {"UTF-16LE without a mark", "k\0\t\0v\0\n\0"s, kTsv, "--encoding UTF-16LE"},
      {"UTF-16BE without a mark", "\0k\0\t\0v\0\n"s, kTsv, "--encoding UTF-16BE"},
      {"UTF-16BE with a euro sign", "\0a\0\t\x20\xac\0\n\0b\0\t\0x\0\n"s, kTsv,
       "--encoding UTF-16BE"},
      {"Cyrillic UTF-16 without a mark", "\x3a\4\t\0\x3b\4\r\0\n\0"s, kTsv, "--encoding"},
      {"mixed line endings", "key,value\ra,\"1\n2\"\r", kCsv, "lone carriage returns"},
      {"half a character", "{\"key\":\"a\",\"value\":\"\\ud83d\"}\n", kJsonl, "in UTF-8"},
      {"TSV", kShells, kJsonl, "file:1: expected {\"key\""},
      {"xz", "\xfd\x37zXZ\0\0\4\t\n"s, kTsv, "`xz -dc FILE`"},
      {"a workbook", "PK\3\4\x14\t\n", kCsv, "save the sheet as CSV"},
      {"zeros without end", std::string(3'000'000, '\0'), kTsv, "found no tab"},
  };
  for (const auto& c : kCases) ExpectRefused(c.what, c.bytes, c.options, c.said);
}

TEST_F(LoadKindsTest, TheFormatIsThatOfTheNameOfTheFile) {
  const struct {
    const char* name;
    std::string bytes;
  } kFiles[] = {{"shells.tsv", "a\t1\n"},
                {"shells.jsonl", "{\"key\":\"a\",\"value\":\"1\"}\n"},
                {"shells.csv", "key,value\na,1\n"}};
  for (const auto& file : kFiles) {
    fs::remove_all(db_);
    const auto loaded =
        RunProgram("beach", {"--db", db_, "load", folder_.Write(file.name, file.bytes)});
    EXPECT_EQ(loaded.exit_code, 0) << file.name << loaded.err;
    const std::string copy = folder_.Path(std::string("copy-") + file.name);
    EXPECT_EQ(RunProgram("beach", {"--db", db_, "export", copy}).exit_code, 0);
    EXPECT_EQ(ReadWholeFile(copy), file.bytes);
  }
  ExpectLoaded("a name that says nothing", kShells, {}, kShells);
}

TEST_F(LoadKindsTest, AMistakeLateInAFileIsToldBeforeAnythingIsStored) {
  std::string lines;
  for (int i = 0; i < 5000; ++i) lines += fmt::format("key{}\tvalue\n", 10'000 + i);
  ExpectRefused("a mistake at the end", lines + "no tab\n", kTsv,
                "; nothing was stored (--resume stores the 5,000 records before it)");
  // A pipe can be read only once, so the records before the error are stored and reported.
  const std::string file = folder_.Write("file", lines + "no tab\n");
  const std::string command = fmt::format("cat {} | {}/beach --db {} load - --format tsv 2> {}",
                                          file, BinDir(), db_, folder_.Path("said"));
  EXPECT_NE(std::system(command.c_str()), 0);  // NOLINT(cert-env33-c): the shell's pipe is the test
  EXPECT_THAT(ReadWholeFile(folder_.Path("said")),
              HasSubstr("; 5,000 records before it committed"));
  EXPECT_EQ(Scan(), lines);
}

TEST_F(LoadKindsTest, KeysToDeleteAreTakenTheSameWay) {
  const auto beach = [&](Strings arguments) {
    arguments.insert(arguments.begin(), {"--db", db_});
    return RunProgram("beach", arguments);
  };
  const std::string four = "a\t1\nb\t2\nc\t3\nd\t4\n";
  ExpectLoaded("four", four, kTsv, four);
  const ProgramResult refused =
      beach({"delete", "--from-file", folder_.Write("gone", "a\nb\\x\n")});
  EXPECT_EQ(refused.exit_code, 2);
  EXPECT_THAT(refused.err, HasSubstr("gone:2: expected \\t, \\n, \\r or \\\\ after a backslash"));
  EXPECT_THAT(refused.err, HasSubstr("nothing was deleted"));
  EXPECT_EQ(Scan(), four);
  EXPECT_EQ(beach({"delete", "--from-file",
                   folder_.Write("gone",
                                 "\xef\xbb\xbf"
                                 "a\r\n\r\nb\r\n")})
                .err,
            "");
  EXPECT_EQ(Scan(), "c\t3\nd\t4\n");
}

}  // namespace
}  // namespace beachdb::load_kinds_test
