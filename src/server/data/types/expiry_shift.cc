#include "types/expiry_shift.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "types/direct_records.h"
#include "types/expiry_index.h"
#include "types/hash/hash.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"
#include "types/stream/stream_producers.h"

namespace beachdb::types {
namespace {

class ExpiryShifter {
 public:
  ExpiryShifter(Db& db, std::int64_t shift_ms)
      : db_(db), before_(db), after_(db), shift_ms_(shift_ms) {}

  Status ShiftKeys() {
    Iterator at = db_.NewIterator(ScanOptions{.fill_cache = false});
    for (at.SeekToFirst(); at.Valid(); at.Next()) {
      if (!at.marked() && at.expires_at_ms() == 0) continue;
      const Record record{at.key(), at.value(), Shifted(at.expires_at_ms()), at.marked()};
      if (record.expires_at_ms != at.expires_at_ms()) RETURN_IF_ERROR(after_.Put(record));
      if (record.is_metadata && HasReliableQueues(record.value))
        RETURN_IF_ERROR(ShiftMessages(record));
      const HashExpiry fields = record.is_metadata ? ExpiryOfHash(record.value) : HashExpiry();
      if (fields.first_field_ms != 0 || fields.is_held)
        RETURN_IF_ERROR(ShiftFields(record, fields.is_held ? TtlHold::kHold : TtlHold::kRelease));
    }
    return at.status();
  }

  Status ShiftReceipts() {
    ASSIGN_OR_RETURN(const bool has_receipts, HasReceiptCounter(before_));
    if (!has_receipts) return OkStatus();
    const auto shift = [this](const Record& record) -> Result<bool> {
      ASSIGN_OR_RETURN(Receipt receipt, DecodeReceipt(record.value));
      receipt.expires_at_ms = Shifted(receipt.expires_at_ms);
      receipt.taken_at_ms = Shifted(receipt.taken_at_ms);
      RETURN_IF_ERROR(after_.Put({record.key, EncodeReceipt(receipt)}));
      return true;
    };
    return before_.Scan(ReceiptKey(0, 0), kReceiptsEnd, ScanOrder::kForward, shift);
  }

  Status ShiftIndex() {
    std::string state;
    ASSIGN_OR_RETURN(const bool has_index, before_.Get(kExpiryIndexStateKey, state));
    if (!has_index) return OkStatus();
    RETURN_IF_ERROR(after_.DeleteRange(kExpiryByTimePrefix, kExpiryIndexEnd));
    const auto shift = [this](const Record& record) -> Result<bool> {
      std::string key(record.key);
      std::string value(record.value);
      RETURN_IF_ERROR(key.starts_with(kExpiryByTimePrefix)
                          ? ShiftIndexedTime(key, kExpiryByTimePrefix.size())
                          : ShiftIndexedTime(value, 0));
      RETURN_IF_ERROR(after_.Put({key, value}));
      return true;
    };
    return before_.Scan(kExpiryByTimePrefix, kExpiryIndexEnd, ScanOrder::kForward, shift);
  }

 private:
  // A TTL stays a TTL. Only the library can store a time above INT64_MAX, which never comes.
  std::uint64_t Shifted(std::uint64_t ms) const {
    if (ms == 0 || ms > INT64_MAX) return ms;
    std::int64_t sum = 0;
    if (__builtin_add_overflow(static_cast<std::int64_t>(ms), shift_ms_, &sum)) return INT64_MAX;
    return static_cast<std::uint64_t>(std::max<std::int64_t>(sum, 1));
  }

  Status ShiftIndexedTime(std::string& bytes, std::size_t offset) const {
    if (bytes.size() < offset + sizeof(std::uint64_t))
      return Error(Code::kCorruption, "a record of the index of expiry times is malformed");
    const std::uint64_t ms = ReadBigEndian(std::string_view(bytes).substr(offset));
    bytes.replace(offset, sizeof ms, BigEndian(Shifted(ms)));
    return OkStatus();
  }

  Status ShiftMessages(const Record& metadata) {
    ASSIGN_OR_RETURN(Collection collection, Collection::Open(after_, metadata));
    ASSIGN_OR_RETURN(Stream stream, Stream::Open(std::move(collection)));
    RETURN_IF_ERROR(
        StreamProducers(stream).ShiftTimes([this](std::uint64_t ms) { return Shifted(ms); }));
    return stream.Save();
  }

  Status ShiftFields(const Record& metadata, TtlHold hold) {
    const auto open = [&](Records& records) -> Result<Hash> {
      ASSIGN_OR_RETURN(Collection collection, Collection::Open(records, metadata));
      return Hash::Open(std::move(collection), {.hold = hold});
    };
    ASSIGN_OR_RETURN(const Hash original, open(before_));
    ASSIGN_OR_RETURN(Hash hash, open(after_));
    RETURN_IF_ERROR(original.VisitFields(
        [&](std::string_view name, std::string_view /*value*/, std::uint64_t ms) -> Result<bool> {
          if (ms == 0) return true;
          ASSIGN_OR_RETURN(const std::optional<FieldTtl> old, original.TtlOf(name));
          if (!old) return original.collection().Damaged("a field is not stored under its name");
          RETURN_IF_ERROR(hash.SetExpiry(name, *old, Shifted(ms)));
          return true;
        }));
    return hash.Save();
  }

  const Db& db_;
  SnapshotRecords before_;
  DirectRecords after_;
  const std::int64_t shift_ms_;
};

}  // namespace

Status ShiftExpiryTimes(Db& db, std::int64_t shift_ms) {
  ExpiryShifter shifter(db, shift_ms);
  RETURN_IF_ERROR(shifter.ShiftKeys());
  RETURN_IF_ERROR(shifter.ShiftReceipts());
  return shifter.ShiftIndex();
}

}  // namespace beachdb::types
