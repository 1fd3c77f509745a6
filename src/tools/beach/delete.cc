#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "text/numbers.h"
#include "text/record_text.h"
#include "tools/beach/database.h"
#include "tools/import/line_reader.h"

namespace beachdb::tools {
namespace {

constexpr std::uint32_t kBatchKeys = 1000;

// Deletes keys in batches. Each batch is durable before the next one starts.
class Deleter {
 public:
  explicit Deleter(DatabaseUse& db) : db_(db) {}

  Status Add(std::string_view key) {
    RETURN_IF_ERROR(batch_.Delete(key));
    return batch_.count() == kBatchKeys ? Commit() : OkStatus();
  }
  Status Commit() {
    if (batch_.empty()) return {};
    RETURN_IF_ERROR(db_.WriteAcrossSlots(batch_));
    deleted_ += batch_.count();
    batch_.Clear();
    return {};
  }
  std::uint64_t deleted() const { return deleted_; }

 private:
  DatabaseUse& db_;
  WriteBatch batch_;
  std::uint64_t deleted_ = 0;
};

// Reads keys from a file that has one key per line.
class KeyFile {
 public:
  static Result<KeyFile> Open(const Common& common, const std::string& path) {
    ASSIGN_OR_RETURN(LineReader lines, LineReader::Open(path, {.bytes = kTsvKeyMax + 2}));
    return KeyFile(common, std::move(lines));
  }

  // Returns the next key, or nullopt at the end of the file. Blank lines are skipped.
  Result<std::optional<std::string>> Next() {
    for (;;) {
      ASSIGN_OR_RETURN(const auto line, lines_.Next());
      if (!line) return std::optional<std::string>();
      std::string_view text = line->text;
      // Strip a Windows line ending. A carriage return that belongs to the key is escaped as \r.
      if (text.ends_with('\r')) text.remove_suffix(1);
      if (text.empty()) continue;
      auto key = common_.hex ? ArgumentBytes(common_, std::string(text)) : TsvUnescape(text);
      if (!key.ok()) return key.error().WithContext(Where());
      return std::optional(*std::move(key));
    }
  }
  // Checks that every line is a valid key, and then rewinds the file. A pipe is not checked,
  // because it can be read only once.
  Status Check() {
    if (!lines_.is_file()) return OkStatus();
    WriteBatch batch;
    for (;;) {
      const auto key = Next();
      Status sound = key.ok() ? OkStatus() : Status(key.error());
      if (key.ok() && !*key) return lines_.Rewind();
      if (key.ok()) {
        sound = batch.Delete(**key);
        if (!sound.ok()) sound = sound.error().WithContext(Where());
      }
      if (!sound.ok()) {
        return Error(sound.error().code(), sound.error().message() + "; nothing was deleted");
      }
      batch.Clear();
    }
  }
  std::string Where() const { return fmt::format("{}:{}: ", lines_.name(), lines_.line_number()); }

 private:
  KeyFile(const Common& common, LineReader lines) : common_(common), lines_(std::move(lines)) {}

  const Common& common_;
  LineReader lines_;
};

Status DeleteKeysOf(KeyFile& file, Deleter& deleter) {
  for (;;) {
    const auto key = file.Next();
    if (key.ok() && !*key) return OkStatus();
    const Status added = key.ok() ? deleter.Add(**key) : Status(key.error());
    if (added.ok()) continue;
    RETURN_IF_ERROR(deleter.Commit());
    return Error(added.error().code(),
                 fmt::format("{}{}; {} before it committed", key.ok() ? file.Where() : "",
                             added.error().message(), Counted(deleter.deleted(), "deletion")));
  }
}

}  // namespace

Outcome Delete(const Common& common, const DeleteArguments& arguments, Console& console) {
  std::vector<std::string> keys;
  for (const std::string& key : arguments.keys) {
    ASSIGN_OR_RETURN(std::string bytes, ArgumentBytes(common, key));
    keys.push_back(std::move(bytes));
  }
  std::optional<KeyFile> file;
  if (!arguments.from_file.empty()) {
    ASSIGN_OR_RETURN(KeyFile opened, KeyFile::Open(common, arguments.from_file));
    file.emplace(std::move(opened));
    RETURN_IF_ERROR(file->Check());
  }
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToChangeKeys(common, IfMissing::kRefuse));
  if (common.remote != nullptr && (file || keys.size() > 1))
    RETURN_IF_ERROR(common.remote->AllowSlotOrder());
  Deleter deleter(db);
  for (const std::string& key : keys) RETURN_IF_ERROR(deleter.Add(key));
  if (file) RETURN_IF_ERROR(DeleteKeysOf(*file, deleter));
  RETURN_IF_ERROR(deleter.Commit());
  RETURN_IF_ERROR(db.Close());
  if (common.json) console.WriteLine(JsonObject().Add("deleted", deleter.deleted()).Text());
  return kExitDone;
}

}  // namespace beachdb::tools
