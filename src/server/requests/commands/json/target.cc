#include "commands/json/target.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "json/parser.h"
#include "protocol/double_text.h"
#include "service/errors.h"
#include "types/json/document.h"

namespace beachdb::service {
namespace {

// Works like Call::CheckValueSize, whose error speaks of a string.
Status CheckDocumentSize(const Call& call, std::size_t bytes) {
  if (call.CheckValueSize(bytes).ok()) return OkStatus();
  return InvalidArgument(fmt::format(
      "a JSON document may have at most {} (max-value-size): split it, or raise that option",
      FormatBytes(call.service.settings.max_value_size)));
}

std::string_view NameOfJsonKind(json::Kind kind) {
  constexpr std::string_view kNames[] = {"null", "bool", "number", "string", "array", "object"};
  return kNames[static_cast<std::size_t>(kind)];
}

// Writes the array of results for a JSONPath. Returns whether any match has the kind.
Result<bool> ReplyForEachMatch(Call& call, const std::vector<json::Match>& matches,
                               std::optional<json::Kind> kind, const MatchHandler& handle) {
  bool has_kind = false;
  call.reply.Array(matches.size());
  for (const json::Match& match : matches) {
    if (kind && json::KindOf(match.value) != *kind) {
      call.reply.Null();
    } else {
      RETURN_IF_ERROR(handle(match));
      has_kind = true;
    }
  }
  return has_kind;
}

// Writes the last result for a legacy path. Returns whether any match has the kind.
Result<bool> ReplyForLastMatch(Call& call, const std::vector<json::Match>& matches, json::Kind kind,
                               const MatchHandler& handle) {
  const std::size_t mark = call.reply.mark();
  bool has_kind = false;
  for (const json::Match& match : matches) {
    if (json::KindOf(match.value) != kind) continue;
    call.reply.Rewind(mark);
    RETURN_IF_ERROR(handle(match));
    has_kind = true;
  }
  return has_kind;
}

}  // namespace

Status JsonTarget::Open(std::size_t key_index, std::size_t path_index) {
  path_text_ = path_index < call_.args.size() ? call_.args[path_index] : ".";
  ASSIGN_OR_RETURN(path_, json::Path::Parse(path_text_, meter_));
  ASSIGN_OR_RETURN(document_, call_.Open(key_index, types::Type::kJson));
  return OkStatus();
}

Result<std::string_view> JsonTarget::Text() {
  if (text_.empty()) {
    ASSIGN_OR_RETURN(text_, ReadJsonText(call_, *document_, buffer_));
  }
  return text_;
}

Result<std::vector<json::Match>> JsonTarget::Select() {
  ASSIGN_OR_RETURN(const std::string_view text, Text());
  return json::Select(path_, text, meter_);
}

Result<std::vector<json::Match>> JsonTarget::SelectEachOnce(json::Kind kind) {
  ASSIGN_OR_RETURN(std::vector<json::Match> matches, Select());
  if (matches.size() < 2) return matches;
  std::vector<const char*> starts;
  RETURN_IF_ERROR(json::MakeRoom(starts, matches.size(), meter_));
  for (const json::Match& match : matches) {
    if (json::KindOf(match.value) == kind) starts.push_back(match.value.data());
  }
  std::ranges::sort(starts);
  if (std::ranges::adjacent_find(starts) == starts.end()) return matches;
  return InvalidArgument("the path matches a value twice: use a path that matches each value once");
}

Status JsonTarget::Save(WhenEmptied when_emptied) {
  ASSIGN_OR_RETURN(const std::vector<json::Splice> splices, edit().Finish());
  const std::size_t size = json::SizeAfter(text_.size(), splices);
  const bool is_emptied = size < text_.size() && size == std::string_view("{}").size();
  if (is_emptied && when_emptied == WhenEmptied::kRemove) return Remove();
  // A document may shrink even if the limit has been lowered below its size.
  if (size > text_.size()) RETURN_IF_ERROR(CheckDocumentSize(call_, size));
  return types::EditDocument(*document_, text_, splices);
}

Status JsonTarget::Replace(std::string text) {
  RETURN_IF_ERROR(CheckDocumentSize(call_, text.size()));
  return types::WriteDocument(*document_, std::move(text));
}

Status JsonTarget::Notify() const {
  const std::string_view name = call_.command.spec->name;
  return call_.Notify(kModuleEvent, name == "json.forget" ? "json.del" : name, document_->name());
}

Error JsonTarget::NoSuchPath(std::string_view suffix) const {
  return NoSuchJsonPath(path_text_, suffix);
}

Result<std::string_view> ReadJsonText(Call& call, const types::Collection& document,
                                      std::string& buffer) {
  if (document.has_body()) RETURN_IF_ERROR(call.Expect(document.metadata.count));
  return types::ReadDocument(document, buffer);
}

Error NoSuchDocument() {
  return InvalidArgument("could not perform this operation on a key that doesn't exist");
}

Error NoSuchJsonPath(std::string_view path, std::string_view suffix) {
  return InvalidArgument(
      fmt::format("Path '{}' does not exist{}", json::AsJsonPath(EscapeBytes(path)), suffix));
}

Error WrongJsonKind(json::Kind wanted, std::string_view value) {
  return InvalidArgument(
      fmt::format("WRONGTYPE wrong type of path value - expected {} but found {}",
                  NameOfJsonKind(wanted), json::TypeName(value)));
}

Result<std::string> ParseJsonArgument(Call& call, std::size_t i) {
  JsonMeter meter(call.records());
  return json::Parse(call.args[i], meter);
}

Status CheckJsonDepth(std::size_t enclosing, std::size_t depth) {
  if (enclosing + depth <= json::kDepthMax) return OkStatus();
  return InvalidArgument(
      fmt::format("recursion limit exceeded: a document may nest {} levels deep", json::kDepthMax));
}

Result<std::int64_t> CountJsonItems(Call& call, std::string_view container) {
  RETURN_IF_ERROR(call.Spend(container.size()));
  const std::size_t count = json::CountItems(container);
  RETURN_IF_ERROR(call.Spend(count * json::kValueWork));
  return static_cast<std::int64_t>(count);
}

Result<std::string> UnquoteJson(Call& call, std::string_view string) {
  RETURN_IF_ERROR(call.Spend(json::kValueWork + string.size()));
  RETURN_IF_ERROR(call.records().Hold(string.size()));
  return json::Unquote(string);
}

void WriteJsonNumber(protocol::Reply& reply, std::string_view number) {
  if (json::KindOf(number) == json::Kind::kNull) {
    reply.Null();
  } else if (const std::optional<std::int64_t> integer = json::ToInteger(number)) {
    reply.Integer(*integer);
  } else {
    reply.Double(protocol::DoubleText(json::ToDouble(number)).view());
  }
}

Status ReadMatches(Call& call, JsonTarget& target, std::optional<json::Kind> kind,
                   WithoutMatch without_match, const MatchHandler& read) {
  const bool is_legacy = target.path().is_legacy;
  if (!target.exists()) return is_legacy ? call.ReplyValue({}) : NoSuchDocument();
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches, target.Select());
  if (!is_legacy) {
    const Result<bool> replied = ReplyForEachMatch(call, matches, kind, read);
    return replied.ok() ? OkStatus() : replied.error();
  }
  if (matches.empty())
    return without_match == WithoutMatch::kFail ? target.NoSuchPath() : call.ReplyValue({});
  if (kind && json::KindOf(matches.front().value) != *kind)
    return WrongJsonKind(*kind, matches.front().value);
  return read(matches.front());
}

Status EditMatches(Call& call, JsonTarget& target, json::Kind kind, const MatchHandler& edit) {
  if (!target.exists()) return NoSuchDocument();
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches, target.SelectEachOnce(kind));
  const bool is_legacy = target.path().is_legacy;
  ASSIGN_OR_RETURN(const bool has_kind, is_legacy ? ReplyForLastMatch(call, matches, kind, edit)
                                                  : ReplyForEachMatch(call, matches, kind, edit));
  if (!target.edit().is_empty()) {
    RETURN_IF_ERROR(target.Save());
    return target.Notify();
  }
  if (has_kind || !is_legacy) return OkStatus();
  return target.NoSuchPath(
      fmt::format(" or not {} {}", kind == json::Kind::kArray ? "an" : "a", NameOfJsonKind(kind)));
}

}  // namespace beachdb::service
