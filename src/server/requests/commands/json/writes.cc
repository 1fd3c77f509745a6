// Implements the JSON commands that store, merge and remove values of any kind.
#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/json/handlers.h"
#include "commands/json/target.h"
#include "commands/option_parser.h"
#include "json/merge.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Says what a store does if its path has matches.
enum class OnMatch : std::uint8_t { kReplace, kMerge, kSkip };

struct JsonStore {
  OnMatch on_match = OnMatch::kReplace;
  bool may_add = true;
};

// Adds the member that the last step of the path names. Returns false if the rest of the path does
// not lead to an object. REQUIRES: the path has no match.
Result<bool> AddJsonMember(JsonTarget& target, std::string_view value) {
  const std::span<const json::Step> steps = target.path().steps;
  const json::Selector& last = steps.back().selectors.front();
  if (last.by != json::Selector::By::kName) return InvalidArgument("array index out of range");
  ASSIGN_OR_RETURN(const std::string_view text, target.Text());
  ASSIGN_OR_RETURN(const std::vector<json::Match> parents,
                   json::Select(steps.first(steps.size() - 1), text, target.meter()));
  if (parents.empty() || json::KindOf(parents.front().value) != json::Kind::kObject) return false;
  RETURN_IF_ERROR(CheckJsonDepth(parents.front().depth + 1, json::DepthOf(value)));
  std::string member;
  RETURN_IF_ERROR(json::MakeRoom(member, last.name.size() + 1 + value.size(), target.meter()));
  member.append(last.name).append(":").append(value);
  RETURN_IF_ERROR(target.edit().Append(parents.front().value, member));
  return true;
}

// All merges are computed from the old text, so two of them must not meet in one object.
Status RefuseNestedMerges(std::span<const json::Match> matches, json::Meter& meter) {
  std::vector<std::string_view> objects;
  RETURN_IF_ERROR(json::MakeRoom(objects, matches.size(), meter));
  for (const json::Match& match : matches) {
    if (json::KindOf(match.value) == json::Kind::kObject) objects.push_back(match.value);
  }
  std::ranges::sort(objects, {}, &std::string_view::data);
  const auto encloses = [](std::string_view outer, std::string_view inner) {
    return outer.begin() < inner.begin() && inner.begin() < outer.end();
  };
  if (std::ranges::adjacent_find(objects, encloses) == objects.end()) return OkStatus();
  return InvalidArgument(
      "the path matches an object and another one within it: merge them with separate commands");
}

// Collects the changes that store a value in an existing document. Returns false if the path and
// the conditions give it no place.
Result<bool> EditForJsonStore(JsonTarget& target, std::string_view value, JsonStore store) {
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches, target.Select());
  const bool wants_to_add = store.on_match == OnMatch::kSkip || (matches.empty() && store.may_add);
  if (wants_to_add && !target.path().is_static())
    return InvalidArgument("wrong static path: only names and indexes can lead to a new member");
  if (matches.empty()) return store.may_add ? AddJsonMember(target, value) : false;
  if (store.on_match == OnMatch::kSkip) return false;
  if (store.on_match == OnMatch::kMerge && json::KindOf(value) == json::Kind::kObject)
    RETURN_IF_ERROR(RefuseNestedMerges(matches, target.meter()));
  const std::size_t depth = json::DepthOf(value);
  for (const json::Match& match : matches) {
    RETURN_IF_ERROR(CheckJsonDepth(match.depth, depth));
    RETURN_IF_ERROR(store.on_match == OnMatch::kMerge
                        ? json::Merge(target.edit(), match.value, value, target.meter())
                        : target.edit().Replace(match.value, value));
  }
  return true;
}

// Stores a value, given the key, the path and the value in the arguments from `first` on. Returns
// whether it was stored.
Result<bool> StoreJson(Call& call, std::size_t first, JsonStore store) {
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(first, first + 1));
  ASSIGN_OR_RETURN(std::string value, ParseJsonArgument(call, first + 2));
  const bool is_root = target.path().is_root();
  if (!target.exists()) {
    if (!store.may_add) return false;
    if (!is_root) return InvalidArgument("new objects must be created at the root");
    RETURN_IF_ERROR(target.Replace(std::move(value)));
  } else if (is_root && store.on_match != OnMatch::kMerge) {
    if (store.on_match == OnMatch::kSkip) return false;
    RETURN_IF_ERROR(target.Replace(std::move(value)));
  } else {
    ASSIGN_OR_RETURN(const bool has_place, EditForJsonStore(target, value, store));
    if (!has_place) return false;
    RETURN_IF_ERROR(target.Save());
  }
  RETURN_IF_ERROR(target.Notify());
  return true;
}

Status ReplyJsonStored(Call& call, bool stored) {
  return stored ? call.ReplyOk() : call.ReplyValue({});
}

// Returns the value that JSON.CLEAR leaves, which is the value itself if it has nothing to clear.
std::string_view ClearedJson(std::string_view value) {
  const json::Kind kind = json::KindOf(value);
  if (kind == json::Kind::kArray) return "[]";
  if (kind == json::Kind::kObject) return "{}";
  return kind == json::Kind::kNumber && json::ToDouble(value) != 0 ? "0" : value;
}

// Saves a removal, and replies with the number of values that it has affected.
Status FinishJsonRemoval(Call& call, JsonTarget& target, JsonTarget::WhenEmptied when_emptied) {
  if (target.edit().is_empty()) return call.ReplyInteger(0);
  RETURN_IF_ERROR(target.Save(when_emptied));
  RETURN_IF_ERROR(target.Notify());
  return call.ReplyInteger(static_cast<std::int64_t>(target.edit().applied()));
}

}  // namespace

Status JsonSet(Call& call) {
  JsonStore store;
  OptionParser::Group condition;
  for (OptionParser parser(call.args, 4); !parser.done();) {
    if (parser.TakeFlag("nx", &condition)) {
      store.on_match = OnMatch::kSkip;
    } else if (parser.TakeFlag("xx", &condition)) {
      store.may_add = false;
    } else if (parser.TakeFlag("fpha")) {
      return LimitExceeded("FPHA is not supported: omit it, and numbers keep all their digits");
    } else if (parser.TakeFlag("format")) {
      return LimitExceeded("FORMAT is not supported: omit it, and send JSON text");
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(const bool stored, StoreJson(call, 1, store));
  return ReplyJsonStored(call, stored);
}

Status JsonMSet(Call& call) {
  if (call.args.size() % 3 != 1) return WrongArity("json.mset");
  bool all_stored = true;
  for (std::size_t i = 1; i < call.args.size(); i += 3) {
    ASSIGN_OR_RETURN(const bool stored, StoreJson(call, i, {}));
    all_stored = all_stored && stored;
  }
  return ReplyJsonStored(call, all_stored);
}

Status JsonMerge(Call& call) {
  ASSIGN_OR_RETURN(const bool stored, StoreJson(call, 1, {.on_match = OnMatch::kMerge}));
  return ReplyJsonStored(call, stored);
}

Status JsonDel(Call& call) {
  if (call.args.size() > 3) return WrongArity(call.command.spec->name);
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  if (!target.exists()) return call.ReplyInteger(0);
  if (!target.path().is_root()) {
    ASSIGN_OR_RETURN(const std::vector<json::Match> matches, target.Select());
    for (const json::Match& match : matches) RETURN_IF_ERROR(target.edit().Remove(match.value));
    return FinishJsonRemoval(call, target, JsonTarget::WhenEmptied::kRemove);
  }
  RETURN_IF_ERROR(target.Remove());
  RETURN_IF_ERROR(target.Notify());
  return call.ReplyInteger(1);
}

Status JsonClear(Call& call) {
  if (call.args.size() > 3) return WrongArity("json.clear");
  JsonTarget target(call);
  RETURN_IF_ERROR(target.Open(1, 2));
  if (!target.exists()) return NoSuchDocument();
  ASSIGN_OR_RETURN(const std::vector<json::Match> matches, target.Select());
  for (const json::Match& match : matches) {
    const std::string_view cleared = ClearedJson(match.value);
    if (cleared != match.value) RETURN_IF_ERROR(target.edit().Replace(match.value, cleared));
  }
  return FinishJsonRemoval(call, target, JsonTarget::WhenEmptied::kKeep);
}

}  // namespace beachdb::service
