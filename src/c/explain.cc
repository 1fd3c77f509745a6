// The C functions that return read traces (see beachdb/explain.h) and events. Both are nested
// structures that would be awkward in C, so they are returned as JSON or as text.
#include <string>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::CopyText;
using beachdb::Event;
using beachdb::Guarded;
using beachdb::OkStatus;
using beachdb::Status;
using beachdb::View;

namespace {

// Returns a JSON array of `items` as a string that the caller of the C API owns.
template <typename Items>
char* CopyJsonArray(const Items& items) {
  std::string text = "[";
  for (const auto& item : items) {
    if (text.size() > 1) text += ",";
    text += item.ToJson();
  }
  return CopyText(text + "]");
}

// Stores `explanation` as text in `*text` and as JSON in `*json`. Either pointer may be nullptr to
// skip that format. If an allocation fails, the function throws and the caller receives neither
// string.
template <typename Explanation>
void Tell(const Explanation& explanation, char** text, char** json) {
  if (text != nullptr) *text = CopyText(explanation.ToString());
  if (json == nullptr) return;
  try {
    *json = CopyText(explanation.ToJson());
  } catch (...) {
    if (text != nullptr) beachdb_bytes_free(*text);
    if (text != nullptr) *text = nullptr;
    throw;
  }
}

void Clear(char** text, char** json) {
  if (text != nullptr) *text = nullptr;
  if (json != nullptr) *json = nullptr;
}

}  // namespace

beachdb_error_t* beachdb_explain(const beachdb_t* db, const beachdb_read_options_t* options,
                                 const char* key, size_t key_size, char** text, char** json) {
  Clear(text, json);
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const beachdb::GetExplanation explanation,
                     db->db.Explain(View(key, key_size), beachdb::ToReadOptions(options)));
    Tell(explanation, text, json);
    return OkStatus();
  });
}

beachdb_error_t* beachdb_explain_scan(const beachdb_t* db,
                                      const beachdb_iterator_options_t* options, int order,
                                      uint64_t limit, char** text, char** json) {
  Clear(text, json);
  return Guarded([&]() -> Status {
    if (order != BEACHDB_SCAN_FORWARD && order != BEACHDB_SCAN_REVERSE) {
      return beachdb::Error(beachdb::Code::kInvalidArgument,
                            "order is " + std::to_string(order) +
                                ", expected BEACHDB_SCAN_FORWARD or BEACHDB_SCAN_REVERSE");
    }
    ASSIGN_OR_RETURN(const beachdb::ScanExplanation explanation,
                     db->db.ExplainScan(beachdb::ToIteratorOptions(options),
                                        static_cast<beachdb::ScanOrder>(order), limit));
    Tell(explanation, text, json);
    return OkStatus();
  });
}

beachdb_error_t* beachdb_history(const beachdb_t* db, const char* key, size_t key_size,
                                 char** json) {
  *json = nullptr;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const auto versions, db->db.History(View(key, key_size)));
    *json = CopyJsonArray(versions);
    return OkStatus();
  });
}

beachdb_error_t* beachdb_set_event_listener(beachdb_t* db, beachdb_event_function function,
                                            void* context) {
  return Guarded([&]() -> Status {
    if (function == nullptr) return db->db.SetEventListener({});
    return db->db.SetEventListener([function, context](const Event& event) {
      const std::string json = event.ToJson();
      function(context, json.c_str(), json.size());
    });
  });
}

beachdb_error_t* beachdb_recent_events(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&]() -> Status {
    *json = CopyJsonArray(db->db.RecentEvents());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_mem_tables(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&]() -> Status {
    *json = CopyJsonArray(db->db.MemTables());
    return OkStatus();
  });
}

beachdb_error_t* beachdb_running_jobs(const beachdb_t* db, char** json) {
  *json = nullptr;
  return Guarded([&]() -> Status {
    *json = CopyJsonArray(db->db.RunningJobs());
    return OkStatus();
  });
}
