// Tests the format of the part directory, and checks docs/internals/formats/part_directory.md.
#include "sstable/part_directory.h"

#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/epoch.h"
#include "sstable/table_dump.h"
#include "sstable/table_iterator.h"
#include "sstable/table_test_util.h"
#include "tests/support/doc_example.h"

namespace beachdb::part_directory_test {
namespace {

using testing::HasSubstr;

std::vector<test::TestEntry> Shells(int count, const std::string& prefix = "shell/") {
  std::vector<test::TestEntry> entries;
  for (int i = 0; i < count; ++i) {
    entries.push_back({fmt::format("{}{:02}", prefix, i), PackTrailer(1, Kind::kPut), "v"});
  }
  return entries;
}

Footer FooterOf(const std::string& file) {
  return DecodeFooter(std::string_view(file).substr(file.size() - kFooterSize),
                      IdentityChecksum(test::TestIdentity()), file.size())
      .value();
}

// Returns the part directory within `file`, or an empty string if there is none.
std::string_view DirectoryOf(const std::string& file) {
  const BlockHandle handle = FooterOf(file).properties;
  const auto contents =
      std::string_view(file).substr(handle.offset, handle.size - kBlockTrailerSize);
  return FindPartDirectory(contents).value_or("");
}

// Returns the table of the documentation's example.
std::shared_ptr<std::string> ExampleTable() {
  const ScopedTinyParts tiny;
  return test::BuildTable(Shells(9), {.block_size = 1, .filter_bits_per_key = 64})->bytes;
}

TEST(PartDirectoryTest, TheExampleIsWhatTheBuilderWrites) {
  const auto file = ExampleTable();
  const DocPage page("docs/internals/formats/part_directory.md");
  const std::string example = page.Example(0);
  ASSERT_EQ(example, DirectoryOf(*file));
  const auto directory = PartDirectory::Decode(example, FooterOf(*file));
  ASSERT_TRUE(directory.ok()) << directory.error().ToString();
  const auto field = [&](const char* name) { return LoadFixed32(&example[page.Row(name).offset]); };
  EXPECT_EQ(field("part size"), directory->part_size());
  EXPECT_EQ(field("index part count"), directory->index_parts());
  EXPECT_EQ(field("probes"), directory->filter().probes);
  EXPECT_EQ(field("line count"), directory->filter().lines);
  const char* record = &example[page.Row("index parts").offset];
  const PartDirectory::Extent part = directory->index_extent(0);
  EXPECT_EQ(LoadFixed32(record + page.Row("entry count").offset), directory->run(0).count);
  EXPECT_EQ(LoadFixed32(record + page.Row("size").offset), part.size);
  EXPECT_EQ(LoadFixed32(record + page.Row("checksum").offset),
            BoundChecksum(IdentityChecksum(test::TestIdentity()), part.offset,
                          file->substr(part.offset, part.size)));
}

TEST(PartDirectoryTest, OnlyATableThatGainsFromADirectoryStoresOne) {
  const auto has_directory = [](const std::vector<test::TestEntry>& entries) {
    return !DirectoryOf(*test::BuildTable(entries, {.block_size = 1})->bytes).empty();
  };
  EXPECT_FALSE(has_directory(Shells(99))) << "a small index";
  EXPECT_TRUE(has_directory(Shells(99, std::string(100, 'k'))));
  EXPECT_FALSE(has_directory(Shells(9, std::string(5000, 'k')))) << "one entry per part";
}

TEST(PartDirectoryTest, TheDumpLabelsEveryFieldOfTheDirectory) {
  test::MemoryFile file(ExampleTable());
  TableDumpOptions options;
  options.hex = TablePart{TablePart::Kind::kProperties};
  std::string text;
  ASSERT_EQ(
      DumpTable(file, options, [&](const DumpLine& line) { text += line.ToText(64); }).value(), 0u);
  for (const char* want :
       {"index parts 2", "tag 64: part directory", "index part 1: entry count 3",
        "filter part 1: checksum", "top index entry 1: separator \"shell/06\""}) {
    EXPECT_THAT(text, HasSubstr(want));
  }
  EXPECT_THAT(text, testing::Not(testing::ContainsRegex("left over|not readable")));
}

// Bypasses the checksum of the properties block, as a bug in the writer would.
TEST(PartDirectoryTest, VerifyFindsEveryWrongByteAndReadsStayWithinBounds) {
  const ScopedTinyParts tiny;
  const auto good = ExampleTable();
  const BlockHandle handle = FooterOf(*good).properties;
  const std::string_view directory = DirectoryOf(*good);
  const auto begin = static_cast<std::size_t>(directory.data() - good->data());
  int opened = 0;
  for (std::size_t bit = 0; bit < 8 * directory.size(); bit += 3) {
    const auto bytes = std::make_shared<std::string>(*good);
    (*bytes)[begin + bit / 8] ^= static_cast<char>(1 << (bit % 8));
    const std::uint32_t size = handle.size - std::uint32_t{kBlockTrailerSize};
    SealBlock(bytes->data() + handle.offset, size, BlockType::kProperties, Compression::kNone, size,
              IdentityChecksum(test::TestIdentity()), handle.offset);
    BlockCache cache(1u << 20);
    ASSERT_THAT(test::OpenTable(bytes, cache).value()->Verify().problems,
                testing::ElementsAre(HasSubstr("part directory")))
        << bit;
    const auto table = test::OpenPartitioned(bytes, cache);
    if (!table.ok()) continue;
    ++opened;
    ASSERT_FALSE((*table)->Verify().problems.empty()) << bit;
    TableIterator it(**table, ScanKind::kRead);
    for (const test::TestEntry& entry : Shells(9)) it.Seek(entry.key, UINT64_MAX);
  }
  EXPECT_GT(opened, 20) << "the test must reach the parts";
}

}  // namespace
}  // namespace beachdb::part_directory_test
