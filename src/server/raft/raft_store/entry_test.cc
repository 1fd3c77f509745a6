#include "raft_store/entry.h"

#include <string>

#include <gtest/gtest.h>

#include "base/strings.h"

namespace beachdb::cluster::entry_test {
namespace {

Payload FullEntry() {
  return EncodeEntry({.time_ms = 300,
                      .number = 2,
                      .forwards = {{{3, 4}, 5, "+OK", ForwardResult::Selection{6, 7}, 8, {"k"}}},
                      .messages = {{"c", "m", true}},
                      .compare = Entry::Range{"a", ""},
                      .batch = "B"});
}

Membership OneMember() { return {{{9, true, {"p:1", "c:2"}}}}; }

// docs/internals/formats/raft-log.md explains these bytes.
TEST(RaftEntryTest, TheEncodingIsStable) {
  EXPECT_EQ(HexEncode(*FullEntry()),
            "01ac02020103040501032b4f4b0106070801016b010163016d01010161000142");
  EXPECT_EQ(HexEncode(*EncodeMembers(OneMember())), "0101090103703a3103633a3200");
}

TEST(RaftEntryTest, DecodingRestoresEveryField) {
  const Payload payload = FullEntry();
  EXPECT_EQ(*EncodeEntry(*DecodeEntry(*payload)), *payload);
  EXPECT_EQ(*DecodeMembers(*EncodeMembers(OneMember())), OneMember());
  EXPECT_EQ(*EncodeEntry(*DecodeEntry("")), *EncodeEntry({}));
}

TEST(RaftEntryTest, AMalformedPayloadIsCorruptionAndANewerOneIsNotSupported) {
  const std::string good = *FullEntry();
  for (std::size_t size = 1; size < good.size(); ++size)
    EXPECT_EQ(DecodeEntry(good.substr(0, size)).error().code(), Code::kCorruption) << size;
  EXPECT_EQ(DecodeEntry(good + "x").error().code(), Code::kCorruption);
  EXPECT_EQ(DecodeEntry('\0' + good.substr(1)).error().code(), Code::kCorruption);
  const std::string newer(1, char{kProtocolVersion + 1});
  EXPECT_EQ(DecodeEntry(newer + good.substr(1)).error().code(), Code::kNotSupported);
  EXPECT_EQ(DecodeMembers("").error().code(), Code::kCorruption);
  EXPECT_EQ(DecodeMembers(newer).error().code(), Code::kNotSupported);
}

TEST(RaftEntryTest, AnEntryHasVersion2OnlyIfItHasWatchedKeys) {
  EXPECT_EQ(EncodeEntry({.time_ms = 5})->front(), 1);
  const Payload payload =
      EncodeEntry({.time_ms = 5, .watched = {{3, 4, "k", WatchedKey::State::kPresent, 6}}});
  EXPECT_EQ(*payload, std::string("\2\5\0\0\0\0\0\1\3\4\1k\1\6", 14));
  const Result<Entry> entry = DecodeEntry(*payload);
  ASSERT_TRUE(entry.ok());
  EXPECT_EQ(*EncodeEntry(*entry), *payload);
}

TEST(RaftEntryTest, CleanedKeysComeLastAndMustBeSorted) {
  const Payload payload = EncodeEntry({.time_ms = 5, .cleaned = {"k", "l"}});
  EXPECT_EQ(*payload, std::string("\2\5\0\0\0\0\0\0\0\0\2\1k\1l", 15));
  const Result<Entry> entry = DecodeEntry(*payload);
  ASSERT_TRUE(entry.ok());
  EXPECT_EQ(*EncodeEntry(*entry), *payload);
  EXPECT_FALSE(DecodeEntry(*EncodeEntry({.cleaned = {"l", "k"}})).ok());
}

Entry EntryWithTicket() {
  Entry entry{.time_ms = 5, .forwards = {{{3, 4}, 1, "a"}, {{3, 5}, 1, "b"}}, .cleaned = {"k"}};
  entry.forwards[1].tickets = {{"q", 7, ReceiptTicket::Taker::kScript, 10, true}};
  return entry;
}

TEST(RaftEntryTest, TicketsNeedVersion3AndStayWithTheirForward) {
  const std::string payload = *EncodeEntry(EntryWithTicket());
  EXPECT_EQ(HexEncode(payload),
            "030500020304010101610000000305010101620000000000000001016b010001017107010a01");
  EXPECT_EQ(*EncodeEntry(DecodeEntry(payload).value()), payload);
  for (std::size_t size = 1; size < payload.size(); ++size)
    EXPECT_FALSE(DecodeEntry(payload.substr(0, size)).ok()) << size;
  EXPECT_FALSE(DecodeEntry(payload + '\2').ok()) << "an unknown extension must not be skipped";
}

TEST(RaftEntryTest, TheDateIsAnExtensionAndASealKeepsItsVersion) {
  EXPECT_EQ(HexEncode(*EncodeEntry({.time_ms = 5, .date_ms = 9})), "0305000000000000000309");
  const Entry sealing{.seal = Seal{Layout{std::string(16, 'h')}, 2, 3}};
  for (Entry entry : {Entry(), EntryWithTicket(), sealing}) {
    entry.date_ms = 9;
    const Payload payload = EncodeEntry(entry);
    EXPECT_EQ(DecodeEntry(*payload).value().date_ms, 9u);
    EXPECT_EQ(LifeAfter({1, 1, EntryKind::kData, payload}, ShardLife::kOpen).value(),
              entry.seal ? ShardLife::kSealed : ShardLife::kOpen);
    EXPECT_FALSE(DecodeEntry(payload->substr(0, payload->size() - 1) + '\0').ok());
  }
}

TEST(RaftEntryTest, DetailsNeedVersion4AndStayWithTheirForward) {
  Entry entry = EntryWithTicket();
  const std::string plain = *EncodeEntry(entry);
  entry.forwards.back().details = ForwardDetails{1, 2, 3, 4, {"k"}};
  const std::string payload = *EncodeEntry(entry);
  EXPECT_EQ(HexEncode(payload), "04" + HexEncode(plain.substr(1)) + "0700010102030401016b");
  EXPECT_EQ(*EncodeEntry(DecodeEntry(payload).value()), payload);
  EXPECT_FALSE(DecodeEntry('\3' + payload.substr(1)).ok());
  EXPECT_FALSE(DecodeEntry(plain + '\7' + '\0' + '\0').ok()) << "an empty extension is omitted";
}

TEST(RaftEntryTest, AnInvalidTicketOrOneWithoutItsReplyIsCorruption) {
  using Damage = void (*)(ForwardResult&);
  const Damage damages[] = {
      [](ForwardResult& result) { result.replies.reset(); },
      [](ForwardResult& result) { result.commands = 0; },
      [](ForwardResult& result) { result.tickets[0].number = 0; },
      [](ForwardResult& result) { result.tickets[0].hold_seconds = 0; },
      [](ForwardResult& result) { result.tickets[0].taker = ReceiptTicket::Taker{5}; }};
  for (const Damage damage : damages) {
    Entry entry = EntryWithTicket();
    damage(entry.forwards[1]);
    EXPECT_EQ(DecodeEntry(*EncodeEntry(entry)).error().code(), Code::kCorruption);
  }
}

TEST(RaftEntryTest, OnlyADataEntryWithAPayloadHasATime) {
  EXPECT_EQ(TimeOf({1, 1, EntryKind::kData, FullEntry()}), 300u);
  EXPECT_EQ(TimeOf({1, 1, EntryKind::kData, std::make_shared<const std::string>()}), 0u);
  EXPECT_EQ(TimeOf({1, 1, EntryKind::kMembers, EncodeMembers(OneMember())}), 0u);
}

}  // namespace
}  // namespace beachdb::cluster::entry_test
