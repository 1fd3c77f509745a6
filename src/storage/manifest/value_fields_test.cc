// Tests how the manifest encodes value tables, and how it keeps the counts of their values.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "format/file_header.h"
#include "manifest/files_test_util.h"
#include "manifest/manifest.h"
#include "manifest/manifest_snapshot.h"
#include "manifest/manifest_state.h"
#include "tests/support/memory_file_system.h"

namespace beachdb::value_fields_test {
namespace {

// Returns a value table with ten values of 100 bytes, which serves the origins `first` to `last`.
ValueTable Values(std::uint64_t number, std::uint64_t first, std::uint64_t last) {
  return {.file = std::make_shared<const FileMetadata>(MakeFile(number, "a", "z", 1, 20)),
          .first_origin = first,
          .last_origin = last,
          .compression = Compression::kLz4,
          .total = {10, 1000},
          .dead = {6, 600}};
}

// Returns an edit that adds table 10 with eight references, and the two value tables that they use.
VersionEdit Separated() {
  VersionEdit edit{.log_number = 3, .next_file_number = 100, .last_seqno = 50};
  edit.added = {{2, MakeFile(10, "a", "z", 1, 20)}};
  edit.added[0].file.references = {8, 800};
  edit.added_values = {Values(20, 12, 14), Values(16, 16, 16)};
  return edit;
}

VersionEdit WithEveryField() {
  VersionEdit edit = Separated();
  edit.removed_values = {7, 5};
  edit.dropped_references = {{12, {1, 100}}, {16, {2, 200}}};
  return edit;
}

void ExpectCorruption(const Status& status, const std::string& want) {
  ASSERT_FALSE(status.ok()) << want;
  EXPECT_EQ(status.error().code(), Code::kCorruption);
  EXPECT_NE(status.error().message().find(want), std::string::npos) << status.ToString();
}

TEST(ValueFieldsTest, EveryFieldComesBackAsItWas) {
  const auto decoded = DecodeVersionEdit(EncodeVersionEdit(WithEveryField()));
  ASSERT_TRUE(decoded.ok()) << decoded.error().ToString();
  EXPECT_TRUE(*decoded == WithEveryField());
}

TEST(ValueFieldsTest, TruncationNeverInventsAnything) {
  const std::string bytes = EncodeVersionEdit(WithEveryField());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto decoded = DecodeVersionEdit(bytes.substr(0, size));
    if (decoded.ok()) {
      EXPECT_EQ(EncodeVersionEdit(*decoded), bytes.substr(0, size)) << size;
    }
  }
}

TEST(ValueFieldsTest, ImpossibleFieldsAreRefused) {
  using Edit = VersionEdit;
  const struct {
    void (*change)(Edit&);
    const char* want;
  } kCases[] = {
      {[](Edit& e) { e.added[0].file.references.values = 10; }, "10 references among 9 puts"},
      {[](Edit& e) { e.added[0].file.references.bytes = UINT64_MAX; }, "an impossible count"},
      {[](Edit& e) {
         e.added_values[0].dead = {0, 1};
       },
       "an impossible count"},
      {[](Edit& e) { e.added_values[0].first_origin = 0; }, "cannot serve the origins 0 to 14"},
      {[](Edit& e) { e.added_values[0].first_origin = 15; }, "cannot serve the origins 15 to 14"},
      {[](Edit& e) { e.added_values[0].last_origin = 21; }, "cannot serve the origins 12 to 21"},
      {[](Edit& e) { e.added_values[0].compression = Compression{3}; }, "unknown compression 3"},
      {[](Edit& e) { e.added_values[0].total.values = 9; }, "10 entries hold 9 values"},
      {[](Edit& e) { e.added_values[0].dead.values = 11; }, "11 values of 600 bytes are dead"},
      {[](Edit& e) { e.added_values[0].dead.bytes = 1001; }, "6 values of 1001 bytes are dead"},
      {[](Edit& e) { e.dropped_references[12] = {}; }, "are empty or listed twice"},
  };
  for (const auto& c : kCases) {
    VersionEdit edit = Separated();
    c.change(edit);
    const auto decoded = DecodeVersionEdit(EncodeVersionEdit(edit));
    ExpectCorruption(decoded.ok() ? OkStatus() : Status(decoded.error()), c.want);
  }
}

TEST(ValueFieldsTest, AnEditThatContradictsTheValueTablesIsCorruption) {
  const struct {
    VersionEdit edit;
    const char* want;
  } kCases[] = {
      {{.removed_values = {12}}, "value table 12 is removed, but it is not live"},
      {{.removed_values = {16, 16}}, "value table 16 is removed, but it is not live"},
      {{.added_values = {Values(10, 9, 9)}}, "a live table has that number"},
      {{.added_values = {Values(20, 18, 18)}}, "a live table has that number"},
      {{.added = {{1, MakeFile(16, "a", "b", 30, 40)}}}, "but it is a value table"},
      {{.added_values = {Values(13, 13, 13)}}, "value table 20 serves some of its origins"},
      {{.added_values = {Values(30, 15, 17)}}, "value table 16 serves some of its origins"},
      {{.added_values = {Values(100, 30, 30)}}, "must be below the next file number 100"},
      {{.dropped_references = {{15, {1, 100}}}}, "but 0 values of 0 bytes are live"},
      {{.dropped_references = {{13, {5, 400}}}}, "but 4 values of 400 bytes are live"},
      {{.dropped_references = {{13, {4, 399}}}}, "but 4 values of 400 bytes are live"},
  };
  for (const auto& c : kCases) {
    StateBuilder builder;
    ASSERT_TRUE(builder.Apply(Separated()).ok());
    ExpectCorruption(builder.Apply(c.edit), c.want);
  }
}

TEST(ValueFieldsTest, ASnapshotMayBeSplitBetweenAnyTwoTables) {
  StateBuilder builder;
  ASSERT_TRUE(builder.Apply(Separated()).ok());
  const ManifestState state = std::move(builder).Finish();
  const auto records = EncodeSnapshot(state, 100, 1);
  ASSERT_EQ(records.size(), 3u);
  StateBuilder again;
  ASSERT_TRUE(again.Apply(DecodeSnapshot(records[0])->edit).ok());
  for (const std::string& record : {records[1], records[2]}) {
    EXPECT_FALSE(CheckValueCounts(again.version()).ok());
    ASSERT_TRUE(again.Apply(*DecodeVersionEdit(record)).ok());
  }
  EXPECT_TRUE(CheckVersion(again.version()).ok());
  EXPECT_TRUE(again.version().values == state.version->values);
}

TEST(ValueFieldsTest, TheManifestAnnouncesValueTablesAndRefusesWrongCounts) {
  MemoryFileSystem disk;
  const auto manifest = *Manifest::Create(disk, SystemClock(), "db", {1, 2, 3});
  while (manifest->NewFileNumber() < 30) {
  }
  EXPECT_EQ(manifest->state().features, 0u);
  VersionEdit first = Separated();
  first.next_file_number.reset();
  const Status applied = manifest->Apply(first);
  ASSERT_TRUE(applied.ok()) << applied.ToString();
  EXPECT_EQ(manifest->state().features, kFeatureValueTables);

  ExpectCorruption(manifest->Apply({.removed_values = {16}}), "the levels refer to 8 values");
  ExpectCorruption(manifest->Apply({.removed = {{2, 10}}}), "the levels refer to 0 values");
  ExpectCorruption(manifest->Apply({.dropped_references = {{16, {1, 100}}}}), "count 7 values");
  const VersionEdit drop{.removed = {{2, 10}},
                         .dropped_references = {{12, {1, 100}}, {14, {3, 300}}, {16, {4, 400}}}};
  ASSERT_TRUE(manifest->Apply(drop).ok());
  EXPECT_EQ(ValueTotals::Of(manifest->state().version->values).dead.values, 20u);
}

}  // namespace
}  // namespace beachdb::value_fields_test
