// Implements `beach load --sorted`, which writes table files directly and commits them atomically.
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "rdb_keys/index_definition.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/beach/load_target.h"
#include "tools/cli/progress.h"
#include "tools/import/load_input.h"

namespace beachdb::tools {
namespace {

constexpr std::uint64_t kShowEvery = 65'536;  // records between progress updates

// Calls `add` with each key and value in the current line, row or batch of the input.
template <typename Add>
Status VisitUnit(LoadInput& input, WriteBatch& batch, Add add) {
  batch.Clear();
  RETURN_IF_ERROR(input.AddTo(batch));
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kPutMarked || op.key.starts_with(rdb_keys::kIndexRecordPrefix))
      return Error(Code::kInvalidArgument,
                   "a sorted load supports only strings: leave out --sorted");
    if (op.kind != Kind::kPut) {
      return Error(Code::kInvalidArgument,
                   "a sorted load supports only puts without a TTL: leave out --sorted");
    }
    RETURN_IF_ERROR(add(op.key, op.value));
  }
  return OkStatus();
}

// Validates the first line or batch of the input before the database is opened. This way, an input
// file in the wrong format does not leave an empty database behind.
Status CheckFirst(LoadInput& input) {
  ASSIGN_OR_RETURN(const bool more, input.Next());
  if (!more) return OkStatus();
  WriteBatch batch;
  const Status sound = VisitUnit(input, batch, [](auto, auto) { return OkStatus(); });
  if (!sound.ok()) return sound.error().WithContext("nothing was loaded; " + input.Where());
  input.Stay();
  return OkStatus();
}

// Takes the place of BulkLoad when the database is on a server. A server does not accept table
// files from a client, so this class sends all records in one batch. Using a single batch keeps the
// load atomic.
class LoadInOneBatch {
 public:
  explicit LoadInOneBatch(DatabaseUse& db) : db_(db) {}

  Status Add(std::string_view key, std::string_view value) {
    if (key <= last_key_) {
      return Error(Code::kInvalidArgument,
                   fmt::format("key '{}' is not greater than the previous key '{}'",
                               EscapeBytes(key), EscapeBytes(last_key_)));
    }
    last_key_ = key;
    return batch_.Put(key, value);
  }
  Status Commit() {
    Status written = db_.Write(batch_);
    if (written.ok() || Client::IsUnknown(written)) return written;
    return Error(written.error().code(),
                 "nothing was loaded; " + written.error().message() +
                     (written.error().message().starts_with("CROSSSLOT")
                          ? "; leave out --sorted, which needs one atomic request"
                          : "; if it is too much for one request, leave out --sorted"));
  }
  std::uint64_t entries() const { return batch_.count(); }

 private:
  DatabaseUse& db_;
  WriteBatch batch_;
  std::string last_key_;
};

template <typename Bulk>
Status AddAll(LoadInput& input, Bulk& load, Progress& progress) {
  WriteBatch batch;
  const auto add = [&load](std::string_view key, std::string_view value) {
    return load.Add(key, value);
  };
  std::uint64_t shown = 0;
  for (;;) {
    const auto more = input.Next();
    if (!more.ok()) return more.error().WithContext("nothing was loaded; ");
    if (!*more) return OkStatus();
    if (const Status added = VisitUnit(input, batch, add); !added.ok()) {
      return added.error().WithContext("nothing was loaded; " + input.Where());
    }
    if (load.entries() / kShowEvery == shown) continue;
    shown = load.entries() / kShowEvery;
    progress.Show(load.entries(), input.bytes_read(), input.total_bytes());
  }
}

// Adds and commits all records of the input, and returns their number.
template <typename Bulk>
Result<std::uint64_t> AddAndCommit(LoadInput& input, Bulk load, const Console& console) {
  Progress progress(console, "loading  ", "records");
  RETURN_IF_ERROR(AddAll(input, load, progress));
  RETURN_IF_ERROR(load.Commit());
  return load.entries();
}

}  // namespace

Outcome LoadSorted(const Common& common, const LoadArguments& arguments, Console& console) {
  if (arguments.resume || !arguments.ack_log.empty()) {
    return Error(Code::kInvalidArgument,
                 "--sorted is all or nothing: leave out --resume and --ack-log");
  }
  ASSIGN_OR_RETURN(LoadInput input, LoadInput::Open(arguments.source));
  RETURN_IF_ERROR(CheckFirst(input));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToChangeKeys(common, IfMissing::kCreate));
  std::uint64_t loaded = 0;
  if (common.remote != nullptr) {
    ASSIGN_OR_RETURN(loaded, AddAndCommit(input, LoadInOneBatch(db), console));
  } else {
    ASSIGN_OR_RETURN(BulkLoad load, db.local().NewBulkLoad());
    ASSIGN_OR_RETURN(loaded, AddAndCommit(input, std::move(load), console));
    RETURN_IF_ERROR(DeleteFunctionIndex(db.local()));
  }
  RETURN_IF_ERROR(db.Close());
  for (const std::string& note : input.Notes()) Say("beach", note);
  if (common.json) {
    console.WriteLine(
        JsonObject().Add("loaded", loaded).Add("bytes_read", input.bytes_read()).Text());
  } else {
    console.WriteLine(
        fmt::format("loaded {} ({})", Counted(loaded, "record"), FormatBytes(input.bytes_read())));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
