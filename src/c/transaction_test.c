// Tests transactions, counters and appends through beachdb/c.h, in C99.
#include <stdint.h>

#include "c/check_test_util.h"

static void ATransactionReadsItsWritesAndCommitsThem(void) {
  beachdb_t* db = OpenQuietly("c_transaction_view");
  Put(db, "a", "1");
  Put(db, "b", "2");
  beachdb_transaction_t* txn = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &txn));
  CHECK_OK(beachdb_transaction_delete_range(txn, "a", 1, "b", 1));
  CHECK_OK(beachdb_transaction_put(txn, "c", 1, "x\0y", 3));
  CHECK_OK(beachdb_transaction_put_expiring(txn, "d", 1, "old", 3, 1));
  CHECK_OK(beachdb_transaction_put_expiring_ms(txn, "e", 1, "old", 3, 1));
  int64_t number = 0;
  uint64_t length = 0;
  CHECK_OK(beachdb_transaction_add(txn, "b", 1, 5, &number));
  CHECK_OK(beachdb_transaction_append(txn, "c", 1, "z", 1, &length));
  CHECK_THAT(number == 7 && length == 4);

  char* value = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_transaction_get(txn, "c", 1, &value, &size));
  CHECK_THAT(size == 4 && memcmp(value, "x\0yz", 4) == 0);
  beachdb_bytes_free(value);
  const char* keys[] = {"a", "b"};
  const size_t sizes[] = {1, 1};
  beachdb_values_t* values = NULL;
  CHECK_OK(beachdb_transaction_multi_get(txn, 2, keys, sizes, &values));
  CHECK_THAT(beachdb_values_view(values, 0, &size) == NULL);
  CHECK_THAT(*beachdb_values_view(values, 1, &size) == '7');
  beachdb_values_free(values);
  beachdb_iterator_t* it = NULL;
  CHECK_OK(beachdb_transaction_new_iterator(txn, NULL, &it));
  beachdb_iterator_seek_to_last(it);
  CHECK_THAT(*beachdb_iterator_key(it, &size) == 'c');
  beachdb_iterator_free(it);

  ExpectValue(db, NULL, "b", "2");
  CHECK_FAILS(beachdb_close(db), BEACHDB_BUSY, "transactions");
  CHECK_OK(beachdb_transaction_commit(txn, NULL));
  CHECK_THAT(!beachdb_transaction_active(txn));
  CHECK_FAILS(beachdb_transaction_delete(txn, "b", 1), BEACHDB_INVALID_ARGUMENT, "has ended");
  ExpectValue(db, NULL, "b", "7");
  beachdb_free(db);
  beachdb_transaction_free(txn);
}

typedef struct {
  beachdb_t* db;
  int disturbances;
} Rival;

static beachdb_error_t* AddBesideRival(void* context, beachdb_transaction_t* txn) {
  Rival* rival = context;
  CHECK_OK(beachdb_transaction_put(txn, "ran", 3, "yes", 3));
  if (rival->disturbances-- > 0) CHECK_OK(beachdb_add(rival->db, NULL, "n", 1, 10, NULL));
  return beachdb_transaction_add(txn, "n", 1, 1, NULL);
}

static void TransactRetriesConflictsAndPassesErrorsOn(void) {
  Rival rival = {OpenQuietly("c_transaction_retry"), 3};
  CHECK_FAILS(beachdb_transact(rival.db, NULL, 2, AddBesideRival, &rival), BEACHDB_CONFLICT, "'n'");
  CHECK_OK(beachdb_transact(rival.db, NULL, 0, AddBesideRival, &rival));
  ExpectValue(rival.db, NULL, "n", "31");
  CHECK_OK(beachdb_append(rival.db, NULL, "n", 1, "x", 1, NULL));
  CHECK_OK(beachdb_delete(rival.db, NULL, "ran", 3));
  CHECK_FAILS(beachdb_transact(rival.db, NULL, 0, AddBesideRival, &rival), BEACHDB_INVALID_ARGUMENT,
              "'31x' is not");
  ExpectValue(rival.db, NULL, "ran", NULL);
  CHECK_OK(beachdb_close(rival.db));
  beachdb_free(rival.db);
}

static void ALoopThatKeepsConflictingMakesItsRivalPause(void) {
  Rival rival = {OpenQuietly("c_transaction_retries"), 100};
  beachdb_retries_t* starved = beachdb_retries_create();
  uint64_t nanos = 0;
  // Priority lapses if this process is descheduled, so the loop may need more than four attempts.
  for (int attempt = 1; nanos == 0; ++attempt) {
    CHECK_THAT(attempt <= 100);
    beachdb_transaction_t* txn = NULL;
    CHECK_OK(beachdb_begin_transaction(rival.db, &txn));
    CHECK_OK(AddBesideRival(&rival, txn));
    CHECK_OK(beachdb_retries_pause_before_commit(starved, txn, BEACHDB_PAUSE_ASYNC, &nanos));
    CHECK_THAT(nanos == 0);

    beachdb_retries_t* other = beachdb_retries_create();
    CHECK_FAILS(beachdb_retries_pause_before_commit(other, txn, 2, &nanos),
                BEACHDB_INVALID_ARGUMENT, "kind");
    CHECK_OK(beachdb_retries_pause_before_commit(other, txn, BEACHDB_PAUSE_BLOCKING, &nanos));
    CHECK_THAT(nanos == 0);
    CHECK_OK(beachdb_retries_pause_before_commit(other, txn, BEACHDB_PAUSE_ASYNC, &nanos));
    beachdb_retries_free(other);

    CHECK_FAILS(beachdb_transaction_commit(txn, NULL), BEACHDB_CONFLICT, "'n'");
    CHECK_THAT(beachdb_retries_pause_after_conflict(starved) < 1000000);
    beachdb_transaction_free(txn);
  }
  CHECK_OK(beachdb_close(rival.db));
  beachdb_free(rival.db);
  beachdb_retries_free(starved);
}

static void MixedRequestsHaveTheirOwnResults(void) {
  beachdb_t* db = OpenQuietly("c_transaction_mixed");
  beachdb_transaction_t* txn = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &txn));
  CHECK_OK(beachdb_transaction_add(txn, "n", 1, 1, NULL));
  beachdb_write_request_t requests[] = {
      {.kind = BEACHDB_REQUEST_ADD, .key = "n", .key_size = 1, .delta = 4},
      {.kind = BEACHDB_REQUEST_APPEND, .key = "n", .key_size = 1, .suffix = "2", .suffix_size = 1},
      {.kind = BEACHDB_REQUEST_COMMIT, .transaction = txn}};
  CHECK_OK(beachdb_write_mixed(db, 3, requests));
  CHECK_THAT(requests[0].result == NULL && requests[0].number == 4 && requests[1].number == 2);
  CHECK_FAILS(requests[2].result, BEACHDB_CONFLICT, "'n'");
  requests[1].kind = 9;
  CHECK_FAILS(beachdb_write_mixed(db, 2, requests), BEACHDB_INVALID_ARGUMENT, "kind");
  ExpectValue(db, NULL, "n", "42");
  beachdb_transaction_free(txn);
  beachdb_free(db);
}

int main(void) {
  ATransactionReadsItsWritesAndCommitsThem();
  TransactRetriesConflictsAndPassesErrorsOn();
  ALoopThatKeepsConflictingMakesItsRivalPause();
  MixedRequestsHaveTheirOwnResults();
  return 0;
}
