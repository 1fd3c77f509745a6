// The C functions that open, close, write to and maintain a database. Reads are in reads.cc.
#include <string>
#include <utility>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::CopyText;
using beachdb::Db;
using beachdb::Guarded;
using beachdb::OkStatus;
using beachdb::Options;
using beachdb::Status;
using beachdb::View;
using beachdb::WriteOptions;

beachdb_error_t* beachdb_open(const char* directory, const beachdb_options_t* options,
                              beachdb_t** db) {
  *db = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const Options opened_with, beachdb::ToOptions(options));
    ASSIGN_OR_RETURN(Db opened, Db::Open(directory, opened_with));
    *db = new beachdb_t{std::move(opened)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_open_read_only(const char* directory, const beachdb_options_t* options,
                                        beachdb_t** db) {
  *db = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const Options opened_with, beachdb::ToOptions(options));
    ASSIGN_OR_RETURN(Db opened, Db::OpenReadOnly(directory, opened_with));
    *db = new beachdb_t{std::move(opened)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_refresh(beachdb_t* db) {
  return Guarded([&] { return db->db.Refresh(); });
}

beachdb_error_t* beachdb_open_in_memory(const beachdb_options_t* options, beachdb_t** db) {
  *db = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const Options opened_with, beachdb::ToOptions(options));
    ASSIGN_OR_RETURN(Db opened, Db::OpenInMemory(opened_with));
    *db = new beachdb_t{std::move(opened)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_close(beachdb_t* db) {
  return Guarded([&] { return db->db.Close(); });
}

void beachdb_free(beachdb_t* db) { delete db; }

beachdb_error_t* beachdb_put(beachdb_t* db, const beachdb_write_options_t* options, const char* key,
                             size_t key_size, const char* value, size_t value_size) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.Put(View(key, key_size), View(value, value_size), written_with);
  });
}

beachdb_error_t* beachdb_delete(beachdb_t* db, const beachdb_write_options_t* options,
                                const char* key, size_t key_size) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.Delete(View(key, key_size), written_with);
  });
}

beachdb_error_t* beachdb_delete_range(beachdb_t* db, const beachdb_write_options_t* options,
                                      const char* begin, size_t begin_size, const char* end,
                                      size_t end_size) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.DeleteRange(View(begin, begin_size), View(end, end_size), written_with);
  });
}

beachdb_error_t* beachdb_put_expiring(beachdb_t* db, const beachdb_write_options_t* options,
                                      const char* key, size_t key_size, const char* value,
                                      size_t value_size, uint64_t expires_at) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.PutExpiring(View(key, key_size), View(value, value_size), expires_at,
                              written_with);
  });
}

beachdb_error_t* beachdb_put_expiring_ms(beachdb_t* db, const beachdb_write_options_t* options,
                                         const char* key, size_t key_size, const char* value,
                                         size_t value_size, uint64_t expires_at_ms) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.PutExpiringMs(View(key, key_size), View(value, value_size), expires_at_ms,
                                written_with);
  });
}

beachdb_error_t* beachdb_set_clock_ms(beachdb_t* db, beachdb_clock_function milliseconds,
                                      void* context) {
  return Guarded([&] {
    if (milliseconds == nullptr) return db->db.SetClockMs({});
    return db->db.SetClockMs([milliseconds, context] { return milliseconds(context); });
  });
}

beachdb_error_t* beachdb_set_clock(beachdb_t* db, beachdb_clock_function seconds, void* context) {
  return Guarded([&] {
    if (seconds == nullptr) return db->db.SetClock({});
    return db->db.SetClock([seconds, context] { return seconds(context); });
  });
}

beachdb_error_t* beachdb_write(beachdb_t* db, const beachdb_write_options_t* options,
                               const beachdb_batch_t* batch) {
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const WriteOptions written_with, beachdb::ToWriteOptions(options));
    return db->db.Write(batch->batch, written_with);
  });
}

beachdb_error_t* beachdb_write_many(beachdb_t* db, size_t count,
                                    const beachdb_write_options_t* const* options,
                                    const beachdb_batch_t* const* batches,
                                    beachdb_error_t** results) {
  for (size_t i = 0; i < count; ++i) results[i] = nullptr;
  return Guarded([&]() -> Status {
    std::vector<beachdb::BatchWrite> writes(count);
    for (size_t i = 0; i < count; ++i) {
      if (batches[i] != nullptr) writes[i].batch = &batches[i]->batch;
      ASSIGN_OR_RETURN(writes[i].options,
                       beachdb::ToWriteOptions(options != nullptr ? options[i] : nullptr));
    }
    db->db.WriteMany(writes);
    for (size_t i = 0; i < count; ++i) results[i] = beachdb::ToHandle(writes[i].result);
    return OkStatus();
  });
}

beachdb_error_t* beachdb_set_memory_budget(beachdb_t* db, size_t bytes) {
  return Guarded([&] { return db->db.SetMemoryBudget(bytes); });
}

beachdb_error_t* beachdb_sync_wal(beachdb_t* db) {
  return Guarded([&] { return db->db.SyncWal(); });
}

beachdb_error_t* beachdb_flush(beachdb_t* db) {
  return Guarded([&] { return db->db.Flush(); });
}

beachdb_error_t* beachdb_compact_range(beachdb_t* db, const char* from, size_t from_size,
                                       const char* to, size_t to_size) {
  return Guarded([&] { return db->db.CompactRange(View(from, from_size), View(to, to_size)); });
}

beachdb_error_t* beachdb_estimate_range(const beachdb_t* db, const char* begin, size_t begin_size,
                                        const char* end, size_t end_size, uint64_t* bytes,
                                        uint64_t* keys) {
  *bytes = *keys = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const beachdb::RangeEstimate estimate,
                     db->db.EstimateRange(View(begin, begin_size), View(end, end_size)));
    *bytes = estimate.bytes;
    *keys = estimate.keys;
    return OkStatus();
  });
}

beachdb_error_t* beachdb_checkpoint(beachdb_t* db, const char* directory) {
  return Guarded([&] { return db->db.Checkpoint(directory); });
}

uint64_t beachdb_applied_index(const beachdb_t* db) { return db->db.AppliedIndex(); }
uint64_t beachdb_durable_index(const beachdb_t* db) { return db->db.DurableIndex(); }

beachdb_error_t* beachdb_stats_to_string(const beachdb_t* db, char** text) {
  *text = nullptr;
  return Guarded([&] {
    *text = CopyText(db->db.GetStats().ToString());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_stats_to_json(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&] {
    *json = CopyText(db->db.GetStats().ToJson());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_value_stats_to_string(const beachdb_t* db, char** text) {
  *text = nullptr;
  return Guarded([&] {
    *text = CopyText(db->db.GetValueStats().ToString());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_value_stats_to_json(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&] {
    *json = CopyText(db->db.GetValueStats().ToJson());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_verify(const beachdb_t* db, beachdb_verify_report_t** report) {
  *report = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(beachdb::VerifyReport found, db->db.Verify());
    *report = new beachdb_verify_report_t{std::move(found)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_verify_with(const beachdb_t* db, bool deep,
                                     beachdb_verify_progress_function progress, void* context,
                                     beachdb_verify_report_t** report) {
  *report = nullptr;
  return Guarded([&]() -> Status {
    beachdb::VerifyOptions options;
    if (deep) options.depth = beachdb::VerifyDepth::kTree;
    if (progress != nullptr) {
      options.progress = [&](std::uint64_t done, std::uint64_t whole) {
        progress(context, done, whole);
      };
    }
    ASSIGN_OR_RETURN(beachdb::VerifyReport found, db->db.Verify(options));
    *report = new beachdb_verify_report_t{std::move(found)};
    return OkStatus();
  });
}

uint64_t beachdb_verify_report_files(const beachdb_verify_report_t* report) {
  return report->report.files;
}
uint64_t beachdb_verify_report_bytes(const beachdb_verify_report_t* report) {
  return report->report.bytes;
}
uint64_t beachdb_verify_report_blocks(const beachdb_verify_report_t* report) {
  return report->report.blocks;
}
uint64_t beachdb_verify_report_entries(const beachdb_verify_report_t* report) {
  return report->report.entries;
}
size_t beachdb_verify_report_problems(const beachdb_verify_report_t* report) {
  return report->report.problems.size();
}
const char* beachdb_verify_report_problem(const beachdb_verify_report_t* report, size_t i) {
  return i < report->report.problems.size() ? report->report.problems[i].c_str() : nullptr;
}
void beachdb_verify_report_free(beachdb_verify_report_t* report) { delete report; }
