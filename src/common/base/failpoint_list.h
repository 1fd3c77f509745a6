// The list of all failpoints. `beach failpoints` prints this list, and docs/internals/failpoints.md
// documents it. tests/engine/failpoints checks that it agrees with the source files.
//
// Each failpoint appears in exactly one place in the source, which is called its site.
// A site carries the mark `// FAILPOINT: <name>` and calls one function of base/failpoint.h, by the
// following rule: a failpoint of kind kCrash calls CrashPoint, kError calls ErrorPoint, kStep calls
// Step, and kSync calls SyncStep.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace beachdb {

enum class FailpointKind : std::uint8_t {
  // A point between two steps at which a test can kill the process. The code calls CrashPoint.
  kCrash,
  kError,  // A point at which a test can inject an error. The code calls ErrorPoint.
  // A file operation (a write, or the creation, renaming or removal of a file) that the code runs
  // through Step. A test can make the operation fail, or kill the process before or after it.
  kStep,
  // A sync, or another operation whose order matters for recovery, that the code runs through
  // SyncStep. A test can inject the same failures as for kStep. A test can also skip the operation
  // silently, to prove that the power-cut tests would detect a missing sync.
  kSync,
};

struct FailpointInfo {
  std::string_view name;
  FailpointKind kind;
  std::string_view file;  // the source file that contains the failpoint, relative to src/
  // A one-line description of the failpoint. For a kCrash failpoint, it describes the state of the
  // files at that moment. For kStep, it says what the file operation does. For kSync, it says what
  // the sync guarantees.
  std::string_view meaning;

  // Returns whether a database reaches the failpoint without a server.
  constexpr bool in_engine() const { return file.starts_with("storage/"); }
};

// clang-format off
inline constexpr FailpointInfo kFailpoints[] = {
    // Failpoints in the creation of a database.
    {"create_directory", FailpointKind::kStep, "storage/recovery/database_directory.cc",
     "the database directory is created"},
    {"identity_sync", FailpointKind::kSync, "storage/recovery/recovery.cc",
     "IDENTITY is durable before CURRENT exists"},
    {"create_parent_sync", FailpointKind::kSync, "storage/recovery/database_directory.cc",
     "the database directory itself survives a power cut"},

    // Failpoints in the write-ahead log (WAL).
    {"wal_allocate", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "space is allocated for a new log, and its start is filled with zeros"},
    {"wal_recycle_rename", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "an obsolete log is renamed for reuse as the next log"},
    {"wal_header_write", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "a log's header is written over zeros, or over the old header of a recycled log"},
    {"wal_header_sync", FailpointKind::kSync, "storage/wal/log_writer.cc",
     "a log's header and allocated blocks are durable before its first record"},
    {"wal_directory_sync", FailpointKind::kSync, "storage/wal/log_files.cc",
     "a log's name is durable before its first record is acknowledged"},
    {"wal_after_rotate", FailpointKind::kCrash, "storage/write/write_path_room.cc",
     "the next log exists, but no memtable uses it yet"},
    {"wal_append", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "a commit group's records are written"},
    {"wal_write_staged", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "staged records are copied from the log's staging area to their final offset"},
    {"wal_after_append", FailpointKind::kCrash, "storage/wal/log_writer.cc",
     "a commit group's records are written or staged, but not synced or in the memtable"},
    {"wal_sync", FailpointKind::kSync, "storage/wal/log_writer.cc",
     "a commit group's records are durable before the group is acknowledged"},
    {"wal_sync_error", FailpointKind::kError, "storage/wal/log_writer.cc",
     "the sync reports a failure although the bytes have reached the disk"},
    {"wal_after_sync", FailpointKind::kCrash, "storage/wal/log_writer.cc",
     "a commit group is durable, but not yet visible or acknowledged"},
    {"wal_prewrite", FailpointKind::kStep, "storage/wal/log_writer.cc",
     "zeros are written ahead of the appends"},
    {"wal_remove", FailpointKind::kStep, "storage/wal/log_files.cc",
     "an obsolete log is removed"},

    // Failpoints in the flush of a memtable.
    {"memtable_after_switch", FailpointKind::kCrash, "storage/write/write_path_room.cc",
     "an empty memtable has replaced the full one, which is not yet flushed"},
    {"flush_after_file_sync", FailpointKind::kCrash, "storage/background/flush_scheduler.cc",
     "a flushed table is durable, but the manifest does not list it yet"},
    {"sst_publish_error", FailpointKind::kError, "storage/background/flush_scheduler.cc",
     "a flushed table cannot be added to the manifest"},
    {"flush_after_publish", FailpointKind::kCrash, "storage/background/flush_scheduler.cc",
     "the manifest lists a flushed table, but its log is not yet removed"},

    // Failpoints in the writing and removal of table files.
    {"sst_create", FailpointKind::kStep, "storage/compaction/table_writer.cc",
     "an empty table file is created"},
    {"sst_write_error", FailpointKind::kError, "storage/sstable/table_file_writer.cc",
     "a write to a table file fails"},
    {"sst_truncate", FailpointKind::kStep, "storage/sstable/table_file_writer.cc",
     "a table written with direct I/O is truncated to its exact size"},
    {"sst_sync", FailpointKind::kSync, "storage/sstable/table_file_writer.cc",
     "a table's contents are durable before the manifest lists it"},
    {"sst_directory_sync", FailpointKind::kSync, "storage/compaction/table_writer.cc",
     "the file names of a job's tables are durable before the manifest lists them"},
    {"sst_discard", FailpointKind::kStep, "storage/compaction/table_writer.cc",
     "the output of a failed job is removed"},
    {"publish_discard", FailpointKind::kStep, "storage/background/job_context.cc",
     "new tables are removed because the disk was too full to add them to the manifest"},
    {"sst_remove", FailpointKind::kStep, "storage/engine/engine.cc",
     "a table that no version and no reader needs is removed"},

    // Failpoints in compactions.
    {"compaction_after_file_sync", FailpointKind::kCrash, "storage/background/compaction_runner.cc",
     "a compaction's output is durable, but the manifest does not list it yet"},
    {"compaction_publish_error", FailpointKind::kError, "storage/background/compaction_runner.cc",
     "a compaction's edit cannot be added to the manifest"},
    {"compaction_after_publish", FailpointKind::kCrash, "storage/background/compaction_runner.cc",
     "the manifest lists a compaction's output, but its inputs are not yet removed"},
    {"collection_after_file_sync", FailpointKind::kCrash, "storage/background/value_gc.cc",
     "a garbage collection's output is durable, but the manifest does not list it yet"},
    {"collection_publish_error", FailpointKind::kError, "storage/background/value_gc.cc",
     "a garbage collection's edit cannot be added to the manifest"},
    {"collection_after_publish", FailpointKind::kCrash, "storage/background/value_gc.cc",
     "the manifest lists a garbage collection's output, but its inputs still exist"},

    // Failpoints in updates of the MANIFEST and CURRENT files.
    {"manifest_create", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "an empty MANIFEST is created"},
    {"manifest_snapshot_write", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "a snapshot of the state is written to the new MANIFEST"},
    {"manifest_snapshot_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "the new MANIFEST is complete before CURRENT names it"},
    {"manifest_directory_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "the new MANIFEST's name is durable before CURRENT names it"},
    {"current_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "the new contents of CURRENT are durable before the file is renamed into place"},
    {"current_rename", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "CURRENT names the new MANIFEST before anything is appended to it"},
    {"current_directory_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "CURRENT is durable before anything relies on the new MANIFEST"},
    {"manifest_remove", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "the MANIFEST that CURRENT no longer names is removed"},
    {"manifest_discard", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "a new MANIFEST that could not be completed is removed"},
    {"manifest_append", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "an edit is appended"},
    {"manifest_append_undo", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "an edit that was partly written to a full disk is truncated away"},
    {"manifest_append_undo_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "the truncation is durable before the caller may remove the edit's tables"},
    {"manifest_append_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "an edit is durable before it takes effect"},

    // Failpoints in crash recovery.
    {"manifest_rewrite", FailpointKind::kStep, "storage/manifest/manifest.cc",
     "on a full disk, the last edit is rewritten in case an earlier sync of it failed"},
    {"manifest_recover_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "on a full disk, the recovered MANIFEST is durable before the database uses it"},
    {"current_recover_directory_sync", FailpointKind::kSync, "storage/manifest/manifest.cc",
     "on a full disk, CURRENT is durable before other MANIFEST files are removed"},
    {"recovery_after_replay", FailpointKind::kCrash, "storage/recovery/recovery.cc",
     "the logs are replayed into tables, but the manifest does not list the tables yet"},
    {"recovery_discard", FailpointKind::kStep, "storage/recovery/replay.cc",
     "the tables of a replay that failed are removed"},
    {"recovery_publish_error", FailpointKind::kError, "storage/recovery/recovery.cc",
     "the tables of the replayed logs cannot be added to the manifest"},
    {"recovery_after_publish", FailpointKind::kCrash, "storage/recovery/recovery.cc",
     "the manifest lists the tables of the replayed logs, but the logs are not yet removed"},
    {"recovery_remove_log", FailpointKind::kStep, "storage/recovery/recovery.cc",
     "a replayed log is removed"},
    {"recovery_remove_orphan", FailpointKind::kStep, "storage/recovery/recovery.cc",
     "a database file that is no longer referenced is removed"},

    // Failpoints in the creation of a checkpoint.
    {"checkpoint_link", FailpointKind::kStep, "storage/engine/checkpoint.cc",
     "a table is hard-linked into the checkpoint"},
    {"checkpoint_discard", FailpointKind::kStep, "storage/engine/checkpoint.cc",
     "a hard link is removed from a checkpoint that failed"},

    // Failpoints in the building and ingestion of external table files.
    {"table_file_directory_sync", FailpointKind::kSync, "storage/write/table_file.cc",
     "a finished table file survives a power cut"},
    {"table_file_discard", FailpointKind::kStep, "storage/write/table_file.cc",
     "a table file that was not finished is removed"},
    {"ingest_note", FailpointKind::kStep, "storage/tree/ingested_tables.cc",
     "INGESTED is opened or created to record the tables that will be ingested"},
    {"ingest_note_sync", FailpointKind::kSync, "storage/tree/ingested_tables.cc",
     "an external table is recorded in INGESTED before it is added to the directory"},
    {"ingest_note_directory_sync", FailpointKind::kSync, "storage/tree/ingested_tables.cc",
     "the file name INGESTED is durable before the name of any table that it records"},
    {"ingest_note_remove", FailpointKind::kStep, "storage/tree/ingested_tables.cc",
     "records of tables that no longer exist are removed from INGESTED"},
    {"ingest_link", FailpointKind::kStep, "storage/write/ingest.cc",
     "an external table is added to the database directory"},
    {"ingest_sync", FailpointKind::kSync, "storage/write/ingest.cc",
     "an ingested table's contents are durable before the manifest lists it"},
    {"ingest_directory_sync", FailpointKind::kSync, "storage/write/ingest.cc",
     "an ingested table's file name is durable before the manifest lists it"},
    {"ingest_discard", FailpointKind::kStep, "storage/write/ingest.cc",
     "a table is removed because its ingestion failed"},
    {"ingest_publish_error", FailpointKind::kError, "storage/background/compaction_scheduler.cc",
     "ingested tables cannot be added to the manifest"},
    {"ingest_after_publish", FailpointKind::kCrash, "storage/background/compaction_scheduler.cc",
     "the manifest lists the ingested tables, but the call has not returned yet"},
    {"ingest_remove_source", FailpointKind::kStep, "storage/engine/engine.cc",
     "the source file of a table that was ingested by moving is removed"},
    // Failpoints in backups and restores.
    {"backup_repository_sync", FailpointKind::kSync, "storage/backup/repository.cc",
     "the repository's marker file is durable before it is renamed into place"},
    {"backup_repository_rename", FailpointKind::kStep, "storage/backup/repository.cc",
     "the marker file is renamed into place, which makes the directory a repository"},
    {"backup_repository_directory_sync", FailpointKind::kSync, "storage/backup/repository.cc",
     "the repository's marker file is durable before any backup is stored there"},
    {"backup_copy", FailpointKind::kStep, "storage/backup/create_backup.cc",
     "a backup file is created under a temporary name"},
    {"backup_copy_sync", FailpointKind::kSync, "storage/backup/create_backup.cc",
     "a backup file is durable before it gets its final name"},
    {"backup_copy_rename", FailpointKind::kStep, "storage/backup/create_backup.cc",
     "a backup file is renamed to its final name"},
    {"backup_copy_discard", FailpointKind::kStep, "storage/backup/create_backup.cc",
     "a file that could not be copied is removed"},
    {"backup_files_directory_sync", FailpointKind::kSync, "storage/backup/create_backup.cc",
     "the names of a backup's files are durable before its record lists them"},
    {"backup_record_sync", FailpointKind::kSync, "storage/backup/create_backup.cc",
     "a backup's record is durable before it is renamed into place"},
    {"backup_record_rename", FailpointKind::kStep, "storage/backup/create_backup.cc",
     "a backup's record is renamed into place, which completes the backup"},
    {"backup_record_directory_sync", FailpointKind::kSync, "storage/backup/create_backup.cc",
     "an acknowledged backup survives a power cut"},
    {"backup_prune", FailpointKind::kStep, "storage/backup/prune_backups.cc",
     "the record of an old backup is removed"},
    {"backup_prune_directory_sync", FailpointKind::kSync, "storage/backup/prune_backups.cc",
     "the removal of a record is durable before the files that it lists are removed"},
    {"backup_remove_file", FailpointKind::kStep, "storage/backup/repository.cc",
     "a file that no backup needs is removed"},
    {"restore_begin", FailpointKind::kStep, "storage/backup/restore_backup.cc",
     "the marker file of a restore in progress is created"},
    {"restore_begin_directory_sync", FailpointKind::kSync, "storage/backup/restore_backup.cc",
     "the marker file of a restore is durable before any other file is written"},
    {"restore_copy", FailpointKind::kStep, "storage/backup/restore_backup.cc",
     "a table file is created in the restored database"},
    {"restore_copy_sync", FailpointKind::kSync, "storage/backup/restore_backup.cc",
     "a restored table is durable before CURRENT makes it part of a database"},
    {"restore_identity_sync", FailpointKind::kSync, "storage/backup/restore_backup.cc",
     "IDENTITY of a restored database is durable before CURRENT exists"},
    {"restore_discard", FailpointKind::kStep, "storage/backup/restore_backup.cc",
     "the files that a failed restore has written are removed"},
    {"restore_end", FailpointKind::kStep, "storage/backup/restore_backup.cc",
     "the marker file is removed after the restore is complete"},

    // Failpoints in the retention of logs for the change feed.
    {"feed_log_sync", FailpointKind::kSync, "storage/wal/retained_logs.cc",
     "a log's records are durable before CHANGE_FEED lists the log"},
    {"feed_state_sync", FailpointKind::kSync, "storage/wal/retained_logs.cc",
     "the new CHANGE_FEED is durable before it is renamed into place"},
    {"feed_state_replace", FailpointKind::kStep, "storage/wal/retained_logs.cc",
     "CHANGE_FEED is replaced, or is removed because the feed is turned off"},
    {"feed_state_directory_sync", FailpointKind::kSync, "storage/wal/retained_logs.cc",
     "the new CHANGE_FEED survives a power cut"},
    {"feed_log_trim", FailpointKind::kStep, "storage/wal/retained_logs.cc",
     "the unused end of a retained log is freed"},
    {"feed_log_remove", FailpointKind::kStep, "storage/wal/retained_logs.cc",
     "a retained log is removed to stay within the retention limit"},

    // Failpoints in the closing of a database.
    {"close_after_flush", FailpointKind::kCrash, "storage/engine/engine.cc",
     "all data is flushed to tables, but the logs are not yet removed"},

    // Failpoints in the object store in a directory.
    {"object_root_sync", FailpointKind::kSync, "common/objects/directory_store.cc",
     "the directory of an object store, and its parents, survive a power cut"},
    {"object_write", FailpointKind::kStep, "common/objects/directory_store.cc",
     "an object is written to a temporary file"},
    {"object_file_sync", FailpointKind::kSync, "common/objects/directory_store.cc",
     "an object's contents are durable before it gets its name"},
    {"object_link", FailpointKind::kStep, "common/objects/directory_store.cc",
     "an object gets its name, unless that name exists"},
    {"object_folder_sync", FailpointKind::kSync, "common/objects/directory_store.cc",
     "an object's name and folders are durable before a caller learns that it exists"},
    {"object_temporary_remove", FailpointKind::kStep, "common/objects/directory_store.cc",
     "a temporary file of an object store is removed"},
    {"object_remove", FailpointKind::kStep, "common/objects/directory_store.cc",
     "an object is deleted"},
    {"object_remove_sync", FailpointKind::kSync, "common/objects/directory_store.cc",
     "an object's deletion is durable before the next one begins"},

    // Failpoints in the Raft log and the vote file of a cluster member.
    {"raft_parent_sync", FailpointKind::kSync, "server/raft/raft_store/raft_files.cc",
     "the directory raft/ itself survives a power cut"},
    {"raft_header_sync", FailpointKind::kSync, "server/raft/raft_store/log_file_writer.cc",
     "a Raft log file's header and size are durable before the file gets its name"},
    {"raft_file_rename", FailpointKind::kStep, "server/raft/raft_store/log_file_writer.cc",
     "a spare file is renamed, which makes it the newest file of the Raft log"},
    {"raft_directory_sync", FailpointKind::kSync, "server/raft/raft_store/log_file_writer.cc",
     "a Raft log file's name is durable before its first record"},
    {"raft_log_sync", FailpointKind::kSync, "server/raft/raft_store/log_file_writer.cc",
     "entries are durable before they are acknowledged, and before the next file is started"},
    {"raft_retire_rename", FailpointKind::kStep, "server/raft/raft_store/spare_files.cc",
     "the oldest file of the Raft log is renamed to a spare file"},
    {"raft_retire_sync", FailpointKind::kSync, "server/raft/raft_store/spare_files.cc",
     "a file has durably left the Raft log before the next one leaves, and before it is reused"},
    {"raft_recover_directory_sync", FailpointKind::kSync, "server/raft/raft_store/raft_log.cc",
     "the file names that an earlier process left unsynced are durable before they are used"},
    {"raft_recover_sync", FailpointKind::kSync, "server/raft/raft_store/log_file_writer.cc",
     "the entries that an earlier process left unsynced are durable before they are used"},
    {"raft_vote_create_sync", FailpointKind::kSync, "server/raft/raft_store/vote_file.cc",
     "a new vote file is durable before it is renamed into place"},
    {"raft_vote_rename", FailpointKind::kStep, "server/raft/raft_store/vote_file.cc",
     "a new vote file is renamed into place"},
    {"raft_vote_directory_sync", FailpointKind::kSync, "server/raft/raft_store/vote_file.cc",
     "the vote file's name is durable before a vote is stored"},
    {"raft_vote_sync", FailpointKind::kSync, "server/raft/raft_store/vote_file.cc",
     "a term and a vote are durable before any message depends on them"},
    {"raft_vote_recover_sync", FailpointKind::kSync, "server/raft/raft_store/vote_file.cc",
     "a vote that an earlier process left unsynced is durable before it is used"},

    // Failpoints in the directory of a cluster member, its snapshots and the offline operations.
    {"member_file_sync", FailpointKind::kSync, "server/server_base/data_directory.cc",
     "the new NODE or ENGINE is durable before it is renamed into place"},
    {"member_file_rename", FailpointKind::kStep, "server/server_base/data_directory.cc",
     "the new NODE or ENGINE is renamed into place"},
    {"member_directory_sync", FailpointKind::kSync, "server/server_base/data_directory.cc",
     "the new NODE or ENGINE is durably in place before anything depends on it"},
    {"member_recover_sync", FailpointKind::kSync, "server/server_base/data_directory.cc",
     "a NODE or ENGINE that an earlier process left unsynced is durable before it is used"},
    {"replica_parent_sync", FailpointKind::kSync, "server/raft/raft_store/replica_directory.cc",
     "the directory of a shard's replica itself survives a power cut"},
    {"member_guard_sync", FailpointKind::kSync, "server/server_base/data_directory.cc",
     "the subdirectory LOCK, which stops older builds, survives a power cut"},
    {"shards_recover_sync", FailpointKind::kSync, "server/cluster/sharding/replica_directories.cc",
     "the file SHARDS that a start has read is durable before any replica is removed"},
    {"continued_mark_sync", FailpointKind::kSync, "server/raft/raft_store/log_file_writer.cc",
     "a Raft log file durably names its successor, so a missing newest file is noticed"},
    {"node_log_restore_sync", FailpointKind::kSync, "server/raft/raft_store/node_log_recovery.cc",
     "the records that a node log has restored are durable before their file stops naming it"},
    {"marker_create_sync", FailpointKind::kSync, "server/raft/raft_store/missing_files.cc",
     "a marker is durable before the change that it explains"},
    {"marker_remove_sync", FailpointKind::kSync, "server/raft/raft_store/missing_files.cc",
     "a node is durably no longer new before it votes or creates a replica"},
    {"shards_remove_sync", FailpointKind::kSync, "server/cluster/sharding/replica_directories.cc",
     "a replica's directory is durably gone before its marker is removed"},
    {"shards_set_aside", FailpointKind::kStep, "server/cluster/sharding/replica_directories.cc",
     "a replica that the node does not hold is renamed"},
    {"engine_move_sync", FailpointKind::kSync, "server/raft/snapshots/old_engines.cc",
     "the new names of an unused database are durable before the old names are removed"},
    {"engine_set_aside", FailpointKind::kStep, "server/raft/snapshots/old_engines.cc",
     "a database that the member does not use is renamed"},
    {"snapshot_file_sync", FailpointKind::kSync, "server/raft/snapshots/download.cc",
     "the contents of a fetched file are durable before the snapshot is published"},
    {"snapshot_folder_sync", FailpointKind::kSync, "server/raft/snapshots/snapshot_fetcher.cc",
     "the names of the fetched files are durable before the snapshot is published"},
    {"snapshot_rename", FailpointKind::kStep, "server/raft/snapshots/snapshot_fetcher.cc",
     "the folder of a verified snapshot is renamed, which publishes it"},
    {"snapshot_rename_sync", FailpointKind::kSync, "server/raft/snapshots/snapshot_fetcher.cc",
     "the new name of the folder is durable before ENGINE refers to it"},
    {"offline_link_sync", FailpointKind::kSync, "server/raft/raft_store/offline.cc",
     "the new names of moved files are durable before the old names are removed"},
    {"offline_step_sync", FailpointKind::kSync, "server/raft/raft_store/offline.cc",
     "one step of recover, leave or rejoin is durable before the next one begins"},

    // Failpoints in a restore from an archive.
    {"archive_restore_parent_sync", FailpointKind::kSync,
     "server/backups/archive/restore/restore_target.cc",
     "the name of the directory of a restore from an archive survives a power cut"},
    {"archive_restore_marker_sync", FailpointKind::kSync,
     "server/backups/archive/restore/restore_target.cc",
     "RESTORING.tmp is durable before a restore from an archive writes any data"},
    {"archive_restore_file_sync", FailpointKind::kSync, "server/backups/archive/restore/restore.cc",
     "a downloaded file of a base is durable before the restore completes"},
    {"archive_restore_link", FailpointKind::kStep, "server/backups/archive/restore/restore_target.cc",
     "a file of the restored database is linked into the target directory"},
    {"archive_restore_link_sync", FailpointKind::kSync, "server/backups/archive/restore/restore_target.cc",
     "the names of the restored files are durable before CURRENT appears"},
    {"archive_restore_rename", FailpointKind::kStep, "server/backups/archive/restore/restore_target.cc",
     "CURRENT is renamed into place, which completes a restore from an archive"},
    {"archive_restore_rename_sync", FailpointKind::kSync,
     "server/backups/archive/restore/restore_target.cc",
     "CURRENT is durable before the restore reports success"},
    {"redis_snapshot_sync", FailpointKind::kSync, "server/backups/predecessor/redis_directory.cc",
     "a snapshot is durable before it has a name that Redis reads"},
    {"redis_snapshot_rename", FailpointKind::kStep, "server/backups/predecessor/redis_directory.cc",
     "a snapshot replaces dbfilename"},
    {"redis_directory_sync", FailpointKind::kSync, "server/backups/predecessor/redis_directory.cc",
     "a snapshot's name is durable before the save succeeds"},
    {"append_only_base_sync", FailpointKind::kSync, "server/backups/predecessor/append_only_folder.cc",
     "the name of a base is durable before the manifest lists it"},
    {"append_only_folder_sync", FailpointKind::kSync, "server/backups/predecessor/append_only_folder.cc",
     "the folder of a blocked manifest is durable before the first write"},
    {"earlier_database_sync", FailpointKind::kSync, "server/backups/predecessor/earlier_database.cc",
     "the new names of a replaced database are durable before the old names are removed"},
};
// clang-format on

inline constexpr std::size_t kFailpointCount = std::size(kFailpoints);

constexpr std::string_view FailpointKindName(FailpointKind kind) {
  switch (kind) {
    case FailpointKind::kCrash:
      return "crash";
    case FailpointKind::kError:
      return "error";
    case FailpointKind::kStep:
      return "step";
    case FailpointKind::kSync:
      return "sync";
  }
  return "?";
}

}  // namespace beachdb
