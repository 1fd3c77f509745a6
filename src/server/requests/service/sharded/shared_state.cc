#include "service/sharded/shared_state.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "server_base/codec.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/service.h"
#include "service/stored_options.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kSharedRevisionKey = "\xff\xffnr";
constexpr std::string_view kSharedPrefixes[] = {"\xff\xffl", kStoredOptionPrefix};  // ascending

struct SharedRecord {
  std::string key;
  std::string value;

  static void Fields(auto& self, auto& visit) { visit(self.key, self.value); }
};

struct SharedState {
  // Returns the value of a record, or null.
  const std::string* Find(const std::string& key) const {
    const auto found = std::ranges::lower_bound(records, key, {}, &SharedRecord::key);
    return found != records.end() && found->key == key ? &found->value : nullptr;
  }
  bool is_valid() const {
    const auto is_shared = [](const SharedRecord& record) {
      return std::ranges::any_of(
          kSharedPrefixes, [&](std::string_view prefix) { return record.key.starts_with(prefix); });
    };
    return revision > 0 && revision < INT64_MAX && std::ranges::all_of(records, is_shared) &&
           std::ranges::is_sorted(records, {}, &SharedRecord::key);
  }
  static void Fields(auto& self, auto& visit) { visit(self.revision, self.records); }

  std::uint64_t revision = 0;  // 0 before the first copy
  std::vector<SharedRecord> records;
};

bool IsFirstShard(const Shard& shard) { return cluster::SlotsOf(shard.number).first == 0; }

Result<std::uint64_t> ReadSharedRevision(Call& call) {
  ASSIGN_OR_RETURN(const Found found, call.Find(kSharedRevisionKey));
  const std::int64_t revision = found ? protocol::ParseInteger(found->bytes).value_or(-1) : 0;
  if (revision >= 0) return static_cast<std::uint64_t>(revision);
  return Error(Code::kCorruption, "the revision of the functions and the options is damaged");
}

// The record must not keep FUNCTION DELETE from working on a full disk.
Status WriteSharedRevision(Call& call, std::uint64_t revision) {
  const std::string text = std::to_string(revision);
  return call.Write(
      {.key = kSharedRevisionKey, .value = text, .purpose = Change::Purpose::kRemoval});
}

Result<SharedState> ReadSharedState(Call& call) {
  SharedState state;
  ASSIGN_OR_RETURN(state.revision, ReadSharedRevision(call));
  const auto add = [&](const types::Record& record) -> Result<bool> {
    // The caller may encode the state, which doubles its memory.
    RETURN_IF_ERROR(
        call.records().Hold(2 * (sizeof(SharedRecord) + record.key.size() + record.value.size())));
    state.records.push_back({std::string(record.key), std::string(record.value)});
    return true;
  };
  for (const std::string_view prefix : kSharedPrefixes) {
    const KeyRange range = KeyRange::OfPrefix(prefix);
    RETURN_IF_ERROR(call.records().Scan(range.from, range.to, ScanOrder::kForward, add));
  }
  return state;
}

// Writes only the differences, so that a repeated copy writes nothing.
Status ReplaceSharedState(Call& call, const SharedState& own, const SharedState& wanted) {
  for (const auto& [key, value] : own.records) {
    if (wanted.Find(key) != nullptr) continue;
    RETURN_IF_ERROR(call.Delete(key));
    ApplyOptionRecord(call, key, std::nullopt);
  }
  for (const auto& [key, value] : wanted.records) {
    if (const std::string* const old = own.Find(key); old != nullptr && *old == value) continue;
    // A full disk must not keep the options of eviction from a shard.
    using enum Change::Purpose;
    const Change::Purpose purpose = key.starts_with(kStoredOptionPrefix) ? kRemoval : kNewData;
    RETURN_IF_ERROR(call.Write({.key = key, .value = value, .purpose = purpose}));
    ApplyOptionRecord(call, key, value);
  }
  return own.revision == wanted.revision ? OkStatus() : WriteSharedRevision(call, wanted.revision);
}

}  // namespace

Status NoteSharedChange(Call& call) {
  Shard& shard = call.shard();
  if (!shard.layout) return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t revision, ReadSharedRevision(call));
  if (revision == 0) return OkStatus();
  // A node of release 0.5.0 sends the change to every shard until it sees cluster version 3.
  if (!IsFirstShard(shard))
    return TryAgain("the client's node has not yet learnt of the cluster's new version");
  call.AfterCommit([&shard] { shard.shared_changes.Add(); });
  return WriteSharedRevision(call, revision + 1);
}

Status CheckSharedStateSize(Call& call) {
  if (!call.shard().layout) return OkStatus();
  const std::uint64_t bytes_max = call.service.settings.max_request_size / 2;
  ASSIGN_OR_RETURN(const SharedState state, ReadSharedState(call));
  if (cluster::Encode(state).size() <= bytes_max) return OkStatus();
  return LimitExceeded("the libraries of a sharded cluster may have " + FormatBytes(bytes_max) +
                       " in all (half of max-request-size): delete one, or raise that option");
}

Result<std::string> ExportSharedState(Call& call, std::uint64_t revision_min) {
  if (!call.shard().layout || !IsFirstShard(call.shard()))
    return InvalidArgument("only the shard of slot 0 exports the functions and the options");
  ASSIGN_OR_RETURN(SharedState state, ReadSharedState(call));
  if (state.revision < revision_min) {
    state.revision = revision_min;
    RETURN_IF_ERROR(WriteSharedRevision(call, revision_min));
  }
  return cluster::Encode(state);
}

Result<std::uint64_t> ImportSharedState(Call& call, std::string_view copy) {
  if (IsFirstShard(call.shard()))
    return InvalidArgument("the shard of slot 0 does not import the functions and the options");
  RETURN_IF_ERROR(call.records().Hold(copy.size()));
  const std::optional<SharedState> wanted = cluster::Decode<SharedState>(copy);
  if (!wanted || !wanted->is_valid())
    return InvalidArgument("the copy of the functions and the options is malformed");
  ASSIGN_OR_RETURN(const SharedState own, ReadSharedState(call));
  if (own.revision > wanted->revision) return own.revision;
  RETURN_IF_ERROR(ReplaceSharedState(call, own, *wanted));
  return std::uint64_t{0};
}

}  // namespace beachdb::service
