#include "commands/keys/key_scan.h"

#include <algorithm>

#include "base/try.h"
#include "service/expired_hashes.h"
#include "types/metadata.h"

namespace beachdb::service {

std::string_view TypeNameOf(const types::Record& record) {
  if (!record.is_metadata) return "string";
  const std::optional<types::Type> type = types::TypeOfMetadata(record.value);
  return type ? types::NameOf(*type) : "unknown";
}

Status ScanInTurn(Call& call, const KeyRange& range, ScanOrder order, types::ScanValues values,
                  const types::RecordVisitor& visit) {
  std::vector<KeyRange> parts = StoredRanges(call.command.database, range);
  if (order == ScanOrder::kReverse) std::reverse(parts.begin(), parts.end());
  bool wants_more = true;
  const types::RecordVisitor visit_stored = [&](types::Record record) -> Result<bool> {
    if (!call.shard().Owns(record.key) || HasKeyExpired(call, record)) return true;
    record.key = ClientKey(record.key);
    ASSIGN_OR_RETURN(wants_more, visit(record));
    return wants_more;
  };
  for (const KeyRange& part : parts) {
    if (!wants_more) break;
    RETURN_IF_ERROR(values == types::ScanValues::kSkip
                        ? call.records().ScanKeys(part.from, part.to, order, visit_stored)
                        : call.records().Scan(part.from, part.to, order, visit_stored));
  }
  return OkStatus();
}

Result<bool> KeyScan::Run(Call& call) {
  if (call.in_turn()) return RunInTurn(call);
  for (; next_range_ < ranges_.size(); ++next_range_) {
    KeyRange& rest = ranges_[next_range_];
    KeyIterator keys(db(), snapshot(), database_, rest, order_, values_, call.work());
    // Visit at least one key before yielding to other connections. Otherwise the scan would never
    // advance if the initial seek always used up its time slice.
    for (bool first = true; keys.Valid() && !call.reply_unwanted(); keys.Next(), first = false) {
      const Iterator& at = keys.at();
      const types::Record record{keys.key(), at.value(), at.expires_at_ms(), at.marked()};
      Step step = !first && call.ShouldYield() ? Step::kYield : Step::kNext;
      const bool is_foreign = !call.shard().Owns(at.key());
      // A cluster's database hides keys only up to the logged time.
      const bool has_expired = !is_foreign && HasKeyExpired(call, record);
      if (call.must_await_time()) {
        OnPostponed();
        return true;
      }
      if (step == Step::kNext && is_foreign) {
        step = PassForeignKey(call);
      } else if (step == Step::kNext && !has_expired) {
        ASSIGN_OR_RETURN(step, Visit(call, record));
      }
      if (step == Step::kStop) return End(call, record.key);
      if (step == Step::kNext) continue;
      if (order_ == ScanOrder::kForward) {
        rest.from = record.key;
      } else {
        rest.to = std::string(record.key) + '\0';
      }
      return false;
    }
    if (!keys.status().ok()) {
      call.shard().health.NoteRead(keys.status());
      RETURN_IF_ERROR(OnReadError(call, keys.status()));
      return true;
    }
  }
  return End(call, std::nullopt);
}

Result<bool> KeyScan::RunInTurn(Call& call) {
  std::optional<std::string> next;
  const types::RecordVisitor visit = [&](const types::Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(const Step step, Visit(call, record));
    if (step != Step::kNext) next = record.key;
    return !next && !call.reply.overflowed();
  };
  for (const KeyRange& range : ranges_) {
    if (!next) RETURN_IF_ERROR(ScanInTurn(call, range, order_, values_, visit));
  }
  return End(call, next);
}

Result<bool> KeyScan::End(Call& call, std::optional<std::string_view> next) {
  RETURN_IF_ERROR(Finish(call, next));
  return true;
}

}  // namespace beachdb::service
