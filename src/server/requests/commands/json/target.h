// The JSON commands use this file to open a document at a path, to save an edit, and to form their
// replies. For a JSONPath a command replies with one result for each match, which is null if the
// match has the wrong kind. For a legacy path it replies with a single result or an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "json/edit.h"
#include "json/meter.h"
#include "json/path.h"
#include "json/select.h"
#include "json/value.h"
#include "service/call.h"
#include "types/collection.h"

namespace beachdb::service {

// Counts the work and the memory of the layer json against the limits of a command.
using JsonMeter = json::MeterOf<types::Records>;

// The document and the path that a command names. It cannot move, because views point into it.
class JsonTarget {
 public:
  explicit JsonTarget(Call& call) : call_(call), meter_(call.records()) {}
  JsonTarget(const JsonTarget&) = delete;
  JsonTarget& operator=(const JsonTarget&) = delete;

  // Opens the key and parses the path in these arguments. If the command ends before the path, the
  // path is the legacy root. Returns WRONGTYPE if the key holds no document.
  Status Open(std::size_t key_index, std::size_t path_index);

  bool exists() const { return document_->is_stored(); }
  const json::Path& path() const { return path_; }
  JsonMeter& meter() { return meter_; }

  // Returns the whole text, which is read only once. REQUIRES: exists().
  Result<std::string_view> Text();
  // Returns the matches of the path. REQUIRES: exists().
  Result<std::vector<json::Match>> Select();
  // Works like Select for an edit that depends on the old values of this kind. Returns an error if
  // one of them matches twice, because all changes are computed from the old text.
  Result<std::vector<json::Match>> SelectEachOnce(json::Kind kind);
  // Returns the changes that Save will apply. REQUIRES: Text or Select has succeeded.
  json::Edit& edit() { return edit_ ? *edit_ : edit_.emplace(text_, meter_); }

  // Each of these three functions writes the key, and ends the use of all views of the text. The
  // key keeps its TTL. Save removes the key instead if the last item of the root is removed and
  // `when_emptied` asks for that.
  enum class WhenEmptied : std::uint8_t { kKeep, kRemove };
  Status Save(WhenEmptied when_emptied = WhenEmptied::kKeep);
  Status Replace(std::string text);
  Status Remove() { return document_->Remove(); }
  // Publishes the command's name as a keyspace event.
  Status Notify() const;

  // Returns the error for a legacy path without a match. `suffix` continues its sentence.
  Error NoSuchPath(std::string_view suffix = {}) const;

 private:
  Call& call_;
  JsonMeter meter_;
  std::string_view path_text_;
  json::Path path_;
  std::optional<types::Collection> document_;
  std::string buffer_;
  std::string_view text_;  // empty until it is read
  std::optional<json::Edit> edit_;
};

// Works like types::ReadDocument. A command that must run again with a higher work limit learns
// that before it has read anything.
Result<std::string_view> ReadJsonText(Call& call, const types::Collection& document,
                                      std::string& buffer);

Error NoSuchDocument();
Error NoSuchJsonPath(std::string_view path, std::string_view suffix = {});
Error WrongJsonKind(json::Kind wanted, std::string_view value);

// Returns the compact text of argument i.
Result<std::string> ParseJsonArgument(Call& call, std::size_t i);
// Returns an error if a value of `depth` levels would nest too deeply within `enclosing` levels.
Status CheckJsonDepth(std::size_t enclosing, std::size_t depth);

// These functions work like those of json/value.h, and count their work and memory.
Result<std::int64_t> CountJsonItems(Call& call, std::string_view container);
Result<std::string> UnquoteJson(Call& call, std::string_view string);

// Writes a number value as an integer or a double, or the value null as a null.
void WriteJsonNumber(protocol::Reply& reply, std::string_view number);

// Writes the result for one match, and may add changes to JsonTarget::edit.
using MatchHandler = std::function<Status(const json::Match&)>;

// Runs a read on the matches of this kind, or on all matches. A legacy path has the result of its
// first match. Without one, the reply is an error or a null, which differs by command.
enum class WithoutMatch : std::uint8_t { kFail, kReplyNull };
Status ReadMatches(Call& call, JsonTarget& target, std::optional<json::Kind> kind,
                   WithoutMatch without_match, const MatchHandler& read);

// Runs an edit on the matches of this kind, and saves it unless it is empty. A legacy path has the
// result of its last such match.
Status EditMatches(Call& call, JsonTarget& target, json::Kind kind, const MatchHandler& edit);

}  // namespace beachdb::service
