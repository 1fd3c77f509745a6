#include "types/hash/field_ttls.h"

#include <algorithm>

#include "base/try.h"
#include "types/member_records.h"

namespace beachdb::types {
namespace {

constexpr std::size_t kFieldTtlSize = 2 * sizeof(std::uint64_t);

std::string TtlKeyByName(const Collection& collection, std::string_view name) {
  std::string key(MemberKey(collection, name));
  key[kPartPrefixSize - 1] = static_cast<char>(Part::kFieldTtls);
  return key;
}

// The bytes after the prefix of the part are also the value of the record under TtlKeyByName.
PartKey TtlKeyByTime(const Collection& collection, FieldTtl ttl) {
  PartKey key(collection.metadata.id, Part::kScores);
  key.AppendNumber(ttl.expires_at_ms).AppendNumber(ttl.number);
  return key;
}

Result<FieldTtl> DecodeFieldTtl(const Collection& collection, std::string_view bytes) {
  if (bytes.size() != kFieldTtlSize || ReadBigEndian(bytes) == 0)
    return collection.Damaged("the TTL of a field is malformed");
  return FieldTtl{ReadBigEndian(bytes), ReadBigEndian(bytes.substr(sizeof(std::uint64_t)))};
}

// Checks that the record in the order of time names a field that exists and has this TTL.
Status CheckOwnerOfTtl(const Collection& collection, const Record& by_time) {
  Records& records = collection.records();
  std::string value;
  ASSIGN_OR_RETURN(const bool has_ttl, records.Get(TtlKeyByName(collection, by_time.value), value));
  if (!has_ttl || value != by_time.key.substr(kPartPrefixSize))
    return collection.Damaged("the two records of a field's TTL differ");
  ASSIGN_OR_RETURN(const bool exists, records.Get(MemberKey(collection, by_time.value), value));
  return exists ? OkStatus() : collection.Damaged("a TTL belongs to no field");
}

// Checks the number of TTLs that are found by name, and that the body has no unknown part.
Status CheckPartsWithTtls(const Collection& collection, std::uint64_t ttls) {
  std::uint64_t found = 0;
  RETURN_IF_ERROR(collection.records().ScanKeys(
      BodyKey(collection.metadata.id), BodyKey(collection.metadata.id + 1), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        const auto part = static_cast<Part>(
            record.key.size() < kPartPrefixSize ? '\0' : record.key[kPartPrefixSize - 1]);
        if (part == Part::kFieldTtls) {
          ++found;
        } else if (part != Part::kMembers && part != Part::kNames && part != Part::kScores &&
                   part != Part::kTreeNodes) {
          return collection.Damaged("its body has a record that belongs to no hash");
        }
        return true;
      }));
  return found == ttls ? OkStatus() : collection.Damaged("its metadata has a wrong count of TTLs");
}

}  // namespace

Status FieldTtls::Open(const Collection& collection) {
  std::string_view in = collection.metadata.payload;
  if (!collection.has_body() || !summary_.TakeFrom(in) ||
      summary_.count > collection.metadata.count)
    return collection.Damaged("the summary of its TTLs is malformed");
  root_offset_ = collection.metadata.payload.size() - in.size();
  scheduled_ms_ = summary_.is_held ? 0 : summary_.earliest_ms;
  return OkStatus();
}

Status FieldTtls::OpenTree(Collection& collection) {
  // A body never changes its type, so its state has this class.
  BodyCache* const cache = collection.records().body_cache();
  if (state_ == nullptr && cache != nullptr)
    state_.reset(static_cast<State*>(cache->Take(collection.metadata.id).release()));
  if (state_ == nullptr) {
    const std::string_view root =
        std::string_view(collection.metadata.payload).substr(root_offset_);
    ASSIGN_OR_RETURN(CountTree tree,
                     CountTree::Open(collection, root, CountTree::Labels::kOrdered));
    state_ = std::make_unique<State>(std::move(tree));
  }
  state_->tree.Attach(collection);
  if (state_->tree.total() == summary_.count) return OkStatus();
  return collection.Damaged("the count of its TTLs differs from its count tree");
}

Result<std::uint64_t> FieldTtls::TimeOfLeaf(const Collection& collection) const {
  const std::string_view label = state_->tree.label();
  if (label.size() == sizeof(std::uint64_t)) return ReadBigEndian(label);
  return collection.Damaged("a label of its count tree is not a time");
}

Result<FieldTtl> FieldTtls::Find(const Collection& collection, std::string_view name) const {
  if (summary_.count == 0) return FieldTtl();
  std::string value;
  ASSIGN_OR_RETURN(const bool exists,
                   collection.records().Get(TtlKeyByName(collection, name), value));
  if (!exists) return FieldTtl();
  return DecodeFieldTtl(collection, value);
}

Result<FieldTtls::Census> FieldTtls::CensusAt(Collection& collection, std::uint64_t now_ms) {
  if (now_ms < summary_.earliest_ms) return Census{.next_expiry_ms = summary_.earliest_ms};
  if (now_ms >= summary_.latest_ms) return Census{summary_.count, summary_.latest_ms};
  RETURN_IF_ERROR(OpenTree(collection));
  CountTree& tree = state_->tree;
  RETURN_IF_ERROR(tree.SeekLabel(BigEndian(now_ms)));
  Census census{.expired = tree.rank() + tree.count()};
  ASSIGN_OR_RETURN(census.last_expiry_ms, TimeOfLeaf(collection));
  RETURN_IF_ERROR(tree.SeekRank(census.expired));
  ASSIGN_OR_RETURN(census.next_expiry_ms, TimeOfLeaf(collection));
  return census;
}

void FieldTtls::SetEarliest(std::uint64_t ms) {
  summary_.earliest_ms = ms;
  summary_.reclaimed_number = 0;
}

Status FieldTtls::CountIn(std::uint64_t ms) {
  CountTree& tree = state_->tree;
  if (summary_.count++ == 0 || ms < summary_.earliest_ms) SetEarliest(ms);
  summary_.latest_ms = std::max(summary_.latest_ms, ms);
  const std::string label = BigEndian(ms);
  if (tree.empty()) return tree.InsertAfter(label, 1);
  RETURN_IF_ERROR(tree.SeekLabel(label));
  if (tree.label() == label) return tree.SetCount(tree.count() + 1);
  return tree.label() < label ? tree.InsertAfter(label, 1) : tree.InsertBefore(label, 1);
}

Status FieldTtls::CountOut(const Collection& collection, std::uint64_t ms, std::uint64_t count) {
  CountTree& tree = state_->tree;
  const std::string label = BigEndian(ms);
  RETURN_IF_ERROR(tree.SeekLabel(label));
  if (tree.label() != label || tree.count() < count)
    return collection.Damaged("its count tree lacks the TTL of a field");
  summary_.count -= count;
  if (tree.count() > count) return tree.SetCount(tree.count() - count);
  RETURN_IF_ERROR(tree.Erase());
  ASSIGN_OR_RETURN(const std::uint64_t neighbor_ms,
                   tree.empty() ? std::uint64_t{0} : TimeOfLeaf(collection));
  if (ms == summary_.earliest_ms) SetEarliest(neighbor_ms);
  if (ms == summary_.latest_ms) summary_.latest_ms = neighbor_ms;
  return OkStatus();
}

Status FieldTtls::Replace(Collection& collection, std::string_view name, FieldTtl old,
                          std::uint64_t expires_at_ms) {
  if (expires_at_ms == old.expires_at_ms) return OkStatus();
  RETURN_IF_ERROR(OpenTree(collection));
  if (old.expires_at_ms != 0) {
    RETURN_IF_ERROR(collection.records().Delete(TtlKeyByTime(collection, old)));
    RETURN_IF_ERROR(CountOut(collection, old.expires_at_ms, 1));
  }
  const std::string by_name = TtlKeyByName(collection, name);
  if (expires_at_ms == 0) return collection.records().Delete(by_name);
  const PartKey by_time = TtlKeyByTime(collection, {expires_at_ms, ++summary_.last_number});
  RETURN_IF_ERROR(collection.Put(by_name, std::string_view(by_time).substr(kPartPrefixSize)));
  RETURN_IF_ERROR(collection.Put(by_time, name));
  return CountIn(expires_at_ms);
}

// The scan starts after the records that the previous call has deleted, so that it does not pass
// their tombstones even if a million fields have the same time.
Status FieldTtls::RemoveExpired(Collection& collection, std::uint64_t now_ms,
                                const std::function<Status(std::string_view)>& remove) {
  constexpr std::uint64_t kStepWork = 768u << 10, kFieldWork = 1024, kLeafWork = 8192;
  if (summary_.count == 0 || now_ms < summary_.earliest_ms) return OkStatus();
  RETURN_IF_ERROR(OpenTree(collection));
  Records& records = collection.records();
  FieldTtl last = {summary_.earliest_ms, summary_.reclaimed_number};
  std::uint64_t uncounted = 0;  // the removed TTLs that end at the time of `last`
  std::uint64_t work = 0;
  RETURN_IF_ERROR(records.Scan(
      TtlKeyByTime(collection, {last.expires_at_ms, last.number + 1}),
      TtlKeyByTime(collection, {std::min(now_ms, summary_.latest_ms) + 1}), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const FieldTtl ttl,
                         DecodeFieldTtl(collection, record.key.substr(kPartPrefixSize)));
        if (ttl.expires_at_ms != last.expires_at_ms) {
          RETURN_IF_ERROR(CountOut(collection, last.expires_at_ms, std::exchange(uncounted, 0)));
          work += kLeafWork;
        }
        last = ttl;
        ++uncounted;
        RETURN_IF_ERROR(records.Delete(TtlKeyByName(collection, record.value)));
        RETURN_IF_ERROR(remove(record.value));
        work += kFieldWork + 4 * record.value.size();
        RETURN_IF_ERROR(records.Delete(record.key));
        return work < kStepWork;
      }));
  if (uncounted == 0) return collection.Damaged("it has fewer TTLs than its metadata counts");
  RETURN_IF_ERROR(CountOut(collection, last.expires_at_ms, uncounted));
  if (summary_.earliest_ms == last.expires_at_ms) summary_.reclaimed_number = last.number;
  return OkStatus();
}

// A request stays in place when the earliest time becomes later, so that extending a TTL writes
// none. The cleanup then finds nothing to do, and schedules the next one.
Status FieldTtls::Flush(Collection& collection, TtlHold hold) {
  const bool holds = hold == TtlHold::kHold;
  if (state_ == nullptr && (summary_.count == 0 || summary_.is_held == holds)) return OkStatus();
  RETURN_IF_ERROR(OpenTree(collection));
  summary_.is_held = holds;
  const std::uint64_t due_ms = holds ? 0 : summary_.earliest_ms;
  if (due_ms < scheduled_ms_) RETURN_IF_ERROR(collection.CancelCleanup(scheduled_ms_));
  if (due_ms != 0 && (due_ms < scheduled_ms_ || scheduled_ms_ == 0))
    RETURN_IF_ERROR(collection.ScheduleCleanup(due_ms));
  scheduled_ms_ = due_ms;

  Metadata& metadata = collection.metadata;
  metadata.Set(kFieldTtls, summary_.count > 0);
  metadata.payload.clear();
  if (summary_.count > 0) summary_.AppendTo(metadata.payload);
  root_offset_ = metadata.payload.size();
  state_->tree.EncodeRoot(metadata.payload);
  if (BodyCache* const cache = collection.records().body_cache())
    cache->Put(metadata.id, std::move(state_));
  return OkStatus();
}

Status FieldTtls::Check(Collection& collection) {
  RETURN_IF_ERROR(OpenTree(collection));
  CountTree& tree = state_->tree;
  RETURN_IF_ERROR(tree.Check());
  std::uint64_t rank = 0;
  RETURN_IF_ERROR(collection.records().Scan(
      collection.KeyOf(Part::kScores), collection.EndOf(Part::kScores), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const FieldTtl ttl,
                         DecodeFieldTtl(collection, record.key.substr(kPartPrefixSize)));
        RETURN_IF_ERROR(tree.SeekRank(rank));
        if (tree.label() != BigEndian(ttl.expires_at_ms))
          return collection.Damaged("a leaf of its count tree has a wrong time or count");
        const bool is_wrong_first = rank == 0 && (ttl.expires_at_ms != summary_.earliest_ms ||
                                                  ttl.number <= summary_.reclaimed_number);
        const bool is_wrong_last =
            ++rank == summary_.count && ttl.expires_at_ms != summary_.latest_ms;
        if (is_wrong_first || is_wrong_last || ttl.number > summary_.last_number)
          return collection.Damaged("the summary of its TTLs is wrong");
        RETURN_IF_ERROR(CheckOwnerOfTtl(collection, record));
        return true;
      }));
  if (rank != summary_.count)
    return collection.Damaged("it has fewer TTLs than its metadata counts");
  return CheckPartsWithTtls(collection, rank);
}

Result<std::uint64_t> FieldTtlCursor::ExpiryOf(std::string_view name) {
  const std::string key = TtlKeyByName(collection_, name);
  if (key < from_ || key >= to_) RETURN_IF_ERROR(LoadFrom(key));
  const auto found = std::partition_point(batch_.begin(), batch_.end(),
                                          [&key](const auto& entry) { return entry.first < key; });
  return found != batch_.end() && found->first == key ? found->second : std::uint64_t{0};
}

// The batches grow, so that a short page of HSCAN reads few records.
Status FieldTtlCursor::LoadFrom(const std::string& key) {
  constexpr std::size_t kFirstBatch = 16, kBytesMax = 64u << 10;
  const std::size_t wanted = std::max(kFirstBatch, 2 * batch_.size());
  const std::string end = collection_.EndOf(Part::kFieldTtls);
  std::size_t bytes = 0;
  batch_.clear();
  from_ = key;
  to_ = end;
  return collection_.records().Scan(
      key, end, ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
        if (batch_.size() == wanted || bytes >= kBytesMax) {
          to_ = record.key;
          return false;
        }
        ASSIGN_OR_RETURN(const FieldTtl ttl, DecodeFieldTtl(collection_, record.value));
        batch_.emplace_back(record.key, ttl.expires_at_ms);
        bytes += record.key.size();
        return true;
      });
}

}  // namespace beachdb::types
