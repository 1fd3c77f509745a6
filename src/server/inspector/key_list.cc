// Implements the route `keys`, which lists one page of the keys that have a prefix.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/views.h"
#include "service/keyspace.h"
#include "service/time_units.h"
#include "types/metadata.h"
#include "types/snapshot_records.h"
#include "types/string/string.h"

namespace beachdb::inspector {
namespace {

using service::KeyRange;

constexpr std::size_t kPreviewBytes = 64;
// A page ends after this time, so that a slow disk or large values do not delay other requests.
constexpr std::uint64_t kListNanosMax = 500 * service::kMillisecond;

Result<std::string> KeyItemJson(types::Records& records, std::string_view key,
                                std::string_view value, const Iterator& at) {
  JsonObject json;
  json.Add("key", key);
  // A program that embeds the library may mark any value, so one that does not decode is a string.
  const Result<types::Metadata> metadata = types::DecodeMetadata(at.marked() ? value : "");
  const types::Record stored{.key = key, .value = value, .is_metadata = metadata.ok()};
  if (!types::IsString(stored)) {
    json.Add("type", types::NameOf(metadata->type))
        .Add("size", metadata->count)
        .Raw("preview", "null");
  } else {
    ASSIGN_OR_RETURN(const types::String string, types::String::Open(records, stored));
    std::string buffer;
    // CutBytes looks at the byte after the preview.
    ASSIGN_OR_RETURN(
        const std::string_view start,
        string.Read(0, std::min<std::uint64_t>(kPreviewBytes + 1, string.size()), buffer));
    json.Add("type", "string")
        .Add("size", string.size())
        .Add("preview", CutBytes(start, kPreviewBytes));
  }
  return json.Raw("expires_at_ms", ExpiryJson(at.expires_at_ms())).Text();
}

struct KeyQuery {
  LogicalDb database;
  std::string prefix;
  std::string delimiter;
  std::string from;  // the smallest key that may be listed
  std::uint64_t limit = 0;
};

class KeyLister {
 public:
  KeyLister(const Call& call, KeyQuery query)
      : db_(call.db()),
        clock_(call.subject().clock),
        query_(std::move(query)),
        page_(query_.limit) {}

  // Adds the keys that also begin with `allowed`. Call it with ascending prefixes.
  Status List(std::string_view allowed) {
    KeyRange range = KeyRange::OfPrefix(query_.prefix);
    range.NarrowTo(KeyRange::OfPrefix(allowed));
    range.NarrowTo({query_.from, ""});
    if (!range.to.empty() && range.from >= range.to) return OkStatus();
    if (!query_.database) return ListStored(range);
    for (const KeyRange& stored : service::StoredRanges(*query_.database, range))
      RETURN_IF_ERROR(ListStored(stored));
    return OkStatus();
  }

  std::string Json() const {
    return JsonObject().Raw("next", JsonTextOrNull(next_)).Raw("items", page_.Array()).Text();
  }

 private:
  Status ListStored(const KeyRange& stored) {
    if (done_) return OkStatus();
    Iterator at = db_.NewIterator(
        {.snapshot = &snapshot_, .fill_cache = false, .lower = stored.from, .upper = stored.to});
    at.SkipValues();  // A prefix item and the first key of the next page need no value.
    for (at.SeekToFirst(); !done_ && at.Valid();) RETURN_IF_ERROR(Take(at));
    return at.status();
  }

  // Adds the item for the current key, and reads its value if the iterator may have skipped it.
  Status AddKey(std::string_view key, const Iterator& at) {
    KeyLookup lookup{at.key()};
    if (at.value().empty())
      db_.LookupMany({&lookup, 1}, {.snapshot = &snapshot_, .fill_cache = false});
    RETURN_IF_ERROR(lookup.status);
    const std::string_view value = lookup.value ? lookup.value->view() : at.value();
    types::SnapshotRecords records(db_, snapshot_);
    ASSIGN_OR_RETURN(const std::string item, KeyItemJson(records, key, value, at));
    page_.Add(item);
    return OkStatus();
  }

  // Adds the item that the current key belongs to, and moves past that item.
  Status Take(Iterator& at) {
    const std::string_view key = query_.database ? service::ClientKey(at.key()) : at.key();
    if (page_.full() || (page_.size() > 0 && clock_.MonotonicNanos() >= deadline_)) {
      next_ = key;
      done_ = true;
      return OkStatus();
    }
    const std::size_t found = query_.delimiter.empty()
                                  ? std::string_view::npos
                                  : key.find(query_.delimiter, query_.prefix.size());
    if (found == std::string_view::npos) {
      RETURN_IF_ERROR(AddKey(key, at));
      query_.from = std::string(key) + '\0';
      at.Next();
      return OkStatus();
    }
    const std::string_view shared = key.substr(0, found + query_.delimiter.size());
    page_.Add(JsonObject().Add("prefix", shared).Text());
    query_.from = KeyRange::OfPrefix(shared).to;
    done_ = query_.from.empty();
    if (!done_)
      at.Seek(query_.database ? service::StoredKey(*query_.database, query_.from) : query_.from);
    return OkStatus();
  }

  const Db& db_;
  Clock& clock_;
  const Snapshot snapshot_ = db_.GetSnapshot();
  const std::uint64_t deadline_ = clock_.MonotonicNanos() + kListNanosMax;
  KeyQuery query_;  // Its field `from` advances past each item.
  JsonPage page_;
  std::optional<std::string> next_;
  bool done_ = false;
};

}  // namespace

std::vector<std::string> ReadablePrefixes(const service::User& user) {
  if (user.May(service::Right::kRead, "")) return {""};
  std::vector<std::string> prefixes = user.reads;
  prefixes.insert(prefixes.end(), user.writes.begin(), user.writes.end());
  std::sort(prefixes.begin(), prefixes.end());
  prefixes.erase(std::unique(prefixes.begin(), prefixes.end()), prefixes.end());
  return prefixes;
}

Reply KeysView(const Call& call) {
  KeyQuery query;
  ASSIGN_OR_RETURN(query.database, call.Database());
  ASSIGN_OR_RETURN(query.prefix, call.Bytes("prefix"));
  ASSIGN_OR_RETURN(query.delimiter, call.Bytes("delimiter"));
  ASSIGN_OR_RETURN(query.from, call.Bytes("cursor"));
  ASSIGN_OR_RETURN(query.limit, call.Limit(100, 1000));
  KeyLister lister(call, std::move(query));
  for (const std::string& allowed : ReadablePrefixes(call.user()))
    RETURN_IF_ERROR(lister.List(allowed));
  return JsonReply(lister.Json());
}

}  // namespace beachdb::inspector
