// The C functions for point lookups and snapshots.
#include <cstdlib>
#include <cstring>
#include <new>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::Guarded;
using beachdb::OkStatus;
using beachdb::PinnedValue;
using beachdb::Status;
using beachdb::ToReadOptions;
using beachdb::View;

namespace {

// Returns a non-NULL pointer to `bytes`, and stores the size. In the C API, NULL means that the key
// does not exist, so even an empty value needs an address.
const char* Present(std::string_view bytes, size_t* size) {
  *size = bytes.size();
  return bytes.data() == nullptr ? "" : bytes.data();
}

beachdb::LookupOptions ToLookupOptions(const beachdb_read_options_t* options, bool memory_only) {
  const beachdb::ReadOptions read = ToReadOptions(options);
  return {read.snapshot, read.fill_cache, memory_only};
}

struct LookupRequest {
  uint64_t load_bytes_max;
  uint64_t now_ms;
  size_t count;
  const char* const* keys;
  const size_t* key_sizes;
};

// Calls `method`, which is Db::LookupBounded or Db::LookupKeys, and stores its results.
beachdb_error_t* LookUpWith(decltype(&beachdb::Db::LookupBounded) method, const beachdb_t* db,
                            const beachdb::LookupOptions& options, const LookupRequest& request,
                            beachdb_lookups_t** lookups, uint64_t* bytes_loaded) {
  *bytes_loaded = 0;
  *lookups = nullptr;
  return Guarded([&] {
    std::vector<beachdb::KeyLookup> asked(request.count);
    for (size_t i = 0; i < asked.size(); ++i)
      asked[i].key = View(request.keys[i], request.key_sizes[i]);
    *bytes_loaded = (db->db.*method)(asked, options, request.load_bytes_max, request.now_ms);
    *lookups = new beachdb_lookups_t{std::move(asked)};
    return OkStatus();
  });
}

}  // namespace

beachdb_error_t* beachdb_get(const beachdb_t* db, const beachdb_read_options_t* options,
                             const char* key, size_t key_size, char** value, size_t* value_size) {
  *value = nullptr;
  *value_size = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const std::optional<PinnedValue> found,
                     db->db.GetPinned(View(key, key_size), ToReadOptions(options)));
    if (!found.has_value()) return OkStatus();
    const std::string_view view = found->view();
    // Allocate one extra byte for the sake of empty values. malloc(0) may return NULL, and the C
    // API uses NULL to mean that the key does not exist.
    auto* copy = static_cast<char*>(std::malloc(view.size() + 1));
    if (copy == nullptr) throw std::bad_alloc();
    if (!view.empty()) std::memcpy(copy, view.data(), view.size());
    *value = copy;
    *value_size = view.size();
    return OkStatus();
  });
}

beachdb_error_t* beachdb_get_into(const beachdb_t* db, const beachdb_read_options_t* options,
                                  const char* key, size_t key_size, char* buffer, size_t capacity,
                                  size_t* value_size, bool* found) {
  *value_size = 0;
  *found = false;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const std::optional<PinnedValue> pinned,
                     db->db.GetPinned(View(key, key_size), ToReadOptions(options)));
    if (!pinned.has_value()) return OkStatus();
    const std::string_view view = pinned->view();
    if (!view.empty() && view.size() <= capacity) std::memcpy(buffer, view.data(), view.size());
    *value_size = view.size();
    *found = true;
    return OkStatus();
  });
}

beachdb_error_t* beachdb_get_pinned(const beachdb_t* db, const beachdb_read_options_t* options,
                                    const char* key, size_t key_size, beachdb_pinned_t** value) {
  *value = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(std::optional<PinnedValue> found,
                     db->db.GetPinned(View(key, key_size), ToReadOptions(options)));
    if (found.has_value()) *value = new beachdb_pinned_t{std::move(*found)};
    return OkStatus();
  });
}

const char* beachdb_pinned_view(const beachdb_pinned_t* value, size_t* size) {
  return Present(value->value.view(), size);
}

void beachdb_pinned_free(beachdb_pinned_t* value) { delete value; }

beachdb_error_t* beachdb_multi_get(const beachdb_t* db, const beachdb_read_options_t* options,
                                   size_t count, const char* const* keys, const size_t* key_sizes,
                                   beachdb_values_t** values) {
  *values = nullptr;
  return Guarded([&]() -> Status {
    std::vector<std::string_view> views(count);
    for (size_t i = 0; i < count; ++i) views[i] = View(keys[i], key_sizes[i]);
    ASSIGN_OR_RETURN(auto found, db->db.MultiGet(views, ToReadOptions(options)));
    *values = new beachdb_values_t{std::move(found)};
    return OkStatus();
  });
}

size_t beachdb_values_count(const beachdb_values_t* values) { return values->values.size(); }

const char* beachdb_values_view(const beachdb_values_t* values, size_t i, size_t* size) {
  *size = 0;
  if (i >= values->values.size() || !values->values[i].has_value()) return nullptr;
  return Present(*values->values[i], size);
}

void beachdb_values_free(beachdb_values_t* values) { delete values; }

beachdb_error_t* beachdb_lookup_many(const beachdb_t* db, const beachdb_read_options_t* options,
                                     bool memory_only, size_t count, const char* const* keys,
                                     const size_t* key_sizes, beachdb_lookups_t** lookups) {
  uint64_t bytes_loaded = 0;
  return beachdb_lookup_bounded(db, options, memory_only, UINT64_MAX, 0, count, keys, key_sizes,
                                lookups, &bytes_loaded);
}

beachdb_error_t* beachdb_lookup_bounded(const beachdb_t* db, const beachdb_read_options_t* options,
                                        bool memory_only, uint64_t load_bytes_max, uint64_t now_ms,
                                        size_t count, const char* const* keys,
                                        const size_t* key_sizes, beachdb_lookups_t** lookups,
                                        uint64_t* bytes_loaded) {
  return LookUpWith(&beachdb::Db::LookupBounded, db, ToLookupOptions(options, memory_only),
                    {load_bytes_max, now_ms, count, keys, key_sizes}, lookups, bytes_loaded);
}

beachdb_error_t* beachdb_lookup_keys(const beachdb_t* db, const beachdb_read_options_t* options,
                                     bool memory_only, uint64_t load_bytes_max, uint64_t now_ms,
                                     size_t count, const char* const* keys, const size_t* key_sizes,
                                     beachdb_lookups_t** lookups, uint64_t* bytes_loaded) {
  return LookUpWith(&beachdb::Db::LookupKeys, db, ToLookupOptions(options, memory_only),
                    {load_bytes_max, now_ms, count, keys, key_sizes}, lookups, bytes_loaded);
}

beachdb_error_t* beachdb_lookups_status(const beachdb_lookups_t* lookups, size_t i) {
  return Guarded([&]() -> Status {
    if (i < lookups->lookups.size()) return lookups->lookups[i].status;
    return beachdb::Error(beachdb::Code::kInvalidArgument,
                          "the index is out of range: it must be less than the number of keys");
  });
}

const char* beachdb_lookups_value(const beachdb_lookups_t* lookups, size_t i, size_t* size) {
  *size = 0;
  if (i >= lookups->lookups.size() || !lookups->lookups[i].value.has_value()) return nullptr;
  return Present(lookups->lookups[i].value->view(), size);
}

uint64_t beachdb_lookups_value_size(const beachdb_lookups_t* lookups, size_t i) {
  return i < lookups->lookups.size() ? lookups->lookups[i].value_size() : 0;
}

uint64_t beachdb_lookups_expires_at_ms(const beachdb_lookups_t* lookups, size_t i) {
  return i < lookups->lookups.size() ? lookups->lookups[i].expires_at_ms : 0;
}

bool beachdb_lookups_marked(const beachdb_lookups_t* lookups, size_t i) {
  return i < lookups->lookups.size() && lookups->lookups[i].marked();
}

void beachdb_lookups_free(beachdb_lookups_t* lookups) { delete lookups; }

beachdb_error_t* beachdb_get_snapshot(const beachdb_t* db, beachdb_snapshot_t** snapshot) {
  *snapshot = nullptr;
  return Guarded([&] {
    *snapshot = new beachdb_snapshot_t{db->db.GetSnapshot()};
    return OkStatus();
  });
}

uint64_t beachdb_snapshot_seqno(const beachdb_snapshot_t* snapshot) {
  return snapshot->snapshot.seqno();
}

void beachdb_snapshot_free(beachdb_snapshot_t* snapshot) { delete snapshot; }
