// Implements the JSON commands that read whole values or objects.
#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/try.h"
#include "commands/json/handlers.h"
#include "commands/json/target.h"
#include "commands/option_parser.h"
#include "commands/subcommands.h"
#include "json/format.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Appends the matches of a path to `out`, as an array or as the first match alone. Returns false if
// that match is missing.
Result<bool> AppendJsonMatches(std::string& out, const json::Path& path, bool as_array,
                               std::string_view text, json::Meter& meter) {
  ASSIGN_OR_RETURN(std::vector<json::Match> matches, json::Select(path, text, meter));
  if (!as_array && matches.empty()) return false;
  if (!as_array) matches.resize(1);
  std::size_t size = 2;
  for (const json::Match& match : matches) size += match.value.size() + 1;
  RETURN_IF_ERROR(meter.Spend(size));
  RETURN_IF_ERROR(json::MakeRoom(out, size, meter));
  if (as_array) out += '[';
  for (const json::Match& match : matches) {
    if (&match != matches.data()) out += ',';
    out += match.value;
  }
  if (as_array) out += ']';
  return true;
}

// Returns the result of JSON.GET. Several paths give an object with a member for each, and count as
// legacy paths only if all of them are.
Result<std::string> SelectJsonPaths(const std::vector<std::string_view>& paths,
                                    std::string_view text, json::Meter& meter) {
  const bool as_arrays = !std::ranges::all_of(paths, json::IsLegacyPath);
  std::string out;
  std::unordered_set<std::string_view> seen;
  for (const std::string_view path_text : paths) {
    ASSIGN_OR_RETURN(const json::Path path, json::Path::Parse(path_text, meter));
    if (paths.size() > 1) {
      RETURN_IF_ERROR(meter.Spend(kEntryWork));
      if (!seen.insert(path_text).second) continue;
      const std::string name = json::Quote(path_text);
      RETURN_IF_ERROR(json::MakeRoom(out, name.size() + 2, meter));
      out += out.empty() ? '{' : ',';
      out.append(name) += ':';
    }
    ASSIGN_OR_RETURN(const bool found, AppendJsonMatches(out, path, as_arrays, text, meter));
    if (!found) return NoSuchJsonPath(path_text);
  }
  if (paths.size() > 1) out += '}';
  return out;
}

Status WriteJsonString(Call& call, std::string_view string) {
  ASSIGN_OR_RETURN(const std::string bytes, UnquoteJson(call, string));
  return Call::Replied(call.reply.Bytes(bytes));
}

// The depth of a document limits the recursion.
Status WriteJsonAsResp(Call& call, std::string_view value, std::size_t depth) {
  RETURN_IF_ERROR(call.Spend(kEntryWork + value.size()));
  const json::Kind kind = json::KindOf(value);
  if (kind == json::Kind::kString) return WriteJsonString(call, value);
  if (kind == json::Kind::kBoolean)
    return Call::Replied(call.reply.Word(value.starts_with('t') ? "true" : "false"));
  if (!json::IsContainer(value)) {
    WriteJsonNumber(call.reply, value);
    return OkStatus();
  }
  RETURN_IF_ERROR(CheckJsonDepth(depth, 1));
  const bool is_object = kind == json::Kind::kObject;
  ASSIGN_OR_RETURN(const std::int64_t count, CountJsonItems(call, value));
  call.reply.Array(1 + static_cast<std::size_t>(count) * (is_object ? 2 : 1));
  call.reply.Word(is_object ? "{" : "[");
  for (const json::Item& item : json::Items(value)) {
    if (call.reply.overflowed()) break;
    if (is_object) RETURN_IF_ERROR(WriteJsonString(call, item.name));
    RETURN_IF_ERROR(WriteJsonAsResp(call, item.value, depth + 1));
  }
  return OkStatus();
}

}  // namespace

Status JsonGet(Call& call) {
  json::Style style;
  std::vector<std::string_view> paths;
  for (OptionParser parser(call.args, 2); !parser.done();) {
    if (parser.TakeValue("indent")) {
      style.indent = parser.value();
    } else if (parser.TakeValue("newline")) {
      style.newline = parser.value();
    } else if (parser.TakeValue("space")) {
      style.space = parser.value();
    } else if (parser.TakeValue("format")) {
      return LimitExceeded("FORMAT is not supported: omit it to get JSON text");
    } else if (!parser.TakeFlag("noescape")) {
      constexpr std::size_t kBytesPerPath = 96;  // in this list, and in the set of paths
      RETURN_IF_ERROR(call.records().Hold(kBytesPerPath));
      paths.push_back(parser.Peek());
      parser.Skip();
    }
  }
  ASSIGN_OR_RETURN(const types::Collection document, call.Open(1, types::Type::kJson));
  if (!document.is_stored()) return call.ReplyValue({});
  std::string buffer;
  ASSIGN_OR_RETURN(std::string_view text, ReadJsonText(call, document, buffer));
  JsonMeter meter(call.records());
  std::string result;
  if (paths.size() > 1 || (paths.size() == 1 && paths.front() != ".")) {
    ASSIGN_OR_RETURN(result, SelectJsonPaths(paths, text, meter));
    text = result;
  }
  if (style.is_compact()) return Call::Replied(call.reply.Bytes(text));
  ASSIGN_OR_RETURN(const std::string formatted, json::Format(text, style, meter));
  return Call::Replied(call.reply.Bytes(formatted));
}

// Unlike MGET, this does not run in slices. They lift the work limit, and the cost of a path in one
// document has no other bound.
Status JsonMGet(Call& call) {
  JsonMeter meter(call.records());
  ASSIGN_OR_RETURN(const json::Path path, json::Path::Parse(call.args.back(), meter));
  std::string buffer;
  std::string out;
  call.reply.Array(call.args.size() - 2);
  for (std::size_t i = 1; i + 1 < call.args.size() && !call.reply_unwanted(); ++i) {
    ASSIGN_OR_RETURN(const Found value, call.Inspect(i));
    bool found = false;
    if (value && value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kJson) {
      ASSIGN_OR_RETURN(const types::Collection document,
                       call.Open(call.args[i], value, types::Type::kJson));
      ASSIGN_OR_RETURN(const std::string_view text, ReadJsonText(call, document, buffer));
      out.clear();
      ASSIGN_OR_RETURN(found, AppendJsonMatches(out, path, !path.is_legacy, text, meter));
    }
    found ? call.reply.Bytes(out) : call.reply.Null();
  }
  return OkStatus();
}

Status JsonType(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.type");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  if (call.reply.dialect() == protocol::Dialect::kResp3) call.reply.Array(1);
  if (!target.exists()) return call.ReplyValue({});
  return ReadMatches(call, target, {}, WithoutMatch::kReplyNull, [&](const json::Match& match) {
    return Call::Replied(call.reply.Bytes(json::TypeName(match.value)));
  });
}

Status JsonObjKeys(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.objkeys");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  const auto write_names = [&](const json::Match& object) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t count, CountJsonItems(call, object.value));
    call.reply.Array(static_cast<std::size_t>(count));
    for (const json::Item& member : json::Items(object.value))
      RETURN_IF_ERROR(WriteJsonString(call, member.name));
    return OkStatus();
  };
  return ReadMatches(call, target, json::Kind::kObject, WithoutMatch::kReplyNull, write_names);
}

Status JsonObjLen(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.objlen");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  const auto write_count = [&](const json::Match& object) -> Status {
    ASSIGN_OR_RETURN(const std::int64_t count, CountJsonItems(call, object.value));
    return call.ReplyInteger(count);
  };
  return ReadMatches(call, target, json::Kind::kObject, WithoutMatch::kReplyNull, write_count);
}

Status JsonResp(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.resp");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  if (!target.exists()) return call.ReplyValue({});
  return ReadMatches(call, target, {}, WithoutMatch::kFail, [&](const json::Match& match) {
    return WriteJsonAsResp(call, match.value, match.depth);
  });
}

Status JsonDebug(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  if (call.args.size() > 4) return WrongArity("json.debug|memory");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(2, 3));
  if (!target.exists())
    return Call::Replied(target.path().is_legacy ? call.reply.Integer(0) : call.reply.Array(0));
  return ReadMatches(call, target, {}, WithoutMatch::kFail, [&](const json::Match& match) {
    return call.ReplyInteger(static_cast<std::int64_t>(match.value.size()));
  });
}

}  // namespace beachdb::service
