// Tests that every call that only removes data works on a full disk, in C99. The disk is a small
// file system in a private mount namespace. The test is skipped without the right to mount one.
#define _GNU_SOURCE  // for unshare(2)

#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "c/check_test_util.h"

// Each function below removes the key "k" of the keyspace "jobs", which has the value "v".
typedef beachdb_error_t* (*Removal)(beachdb_t* db, const beachdb_keyspace_t* jobs);

#define STORED_KEY "!jobs!k"
#define STORED_KEY_SIZE (sizeof STORED_KEY - 1)

static beachdb_error_t* Delete(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)db;
  return beachdb_keyspace_delete(jobs, NULL, "k", 1);
}

static beachdb_error_t* DeleteRange(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)db;
  return beachdb_keyspace_delete_range(jobs, NULL, "a", 1, "z", 1);
}

static beachdb_error_t* Clear(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)db;
  return beachdb_keyspace_clear(jobs, NULL);
}

static beachdb_error_t* DeleteWithPreconditions(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)jobs;
  beachdb_snapshot_t* snapshot = NULL;
  CHECK_OK(beachdb_get_snapshot(db, &snapshot));
  beachdb_batch_t* batch = beachdb_batch_create();
  CHECK_OK(beachdb_batch_require_absent(batch, "absent", 6));
  CHECK_OK(beachdb_batch_require_equal(batch, STORED_KEY, STORED_KEY_SIZE, "v", 1));
  CHECK_OK(beachdb_batch_require_unchanged(batch, STORED_KEY, STORED_KEY_SIZE, snapshot));
  CHECK_OK(beachdb_batch_delete(batch, STORED_KEY, STORED_KEY_SIZE));
  beachdb_error_t* error = beachdb_write(db, NULL, batch);
  beachdb_batch_free(batch);
  beachdb_snapshot_free(snapshot);
  return error;
}

static beachdb_error_t* ReadAndDelete(void* context, beachdb_transaction_t* txn) {
  (void)context;
  char* value = NULL;
  size_t size = 0;
  CHECK_OK(beachdb_transaction_get(txn, STORED_KEY, STORED_KEY_SIZE, &value, &size));
  beachdb_bytes_free(value);
  return beachdb_transaction_delete(txn, STORED_KEY, STORED_KEY_SIZE);
}

static beachdb_error_t* Transact(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)jobs;
  return beachdb_transact(db, NULL, 0, ReadAndDelete, NULL);
}

// The append shares a group with the commit, and may fail by itself.
static beachdb_error_t* CommitBesideAnAppend(beachdb_t* db, const beachdb_keyspace_t* jobs) {
  (void)jobs;
  beachdb_transaction_t* txn = NULL;
  CHECK_OK(beachdb_begin_transaction(db, &txn));
  CHECK_OK(ReadAndDelete(NULL, txn));
  beachdb_write_request_t requests[] = {
      {.kind = BEACHDB_REQUEST_APPEND, .key = "s", .key_size = 1, .suffix = "x", .suffix_size = 1},
      {.kind = BEACHDB_REQUEST_COMMIT, .transaction = txn}};
  CHECK_OK(beachdb_write_mixed(db, 2, requests));
  if (requests[0].result != NULL) CHECK_FAILS(requests[0].result, BEACHDB_NO_SPACE, "");
  beachdb_transaction_free(txn);
  return requests[1].result;
}

static char block[4096];

// Writes the next record, whose value cannot be compressed.
static beachdb_error_t* PutRecord(beachdb_t* db) {
  static int key = 0;
  ++key;
  for (size_t i = 0; i < sizeof block; ++i) block[i] = (char)rand();
  return beachdb_put(db, NULL, (const char*)&key, sizeof key, block, sizeof block);
}

// Writes enough that the database holds a reserve, and fills the disk with another file. Then
// writes until the database has used its own space.
static void FillDisk(beachdb_t* db) {
  for (int i = 0; i < 100; ++i) CHECK_OK(PutRecord(db));
  FILE* other = fopen("volume/other", "w");
  CHECK_THAT(other != NULL && setvbuf(other, NULL, _IONBF, 0) == 0);
  while (fwrite(block, sizeof block, 1, other) == 1) continue;
  CHECK_THAT(fclose(other) == 0);
  beachdb_error_t* error = NULL;
  while (error == NULL) error = PutRecord(db);
  CHECK_FAILS(error, BEACHDB_NO_SPACE, "");
}

int main(void) {
  if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
    puts("skipped: needs the right to mount file systems");
    return 0;
  }
  CHECK_THAT(mkdir("volume", 0700) == 0);
  const Removal removals[] = {Delete,   DeleteRange,         Clear, DeleteWithPreconditions,
                              Transact, CommitBesideAnAppend};
  for (size_t i = 0; i < sizeof removals / sizeof *removals; ++i) {
    printf("removal %zu\n", i);
    CHECK_THAT(mount("none", "volume", "tmpfs", 0, "size=32m") == 0);
    beachdb_t* db = OpenQuietly("volume/db");
    beachdb_keyspace_t* jobs = NULL;
    CHECK_OK(beachdb_get_keyspace(db, "jobs", &jobs));
    Put(db, STORED_KEY, "v");
    FillDisk(db);
    CHECK_OK(removals[i](db, jobs));
    ExpectValue(db, NULL, STORED_KEY, NULL);
    beachdb_keyspace_free(jobs);
    beachdb_free(db);
    CHECK_THAT(umount2("volume", MNT_DETACH) == 0);
  }
  return 0;
}
