// Checks that docs/internals/formats/value_tables.md matches the code.
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "kv/expiry.h"
#include "kv/reference.h"
#include "manifest/version_edit.h"
#include "tests/support/doc_example.h"

namespace beachdb::value_table_doc_test {
namespace {

constexpr char kPage[] = "docs/internals/formats/value_tables.md";

TEST(ValueTableDocTest, TheExampleOfAReferenceIsWhatTheEncoderWrites) {
  const DocPage page(kPage);
  std::string stored = WithExpiry(1'800'000'000, "");
  AppendReference(stored, {.origin = 8, .size = 5000});
  EXPECT_EQ(page.Example(0), stored);
  EXPECT_EQ(page.Row("expiry time").size, kExpirySize);
  EXPECT_EQ(page.Row("origin").offset, kExpirySize);
  const auto decoded = DecodeReference(kReferenceExpiring, page.Example(0));
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->size, 5000u);
}

TEST(ValueTableDocTest, TheExamplesOfEditsAreWhatTheEncoderWrites) {
  FileMetadata keys{.number = 7,
                    .size = 500,
                    .checksum = 0x1234abcd,
                    .entries = 2,
                    .distinct_keys = 2,
                    .smallest = "a",
                    .largest = "b",
                    .smallest_seqno = 1,
                    .largest_seqno = 2};
  FileMetadata values = keys;
  values.number = 8;
  values.size = 10'400;
  keys.references = {2, 10'000};
  const ValueTable table{.file = std::make_shared<const FileMetadata>(values),
                         .first_origin = 8,
                         .last_origin = 8,
                         .compression = Compression::kLz4,
                         .total = keys.references};
  const VersionEdit edits[] = {{.added = {{0, keys}}, .added_values = {table}},
                               {.removed = {{0, 7}}, .dropped_references = {{8, keys.references}}},
                               {.removed_values = {8}}};
  const DocPage page(kPage);
  for (std::size_t i = 0; i < std::size(edits); ++i) {
    EXPECT_EQ(page.Example(i + 1), EncodeVersionEdit(edits[i])) << i;
    const auto decoded = DecodeVersionEdit(page.Example(i + 1));
    EXPECT_TRUE(decoded.ok() && *decoded == edits[i]) << i;
  }
}

}  // namespace
}  // namespace beachdb::value_table_doc_test
