// Tests keyspaces and beachdb_refresh, in C99.
#include "c/check_test_util.h"

static bool Equals(const char* bytes, size_t size, const char* want) {
  return bytes != NULL && size == strlen(want) && memcmp(bytes, want, size) == 0;
}

// Checks that `it` returns exactly the key `want`, and frees it.
static void ExpectOnlyKey(beachdb_iterator_t* it, const char* want) {
  size_t size = 0;
  beachdb_iterator_seek(it, NULL, 0);
  const char* key = beachdb_iterator_key(it, &size);
  CHECK_THAT(Equals(key, size, want));
  beachdb_iterator_next(it);
  CHECK_THAT(!beachdb_iterator_valid(it));
  beachdb_iterator_free(it);
}

static void CheckWrites(beachdb_t* db, const beachdb_keyspace_t* users) {
  int64_t number = 0;
  uint64_t length = 0;
  CHECK_OK(beachdb_keyspace_add(users, NULL, "n", 1, 4, &number));
  CHECK_OK(beachdb_keyspace_append(users, NULL, "n", 1, "2", 1, &length));
  CHECK_THAT(number == 4 && length == 2);
  ExpectValue(db, NULL, "!users!n", "42");
  CHECK_OK(beachdb_keyspace_delete(users, NULL, "n", 1));
  CHECK_OK(beachdb_keyspace_put_expiring(users, NULL, "p", 1, "gone", 4, 1));
  CHECK_OK(beachdb_keyspace_put_expiring_ms(users, NULL, "q", 1, "kept", 4, UINT64_MAX / 2));
  ExpectValue(db, NULL, "!users!p", NULL);
  ExpectValue(db, NULL, "!users!q", "kept");
  CHECK_OK(beachdb_keyspace_delete_range(users, NULL, "p", 1, NULL, 0));
  CHECK_OK(beachdb_keyspace_put(users, NULL, "ada", 3, "Lovelace", 8));
}

// REQUIRES: `users` holds only the key "ada".
static void CheckReads(const beachdb_keyspace_t* users) {
  char* value = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_keyspace_get(users, NULL, "ada", 3, &value, &size));
  CHECK_THAT(Equals(value, size, "Lovelace"));
  beachdb_bytes_free(value);

  beachdb_pinned_t* pinned = NULL;
  CHECK_OK(beachdb_keyspace_get_pinned(users, NULL, "ada", 3, &pinned));
  CHECK_THAT(pinned != NULL);
  beachdb_pinned_free(pinned);

  const char* keys[] = {"bob", "ada"};
  const size_t sizes[] = {3, 3};
  beachdb_values_t* values = NULL;
  CHECK_OK(beachdb_keyspace_multi_get(users, NULL, 2, keys, sizes, &values));
  CHECK_THAT(beachdb_values_view(values, 0, &size) == NULL);
  CHECK_THAT(beachdb_values_view(values, 1, &size) != NULL && size == 8);
  beachdb_values_free(values);

  beachdb_iterator_t* it = NULL;
  CHECK_OK(beachdb_keyspace_new_iterator(users, NULL, &it));
  ExpectOnlyKey(it, "ada");

  uint64_t bytes = 0;
  uint64_t count = 0;
  CHECK_OK(beachdb_keyspace_estimate_range(users, NULL, 0, "b", 1, &bytes, &count));
  CHECK_THAT(count == 1 && bytes > 0);
}

static void CheckNestingInATransaction(beachdb_t* db, const beachdb_keyspace_t* users) {
  beachdb_keyspace_t* admins = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_keyspace_get_keyspace(users, "admins", &admins));
  const char* bound = beachdb_keyspace_prefix(admins, &size);
  CHECK_THAT(Equals(bound, size, "!users!!admins!"));
  bound = beachdb_keyspace_limit(admins, &size);
  CHECK_THAT(Equals(bound, size, "!users!!admins\""));

  beachdb_transaction_t* transaction = NULL;
  beachdb_iterator_t* it = NULL;
  char* key = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &transaction));
  CHECK_OK(beachdb_keyspace_key(admins, "eve", 3, &key, &size));
  CHECK_OK(beachdb_transaction_put(transaction, key, size, "1", 1));
  CHECK_OK(beachdb_keyspace_new_iterator_in(admins, transaction, NULL, &it));
  ExpectOnlyKey(it, "eve");
  beachdb_bytes_free(key);
  beachdb_transaction_free(transaction);
  beachdb_keyspace_free(admins);
}

int main(void) {
  beachdb_t* db = OpenQuietly("keyspaces");
  beachdb_t* reader = NULL;
  beachdb_keyspace_t* users = NULL;
  CHECK_OK(beachdb_open_read_only("keyspaces", NULL, &reader));
  CHECK_FAILS(beachdb_get_keyspace(db, "two words", &users), BEACHDB_INVALID_ARGUMENT, "0x20");
  CHECK_OK(beachdb_get_keyspace(db, "users", &users));
  CheckWrites(db, users);
  CheckReads(users);
  CheckNestingInATransaction(db, users);

  ExpectValue(reader, NULL, "!users!ada", NULL);
  CHECK_OK(beachdb_refresh(reader));
  ExpectValue(reader, NULL, "!users!ada", "Lovelace");
  CHECK_OK(beachdb_keyspace_clear(users, NULL));
  CHECK_OK(beachdb_refresh(reader));
  ExpectValue(reader, NULL, "!users!ada", NULL);

  beachdb_free(reader);
  beachdb_free(db);
  CHECK_FAILS(beachdb_keyspace_clear(users, NULL), BEACHDB_SHUT_DOWN, "closed");
  beachdb_keyspace_free(users);
  return 0;
}
