#include "read/value_cursor.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"

namespace beachdb {
namespace {

constexpr std::size_t kValuePlacesMax = 32;
// The scanner of a table is not kept while it holds a value that is larger than this.
constexpr std::uint64_t kKeptValueMax = 64u << 10;
// A scan counts as sequential in a value table if it advances by at most this many blocks. The
// blocks in between hold dead values.
constexpr std::uint32_t kSequentialGap = 4;

ScanStep StepBetween(std::uint32_t from, std::uint32_t to) {
  if (to > from && to - from <= kSequentialGap) return ScanStep::kForward;
  return to < from && from - to <= kSequentialGap ? ScanStep::kBackward : ScanStep::kSeek;
}

}  // namespace

Error LostValue(const TableSlot* table, std::string_view key, Seqno seqno,
                const Reference& reference) {
  const std::string where =
      table != nullptr ? TableName(table->file().number) + " does not hold it"
                       : fmt::format("no value table serves its origin {}", reference.origin);
  return {Code::kCorruption,
          fmt::format("'{}' @ {} refers to a value of {} bytes, but {}: restore a backup, or copy "
                      "what can be read into a new database (beach salvage)",
                      EscapeBytes(key), seqno, reference.size, where)};
}

Result<std::string_view> ValueCursor::Read(std::string_view key, Seqno seqno,
                                           const Reference& reference) {
  TableSlot* const slot = state_.ValueTableOf(reference.origin);
  if (slot == nullptr) return LostValue(slot, key, seqno, reference);
  RETURN_IF_ERROR(Enter(*slot));
  Place& place = places_.front();
  const std::uint64_t trailer = SeekTrailer(seqno);
  ASSIGN_OR_RETURN(const std::uint32_t number, place.scanner.Find(key, trailer));
  const ScanStep step = StepBetween(std::exchange(place.block, number), number);
  // After a backward step, the scanner also holds the previous value.
  place.value_bytes = std::max(reference.size, step == ScanStep::kBackward ? place.value_bytes : 0);
  ASSIGN_OR_RETURN(const DataBlock block, place.scanner.Fetch(number, step));
  DataBlock::Entry entry{};
  if (!block.Find(block.Aim(key), key, trailer, &entry) ||
      !IsValueOf(reference, seqno, entry.trailer, entry.value)) {
    return LostValue(slot, key, seqno, reference);
  }
  return entry.value;
}

Status ValueCursor::Enter(TableSlot& slot) {
  if (!places_.empty() && places_.front().slot == &slot) return OkStatus();
  if (!places_.empty() && places_.front().value_bytes > kKeptValueMax) Leave(places_.begin());
  const auto place = std::find_if(places_.begin(), places_.end(),
                                  [&](const Place& other) { return other.slot == &slot; });
  if (place != places_.end()) {
    places_.splice(places_.begin(), places_, place);
    return OkStatus();
  }
  if (places_.size() == kValuePlacesMax) Leave(std::prev(places_.end()));
  ASSIGN_OR_RETURN(std::shared_ptr<Table> table,
                   IsMemoryOnly(kind_) ? slot.TakeIfOpen() : slot.Open());
  places_.emplace_front(slot, std::move(table), kind_);
  ++earlier_cost_.tables;
  return OkStatus();
}

void ValueCursor::Leave(std::list<Place>::iterator place) {
  earlier_cost_ += place->scanner.cost();
  places_.erase(place);
}

ScanCost ValueCursor::cost() const {
  ScanCost cost = earlier_cost_;
  for (const Place& place : places_) cost += place.scanner.cost();
  return cost;
}

}  // namespace beachdb
