// Tests the change feed and range estimates through the C API, on a database in memory.
#include "c/check_test_util.h"

static bool Is(const char* bytes, const size_t* size, const char* want) {
  return bytes != NULL && *size == strlen(want) && memcmp(bytes, want, *size) == 0;
}

static void ReadChanges(beachdb_t* db, const char* start) {
  beachdb_change_feed_t* feed = NULL;
  bool found = false;
  size_t size = 0;
  CHECK_FAILS(beachdb_new_change_feed(db, "x", &feed), BEACHDB_INVALID_ARGUMENT, "not a position");
  CHECK_OK(beachdb_new_change_feed(db, start, &feed));
  CHECK_THAT(strcmp(beachdb_change_feed_position(feed), start) == 0);

  CHECK_OK(beachdb_change_feed_next(feed, BEACHDB_FOREVER, &found));
  CHECK_THAT(found && beachdb_change_feed_count(feed) == 1 && beachdb_change_feed_seqno(feed) == 1);
  CHECK_THAT(beachdb_change_feed_kind(feed, 0) == BEACHDB_CHANGE_PUT);
  CHECK_THAT(Is(beachdb_change_feed_key(feed, 0, &size), &size, "a"));
  CHECK_THAT(Is(beachdb_change_feed_value(feed, 0, &size), &size, "1"));
  CHECK_THAT(beachdb_change_feed_expires_at_ms(feed, 0) == 7000);
  CHECK_THAT(!beachdb_change_feed_marked(feed, 0));
  CHECK_THAT(beachdb_change_feed_kind(feed, 1) == -1);
  CHECK_THAT(beachdb_change_feed_key(feed, 1, &size) == NULL && size == 0);

  CHECK_OK(beachdb_change_feed_next(feed, 0, &found));
  CHECK_THAT(beachdb_change_feed_kind(feed, 0) == BEACHDB_CHANGE_DELETE);
  CHECK_THAT(Is(beachdb_change_feed_value(feed, 0, &size), &size, ""));
  CHECK_OK(beachdb_change_feed_next(feed, 0, &found));
  CHECK_THAT(!found && beachdb_change_feed_count(feed) == 0);

  beachdb_change_feed_cancel(feed);
  CHECK_FAILS(beachdb_change_feed_next(feed, BEACHDB_FOREVER, &found), BEACHDB_SHUT_DOWN, "cancel");
  CHECK_FAILS(beachdb_close(db), BEACHDB_BUSY, "change feeds");
  beachdb_change_feed_free(feed);
}

int main(void) {
  beachdb_t* db = NULL;
  beachdb_snapshot_t* snapshot = NULL;
  beachdb_change_feed_t* feed = NULL;
  char* start = NULL;
  char* text = NULL;
  uint64_t bytes = 0;
  uint64_t keys = 0;
  CHECK_OK(beachdb_open_in_memory(NULL, &db));
  CHECK_FAILS(beachdb_latest_change_position(db, &start), BEACHDB_INVALID_ARGUMENT, "is off");
  CHECK_OK(beachdb_set_change_retention(db, 1u << 20));
  CHECK_OK(beachdb_get_snapshot(db, &snapshot));
  CHECK_OK(beachdb_put_expiring(db, NULL, "a", 1, "1", 1, 7));
  CHECK_OK(beachdb_delete(db, NULL, "b", 1));
  CHECK_OK(beachdb_change_position_of(db, snapshot, &start));
  beachdb_snapshot_free(snapshot);
  ReadChanges(db, start);

  CHECK_OK(beachdb_oldest_change_position(db, &text));
  CHECK_THAT(strcmp(text, start) == 0);
  beachdb_bytes_free(text);
  CHECK_OK(beachdb_change_feed_stats_to_json(db, &text));
  CHECK_THAT(strstr(text, "\"latest_seqno\":2") != NULL);
  beachdb_bytes_free(text);
  CHECK_OK(beachdb_estimate_range(db, "a", 1, NULL, 0, &bytes, &keys));
  CHECK_THAT(bytes > 0 && keys == 1);

  CHECK_FAILS(beachdb_release_changes(db, "x"), BEACHDB_INVALID_ARGUMENT, "not a position");
  CHECK_OK(beachdb_latest_change_position(db, &text));
  CHECK_OK(beachdb_release_changes(db, text));
  beachdb_bytes_free(text);
  CHECK_FAILS(beachdb_new_change_feed(db, start, &feed), BEACHDB_NOT_RETAINED, "no longer");

  CHECK_OK(beachdb_set_change_retention(db, 0));
  CHECK_OK(beachdb_change_feed_stats_to_string(db, &text));
  CHECK_THAT(strcmp(text, "change feed: off\n") == 0);
  beachdb_bytes_free(text);
  CHECK_FAILS(beachdb_new_change_feed(db, start, &feed), BEACHDB_NOT_RETAINED, "is off");
  beachdb_bytes_free(start);
  beachdb_free(db);
  return 0;
}
