// Tests beachdb_write_many, beachdb_lookup_many and marked puts, in C99.
#include "c/check_test_util.h"

static uint64_t Now(void* now) { return *(const uint64_t*)now; }

// REQUIRES: the first key of `db` is "lock", and it has no mark.
static void CheckMarkedPuts(beachdb_t* db) {
  beachdb_batch_t* batch = beachdb_batch_create();
  CHECK_OK(beachdb_batch_put_marked(batch, "queue", 5, "head", 4, 0));
  beachdb_batch_count_as_deletion(batch);
  CHECK_OK(beachdb_write(db, NULL, batch));
  beachdb_batch_free(batch);

  const char* keys[] = {"lock", "queue"};
  const size_t sizes[] = {4, 5};
  beachdb_lookups_t* lookups = NULL;
  CHECK_OK(beachdb_lookup_many(db, NULL, false, 2, keys, sizes, &lookups));
  CHECK_THAT(!beachdb_lookups_marked(lookups, 0) && beachdb_lookups_marked(lookups, 1));
  CHECK_THAT(!beachdb_lookups_marked(lookups, 2));
  beachdb_lookups_free(lookups);

  beachdb_iterator_t* it = NULL;
  CHECK_OK(beachdb_new_memory_only_iterator(db, NULL, &it));
  CHECK_THAT(!beachdb_iterator_marked(it));
  beachdb_iterator_seek_to_first(it);
  CHECK_THAT(beachdb_iterator_valid(it) && !beachdb_iterator_marked(it));
  beachdb_iterator_next(it);
  CHECK_THAT(beachdb_iterator_marked(it) && beachdb_iterator_expires_at_ms(it) == 0);
  beachdb_iterator_free(it);
}

#define CHECK_REFUSED(call) \
  CHECK_FAILS(call, BEACHDB_INVALID_ARGUMENT, "hash': its value is marked")

// A server's metadata is a marked value, so no read that hides the mark may return one.
static void CheckGetsRefuseMarkedValue(beachdb_t* db) {
  const char* keys[] = {"absent", "!space!hash"};
  const size_t sizes[] = {6, 11};
  char* value = NULL;
  char buffer[8];
  size_t size = 0;
  bool found = false;
  beachdb_pinned_t* pinned = NULL;
  beachdb_values_t* values = NULL;
  CHECK_REFUSED(beachdb_get(db, NULL, keys[1], sizes[1], &value, &size));
  CHECK_REFUSED(
      beachdb_get_into(db, NULL, keys[1], sizes[1], buffer, sizeof buffer, &size, &found));
  CHECK_REFUSED(beachdb_get_pinned(db, NULL, keys[1], sizes[1], &pinned));
  CHECK_REFUSED(beachdb_multi_get(db, NULL, 2, keys, sizes, &values));

  const char* name = "hash";
  const size_t name_size = 4;
  beachdb_keyspace_t* space = NULL;
  CHECK_OK(beachdb_get_keyspace(db, "space", &space));
  CHECK_REFUSED(beachdb_keyspace_get(space, NULL, name, name_size, &value, &size));
  CHECK_REFUSED(beachdb_keyspace_get_pinned(space, NULL, name, name_size, &pinned));
  CHECK_REFUSED(beachdb_keyspace_multi_get(space, NULL, 1, &name, &name_size, &values));
  beachdb_keyspace_free(space);

  beachdb_transaction_t* transaction = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &transaction));
  CHECK_REFUSED(beachdb_transaction_get(transaction, keys[1], sizes[1], &value, &size));
  CHECK_REFUSED(beachdb_transaction_multi_get(transaction, 2, keys, sizes, &values));
  beachdb_transaction_free(transaction);
}

static void CheckRefusals(void) {
  uint64_t now = 1000;
  beachdb_t* db = OpenQuietly("marked");
  CHECK_OK(beachdb_set_clock_ms(db, Now, &now));
  beachdb_batch_t* batch = beachdb_batch_create();
  CHECK_OK(beachdb_batch_put_marked(batch, "!space!hash", 11, "\x01", 1, 0));
  CHECK_OK(beachdb_batch_put_marked(batch, "expired", 7, "\x01", 1, 1500));

  const char* key = "!space!hash";
  const size_t key_size = 11;
  beachdb_values_t* values = NULL;
  beachdb_transaction_t* writer = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &writer));
  CHECK_OK(beachdb_transaction_write(writer, batch));
  CHECK_REFUSED(beachdb_transaction_multi_get(writer, 1, &key, &key_size, &values));
  beachdb_transaction_free(writer);

  CHECK_OK(beachdb_write(db, NULL, batch));
  beachdb_batch_free(batch);
  now = 2000;
  ExpectValue(db, NULL, "expired", NULL);
  CheckGetsRefuseMarkedValue(db);
  CHECK_OK(beachdb_flush(db));
  CheckGetsRefuseMarkedValue(db);

  beachdb_t* reader = NULL;
  char* value = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_open_read_only("marked", NULL, &reader));
  CHECK_REFUSED(beachdb_get(reader, NULL, key, key_size, &value, &size));
  beachdb_free(reader);

  Put(db, key, "plain");
  ExpectValue(db, NULL, key, "plain");
  beachdb_free(db);
}

int main(void) {
  uint64_t now = 1000;
  beachdb_t* db = OpenQuietly("many");
  CHECK_OK(beachdb_set_clock_ms(db, Now, &now));
  beachdb_batch_t* take = beachdb_batch_create();
  CHECK_OK(beachdb_batch_require_absent(take, "lock", 4));
  CHECK_OK(beachdb_batch_put_expiring_ms(take, "lock", 4, "mine", 4, 1500));
  const beachdb_batch_t* batches[] = {take, take};
  beachdb_error_t* results[2];
  CHECK_OK(beachdb_write_many(db, 2, NULL, batches, results));
  CHECK_OK(results[0]);
  CHECK_FAILS(results[1], BEACHDB_CONFLICT, "lock");
  beachdb_batch_free(take);
  CHECK_OK(beachdb_put_expiring_ms(db, NULL, "gone", 4, "", 0, 1000));

  const char* keys[] = {"lock", "gone", ""};
  const size_t sizes[] = {4, 4, 0};
  beachdb_lookups_t* lookups = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_lookup_many(db, NULL, true, 3, keys, sizes, &lookups));
  CHECK_THAT(memcmp(beachdb_lookups_value(lookups, 0, &size), "mine", 4) == 0 && size == 4);
  CHECK_THAT(beachdb_lookups_expires_at_ms(lookups, 0) == 1500);
  CHECK_OK(beachdb_lookups_status(lookups, 1));
  CHECK_THAT(beachdb_lookups_value(lookups, 1, &size) == NULL);
  CHECK_FAILS(beachdb_lookups_status(lookups, 2), BEACHDB_INVALID_ARGUMENT, "key");
  beachdb_lookups_free(lookups);

  uint64_t loaded = 1;
  CHECK_OK(beachdb_lookup_bounded(db, NULL, false, 0, 1500, 1, keys, sizes, &lookups, &loaded));
  CHECK_THAT(beachdb_lookups_value(lookups, 0, &size) == NULL && loaded == 0);
  beachdb_lookups_free(lookups);

  CHECK_OK(beachdb_lookup_keys(db, NULL, false, UINT64_MAX, 0, 2, keys, sizes, &lookups, &loaded));
  CHECK_THAT(beachdb_lookups_value(lookups, 0, &size) != NULL);
  CHECK_THAT(beachdb_lookups_value_size(lookups, 0) == 4);
  CHECK_THAT(beachdb_lookups_value_size(lookups, 1) == 0);
  CHECK_THAT(beachdb_lookups_value_size(lookups, 2) == 0);
  beachdb_lookups_free(lookups);

  beachdb_iterator_t* it = NULL;
  CHECK_OK(beachdb_new_iterator(db, NULL, &it));
  beachdb_iterator_seek_to_last(it);
  CHECK_THAT(beachdb_iterator_expires_at_ms(it) == 1500 && beachdb_iterator_expires_at(it) == 2);
  beachdb_iterator_free(it);
  CheckMarkedPuts(db);
  beachdb_free(db);
  CheckRefusals();
  return 0;
}
