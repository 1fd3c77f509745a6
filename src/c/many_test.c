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
  return 0;
}
