// Fuzzes the parsers of an archive's text objects, names and times. Each input is tried unchanged
// and with a valid checksum line appended. An accepted object or name must encode to the same
// bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "archive/base_ages.h"
#include "archive/base_record.h"
#include "archive/binding.h"
#include "archive/clock_steps.h"
#include "archive/encryption/key_set.h"
#include "archive/log_description.h"
#include "archive/names.h"
#include "archive/restore/moment.h"
#include "archive/text_object.h"
#include "base/check.h"
#include "history/command_text.h"
#include "protocol/words.h"

namespace beachdb::archive {
namespace {

void TryObject(std::string_view text) {
  if (const auto record = DecodeBaseRecord(text); record.ok())
    CHECK(EncodeBaseRecord(*record) == text);
  if (const auto description = DecodeLogDescription(text); description.ok())
    CHECK(EncodeLogDescription(*description) == text);
  if (const auto ages = DecodeAgeList(text); ages.ok()) CHECK(EncodeAgeList(*ages) == text);
  if (const auto set = DecodeKeySet(text); set.ok()) CHECK(EncodeKeySet(*set) == text);
  if (const auto file = ParseKeyFile(text, "key"); file.ok()) CHECK(!file->keys.empty());
  CHECK(!DecryptChunks({}, "fuzz", std::string(text)).ok());
}

void TryName(std::string_view name) {
  constexpr LogId kLog{0x9f86d081884c7d65, 0};
  if (const auto id = ParseDescriptionName(name)) CHECK(DescriptionName(*id) == name);
  if (const auto after = ParseSegmentName(kLog, name)) CHECK(SegmentName(kLog, *after) == name);
  if (const auto number = ParseBaseName(kLog, name)) CHECK(BaseName(kLog, *number) == name);
  if (const auto event = ParseEventName(kLog, name)) CHECK(EventName(kLog, *event) == name);
  if (const auto step = ParseClockStepName(kLog, name)) CHECK(ClockStepName(kLog, *step) == name);
  if (const auto id = ParseAgeListName(kLog, name)) CHECK(AgeListName(kLog, *id) == name);
  if (const auto run = ParseRunName(kLog, name)) CHECK(RunName(kLog, *run) == name);
  if (const auto entry = ParseKeepName(name)) CHECK(KeepName(*entry) == name);
  if (const auto record = DecodeBindingRecord(name))
    CHECK(DecodeBindingRecord(EncodeBindingRecord(*record)) == record);
  if (const auto id = ParsePieceName(kLog, name))
    CHECK(PieceName(kLog, id->folder, id->file, id->piece) == name);
}

void TryMoment(std::string_view text) {
  const Result<Moment> moment = ParseMoment(text, 0);
  if (!moment.ok()) return;
  const Result<Moment> again = ParseMoment(MomentText(*moment), 0);
  CHECK(again.ok() && *again == *moment);
}

void TryPattern(std::string_view text) {
  const std::string pattern = history::ParsePattern(text);
  CHECK(protocol::GlobPrefix(history::ParsePattern(history::PatternText(pattern))) ==
        protocol::GlobPrefix(pattern));
}

}  // namespace
}  // namespace beachdb::archive

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  beachdb::archive::TryObject(bytes);
  beachdb::archive::TryObject(beachdb::archive::EndTextObject(std::string(bytes)));
  beachdb::archive::TryName(bytes);
  beachdb::archive::TryMoment(bytes);
  beachdb::archive::TryPattern(bytes);
  return 0;
}
