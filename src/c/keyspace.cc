// The C functions for keyspaces.
#include <algorithm>
#include <cstdlib>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::Guarded;
using beachdb::Keyspace;
using beachdb::OkStatus;
using beachdb::PinnedValue;
using beachdb::Status;
using beachdb::ToReadOptions;
using beachdb::View;
using beachdb::WriteOptions;

struct beachdb_keyspace_t {
  Keyspace keyspace;
  std::string limit = keyspace.limit();
};

namespace {

// Stores a copy of `bytes` for the caller, who frees it with beachdb_bytes_free. The copy is never
// NULL, even if it is empty.
void CopyForKeyspace(std::string_view bytes, char** copy, size_t* size) {
  *copy = static_cast<char*>(std::malloc(bytes.size() + 1));
  if (*copy == nullptr) throw std::bad_alloc();
  std::copy(bytes.begin(), bytes.end(), *copy);
  *size = bytes.size();
}

// Calls `write` with the converted options.
template <typename Write>
beachdb_error_t* WriteToKeyspace(const beachdb_write_options_t* options, Write write) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions converted, beachdb::ToWriteOptions(options));
    return write(converted);
  });
}

}  // namespace

beachdb_error_t* beachdb_get_keyspace(beachdb_t* db, const char* name,
                                      beachdb_keyspace_t** keyspace) {
  *keyspace = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(Keyspace found, db->db.GetKeyspace(name));
    *keyspace = new beachdb_keyspace_t{std::move(found)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_get_keyspace(const beachdb_keyspace_t* keyspace, const char* name,
                                               beachdb_keyspace_t** nested) {
  *nested = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(Keyspace found, keyspace->keyspace.GetKeyspace(name));
    *nested = new beachdb_keyspace_t{std::move(found)};
    return OkStatus();
  });
}

void beachdb_keyspace_free(beachdb_keyspace_t* keyspace) { delete keyspace; }

beachdb_error_t* beachdb_keyspace_key(const beachdb_keyspace_t* keyspace, const char* key,
                                      size_t key_size, char** full_key, size_t* full_size) {
  *full_key = nullptr;
  *full_size = 0;
  return Guarded([&] {
    CopyForKeyspace(keyspace->keyspace.Key(View(key, key_size)), full_key, full_size);
    return OkStatus();
  });
}

const char* beachdb_keyspace_prefix(const beachdb_keyspace_t* keyspace, size_t* size) {
  *size = keyspace->keyspace.prefix().size();
  return keyspace->keyspace.prefix().c_str();
}

const char* beachdb_keyspace_limit(const beachdb_keyspace_t* keyspace, size_t* size) {
  *size = keyspace->limit.size();
  return keyspace->limit.c_str();
}

beachdb_error_t* beachdb_keyspace_put(const beachdb_keyspace_t* keyspace,
                                      const beachdb_write_options_t* options, const char* key,
                                      size_t key_size, const char* value, size_t value_size) {
  return WriteToKeyspace(options, [&](const WriteOptions& with) {
    return keyspace->keyspace.Put(View(key, key_size), View(value, value_size), with);
  });
}

beachdb_error_t* beachdb_keyspace_put_expiring(const beachdb_keyspace_t* keyspace,
                                               const beachdb_write_options_t* options,
                                               const char* key, size_t key_size, const char* value,
                                               size_t value_size, uint64_t expires_at) {
  return WriteToKeyspace(options, [&](const WriteOptions& with) {
    return keyspace->keyspace.PutExpiring(View(key, key_size), View(value, value_size), expires_at,
                                          with);
  });
}

beachdb_error_t* beachdb_keyspace_put_expiring_ms(const beachdb_keyspace_t* keyspace,
                                                  const beachdb_write_options_t* options,
                                                  const char* key, size_t key_size,
                                                  const char* value, size_t value_size,
                                                  uint64_t expires_at_ms) {
  return WriteToKeyspace(options, [&](const WriteOptions& with) {
    return keyspace->keyspace.PutExpiringMs(View(key, key_size), View(value, value_size),
                                            expires_at_ms, with);
  });
}

beachdb_error_t* beachdb_keyspace_delete(const beachdb_keyspace_t* keyspace,
                                         const beachdb_write_options_t* options, const char* key,
                                         size_t key_size) {
  return WriteToKeyspace(options, [&](const WriteOptions& with) {
    return keyspace->keyspace.Delete(View(key, key_size), with);
  });
}

beachdb_error_t* beachdb_keyspace_delete_range(const beachdb_keyspace_t* keyspace,
                                               const beachdb_write_options_t* options,
                                               const char* begin, size_t begin_size,
                                               const char* end, size_t end_size) {
  return WriteToKeyspace(options, [&](const WriteOptions& with) {
    return keyspace->keyspace.DeleteRange(View(begin, begin_size), View(end, end_size), with);
  });
}

beachdb_error_t* beachdb_keyspace_clear(const beachdb_keyspace_t* keyspace,
                                        const beachdb_write_options_t* options) {
  return WriteToKeyspace(options,
                         [&](const WriteOptions& with) { return keyspace->keyspace.Clear(with); });
}

beachdb_error_t* beachdb_keyspace_add(const beachdb_keyspace_t* keyspace,
                                      const beachdb_write_options_t* options, const char* key,
                                      size_t key_size, int64_t delta, int64_t* number) {
  if (number != nullptr) *number = 0;
  return WriteToKeyspace(options, [&](const WriteOptions& with) -> Status {
    ASSIGN_OR_RETURN(const int64_t sum, keyspace->keyspace.Add(View(key, key_size), delta, with));
    if (number != nullptr) *number = sum;
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_append(const beachdb_keyspace_t* keyspace,
                                         const beachdb_write_options_t* options, const char* key,
                                         size_t key_size, const char* suffix, size_t suffix_size,
                                         uint64_t* length) {
  if (length != nullptr) *length = 0;
  return WriteToKeyspace(options, [&](const WriteOptions& with) -> Status {
    ASSIGN_OR_RETURN(
        const uint64_t grown,
        keyspace->keyspace.Append(View(key, key_size), View(suffix, suffix_size), with));
    if (length != nullptr) *length = grown;
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_get(const beachdb_keyspace_t* keyspace,
                                      const beachdb_read_options_t* options, const char* key,
                                      size_t key_size, char** value, size_t* value_size) {
  *value = nullptr;
  *value_size = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const std::optional<PinnedValue> found,
                     keyspace->keyspace.GetPinned(View(key, key_size), ToReadOptions(options)));
    if (found.has_value()) CopyForKeyspace(found->view(), value, value_size);
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_get_pinned(const beachdb_keyspace_t* keyspace,
                                             const beachdb_read_options_t* options, const char* key,
                                             size_t key_size, beachdb_pinned_t** value) {
  *value = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(std::optional<PinnedValue> found,
                     keyspace->keyspace.GetPinned(View(key, key_size), ToReadOptions(options)));
    if (found.has_value()) *value = new beachdb_pinned_t{std::move(*found)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_multi_get(const beachdb_keyspace_t* keyspace,
                                            const beachdb_read_options_t* options, size_t count,
                                            const char* const* keys, const size_t* key_sizes,
                                            beachdb_values_t** values) {
  *values = nullptr;
  return Guarded([&]() -> Status {
    std::vector<std::string_view> views(count);
    for (size_t i = 0; i < count; ++i) views[i] = View(keys[i], key_sizes[i]);
    ASSIGN_OR_RETURN(auto found, keyspace->keyspace.MultiGet(views, ToReadOptions(options)));
    *values = new beachdb_values_t{std::move(found)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_new_iterator(const beachdb_keyspace_t* keyspace,
                                               const beachdb_iterator_options_t* options,
                                               beachdb_iterator_t** iterator) {
  *iterator = nullptr;
  return Guarded([&] {
    *iterator =
        new beachdb_iterator_t{keyspace->keyspace.NewIterator(beachdb::ToIteratorOptions(options))};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_new_iterator_in(const beachdb_keyspace_t* keyspace,
                                                  beachdb_transaction_t* transaction,
                                                  const beachdb_iterator_options_t* options,
                                                  beachdb_iterator_t** iterator) {
  *iterator = nullptr;
  return Guarded([&] {
    *iterator = new beachdb_iterator_t{keyspace->keyspace.NewIteratorIn(
        transaction->transaction, beachdb::ToIteratorOptions(options))};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_keyspace_estimate_range(const beachdb_keyspace_t* keyspace,
                                                 const char* begin, size_t begin_size,
                                                 const char* end, size_t end_size, uint64_t* bytes,
                                                 uint64_t* keys) {
  *bytes = 0;
  *keys = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(
        const beachdb::RangeEstimate estimate,
        keyspace->keyspace.EstimateRange(View(begin, begin_size), View(end, end_size)));
    *bytes = estimate.bytes;
    *keys = estimate.keys;
    return OkStatus();
  });
}
