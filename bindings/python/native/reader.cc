#include "reader.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "bytes.h"
#include "errors.h"

namespace beachdb::python {
namespace {

// A lookup releases the GIL if it has to copy or decompress more than this many bytes of blocks.
constexpr std::uint64_t kLoadBytesWithGilMax = 256u << 10;

nanobind::object ValueOrNone(const KeyLookup& lookup) {
  return lookup.value.has_value() ? NewBytes(lookup.value->view()) : nanobind::none();
}

}  // namespace

std::unique_ptr<Reader> Reader::NewSnapshot() const {
  auto reader = std::make_unique<Reader>(connection());
  reader->snapshot_ = std::make_shared<const Snapshot>(connection()->db().GetSnapshot());
  return reader;
}

void Reader::CheckOpen() const {
  connection()->CheckOpen();
  if (released_) RaiseClosed("the snapshot is closed: take a new one");
}

const Snapshot* Reader::snapshot() const {
  CheckOpen();
  return snapshot_.get();
}

template <auto kMethod>
void Reader::Lookup(KeyLookup& lookup) const {
  // A read from memory keeps the GIL. Getting the GIL back from a busy thread takes up to 5 ms,
  // which is thousands of times as long as the read.
  const std::span lookups(&lookup, 1);
  const LookupOptions in_memory{.snapshot = snapshot(), .memory_only = true};
  (connection()->db().*kMethod)(lookups, in_memory, kLoadBytesWithGilMax, 0);
  if (lookup.status.ok()) [[likely]]
    return;
  if (lookup.status.error().code() == Code::kBusy) {
    Call([&](Db& db, const Snapshot* view) {
      (db.*kMethod)(lookups, {.snapshot = view}, UINT64_MAX, 0);
    });
  }
  Check(lookup.status);
}

nanobind::object Reader::Get(const Space& space, nanobind::handle key) const {
  const Bytes name = Bytes::Key(space, key);
  KeyLookup lookup{.key = name.view()};
  Lookup<&Db::LookupBounded>(lookup);
  if (lookup.marked()) {
    lookup.value.reset();
    Raise(MarkedValueError(lookup.key));
  }
  return ValueOrNone(lookup);
}

std::optional<std::uint64_t> Reader::ExpiresAtMs(std::string_view key) const {
  KeyLookup lookup{.key = key};
  Lookup<&Db::LookupKeys>(lookup);
  if (!lookup.value.has_value()) return std::nullopt;
  return lookup.expires_at_ms;
}

std::unique_ptr<Scan> Reader::NewScan(ScanOptions bounds, const ScanPlan& plan) const {
  bounds.snapshot = snapshot();
  return std::make_unique<Scan>(connection(), connection()->db().NewIterator(bounds), plan);
}

nanobind::list Reader::GetMany(const Space& space, const nanobind::tuple& keys) const {
  std::vector<Bytes> names;
  std::vector<KeyLookup> lookups;
  names.reserve(keys.size());
  lookups.reserve(keys.size());
  for (const nanobind::handle key : keys) {
    lookups.push_back({.key = names.emplace_back(Bytes::Key(space, key)).view()});
  }
  nanobind::list values;
  Call([&](Db& db, const Snapshot* view) { db.LookupMany(lookups, {.snapshot = view}); });
  const auto failed = std::find_if(lookups.begin(), lookups.end(), [](const KeyLookup& lookup) {
    return !lookup.status.ok() || lookup.marked();
  });
  if (failed != lookups.end()) {
    const Error error = failed->marked() ? MarkedValueError(failed->key) : failed->status.error();
    lookups.clear();
    Raise(error);
  }
  for (const KeyLookup& lookup : lookups) values.append(ValueOrNone(lookup));
  return values;
}

}  // namespace beachdb::python
