// Implements SORT and SORT_RO. They hold all elements in memory, within the command's budgets.
// Strings are compared by their bytes, so the result does not depend on a node's locale.
#include <algorithm>
#include <bit>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/destination.h"
#include "commands/hashes/hash_steps.h"
#include "commands/lists/sort_options.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/key_uses.h"
#include "service/notify/client_tracking.h"
#include "types/hash/hash.h"
#include "types/list/list.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service {
namespace {

using OptionalText = std::optional<std::string>;

struct SortItem {
  std::string element;
  std::size_t position = 0;  // in the collection
  double score = 0;          // used without ALPHA
  OptionalText weight = {};  // used with ALPHA and BY
};

// Checks a key that the command table does not describe, and adds the prefix of its database.
Result<std::string> AdmitKey(const Call& call, std::string_view key, Right right) {
  RETURN_IF_ERROR(call.AsLimit(CheckKey(call.command.database, key)));
  RETURN_IF_ERROR(call.user().Check(right, key));
  return StoredKey(call.command.database, key);
}

// Returns the value that a BY or GET pattern names for an element. The element replaces the first
// '*', and a later "->" introduces a field of a hash. The result is nullopt if the value does not
// exist, or if the key has another type.
Result<OptionalText> LookUpPattern(Call& call, std::string_view pattern, std::string_view element) {
  RETURN_IF_ERROR(call.Spend(kEntryWork + pattern.size() + element.size()));
  if (pattern == "#") return OptionalText(element);
  const std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return OptionalText();
  std::string_view suffix = pattern.substr(star + 1);
  const std::size_t arrow = suffix.find("->");
  const std::string_view field = arrow == std::string_view::npos ? "" : suffix.substr(arrow + 2);
  if (!field.empty()) suffix = suffix.substr(0, arrow);

  const std::string name = std::string(pattern.substr(0, star)).append(element).append(suffix);
  // A long element can give a name that no key has.
  if (PrefixOf(call.command.database, name).size() + name.size() > kMaxKeySize)
    return OptionalText();
  ASSIGN_OR_RETURN(const std::string key, AdmitKey(call, name, Right::kRead));
  if (IsCacheable(*call.command.spec)) RETURN_IF_ERROR(TrackUnnamedKey(call, key));
  ASSIGN_OR_RETURN(const Found stored, call.Find(key));
  if (stored) NoteKeyRead(call, key);
  if (stored && stored->expires_at_ms != 0) NoteExpiryOfRead(call, key, stored->expires_at_ms);
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found found, field.empty() ? reader.Resolve(key, stored) : stored);
  call.CountRead(found);
  if (!found) return OptionalText();
  if (!found->is_metadata) return field.empty() ? OptionalText(found->bytes) : OptionalText();
  if (field.empty() || types::TypeOfMetadata(found->bytes) != types::Type::kHash)
    return OptionalText();
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(key, found, types::Type::kHash));
  ASSIGN_OR_RETURN(const types::Hash hash,
                   types::Hash::Open(std::move(collection), FieldClockOf(call)));
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, hash.Get(field, value));
  return exists ? OptionalText(std::move(value)) : OptionalText();
}

// Returns the list, set or sorted set to sort. A missing key is an empty list.
Result<types::Collection> OpenSortSource(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  const auto type =
      value && value->is_metadata ? types::TypeOfMetadata(value->bytes) : std::nullopt;
  const bool is_set = type == types::Type::kSet || type == types::Type::kSortedSet;
  return call.Open(call.args[1], value, is_set ? *type : types::Type::kList);
}

// Returns the part of `size` sorted elements that LIMIT selects.
types::ListRange LimitOf(const SortOptions& options, std::uint64_t size) {
  const std::uint64_t first =
      std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(options.offset, 0)), size);
  // The cast turns a negative count into one that exceeds any size.
  return {first, std::min(static_cast<std::uint64_t>(options.count), size - first)};
}

// Reads the elements at the positions `range`, counted from the end `from`. A set has no ends.
Result<std::vector<SortItem>> ReadItems(types::Collection& source, types::ListRange range,
                                        types::ListEnd from) {
  std::vector<SortItem> items;
  if (range.count == 0) return items;
  types::Records& records = source.records();
  const types::ListVisitor keep = [&](std::string_view element) -> Result<bool> {
    // A growing vector needs up to twice the size of its items.
    RETURN_IF_ERROR(records.Hold(2 * sizeof(SortItem) + element.size()));
    items.push_back({std::string(element), items.size()});
    return items.size() < range.count;
  };
  if (source.metadata.type == types::Type::kSet) {
    std::uint64_t position = 0;
    RETURN_IF_ERROR(types::Set(source).Visit([&](std::string_view member) -> Result<bool> {
      return position++ < range.first ? Result<bool>(true) : keep(member);
    }));
    return items;
  }
  if (from == types::ListEnd::kRight) range.first = source.metadata.count - range.end();
  if (source.metadata.type == types::Type::kList) {
    RETURN_IF_ERROR(types::List(source).Visit(range, from, keep));
  } else {
    RETURN_IF_ERROR(types::SortedSet(source).VisitRanks(
        {range.first, range.end()},
        from == types::ListEnd::kLeft ? ScanOrder::kForward : ScanOrder::kReverse,
        [&](std::string_view member, double /*score*/) { return keep(member); }));
  }
  return items;
}

// As in Redis, the text may have leading spaces, and it ends at its first zero byte.
Result<double> ParseSortScore(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(text.c_str(), &end);
  if (end != text.c_str() && *end == '\0' && errno != ERANGE && !std::isnan(score)) return score;
  return InvalidArgument("One or more scores can't be converted into double");
}

// Sets the item's score or weight. A missing weight counts as 0, or as less than any string.
Status Weigh(Call& call, const SortOptions& options, SortItem& item) {
  OptionalText weight;
  if (options.by) {
    ASSIGN_OR_RETURN(weight, LookUpPattern(call, *options.by, item.element));
    if (!weight) return OkStatus();
  }
  if (!options.alpha) {
    ASSIGN_OR_RETURN(item.score, ParseSortScore(weight ? *weight : item.element));
  } else if (weight) {
    RETURN_IF_ERROR(call.records().Hold(weight->size()));
    item.weight = std::move(weight);
  }
  return OkStatus();
}

// Equal scores are ordered by their elements. Equal weights keep the order of the collection.
bool SortsBefore(const SortOptions& options, const SortItem& a, const SortItem& b) {
  int order = 0;
  if (a.score != b.score) {
    order = a.score < b.score ? -1 : 1;
  } else if (!options.alpha || !options.by) {
    order = a.element.compare(b.element);
  } else if (a.weight != b.weight) {
    order = a.weight < b.weight ? -1 : 1;
  }
  return order == 0 ? a.position < b.position : (order < 0) != options.descending;
}

// Returns the elements that LIMIT selects, in their final order.
Result<std::vector<SortItem>> SelectItems(Call& call, const SortOptions& options,
                                          types::Collection& source) {
  const types::ListRange limit = LimitOf(options, source.metadata.count);
  if (options.keeps_order) {
    return ReadItems(source, limit,
                     options.descending ? types::ListEnd::kRight : types::ListEnd::kLeft);
  }
  ASSIGN_OR_RETURN(std::vector<SortItem> items,
                   ReadItems(source, {0, source.metadata.count}, types::ListEnd::kLeft));
  if (items.size() < limit.end()) return source.Damaged("it has fewer elements than its count");
  constexpr std::uint64_t kComparisonWork = 16;
  constexpr std::uint64_t kComparedBytesPerUnit = 16;
  const std::uint64_t comparisons_per_item = std::bit_width(items.size());
  for (SortItem& item : items) {
    RETURN_IF_ERROR(Weigh(call, options, item));
    const std::size_t bytes = (item.weight ? *item.weight : item.element).size();
    RETURN_IF_ERROR(
        call.Spend(comparisons_per_item * (kComparisonWork + bytes / kComparedBytesPerUnit)));
  }
  const auto before = [&](const SortItem& a, const SortItem& b) {
    return SortsBefore(options, a, b);
  };
  const auto end = items.begin() + static_cast<std::ptrdiff_t>(limit.end());
  std::nth_element(items.begin(), end, items.end(), before);
  items.erase(end, items.end());
  std::sort(items.begin(), items.end(), before);
  items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(limit.first));
  return items;
}

// Passes the value of each GET pattern for each item to `emit`, while the reply is within its
// limit.
Status EmitValues(Call& call, const SortOptions& options, const std::vector<SortItem>& items,
                  const std::function<Status(OptionalText)>& emit) {
  for (const SortItem& item : items) {
    for (const std::string_view pattern : options.gets) {
      if (call.reply.overflowed()) return OkStatus();
      ASSIGN_OR_RETURN(OptionalText value, LookUpPattern(call, pattern, item.element));
      RETURN_IF_ERROR(emit(std::move(value)));
    }
  }
  return OkStatus();
}

// Replaces `key` with a list of the values. It reads all of them first, because a pattern may name
// the same key.
Status StoreSorted(Call& call, const SortOptions& options, const std::vector<SortItem>& items,
                   std::string_view key) {
  std::vector<std::string> values;
  RETURN_IF_ERROR(EmitValues(call, options, items, [&](OptionalText value) {
    values.push_back(std::move(value).value_or(""));
    return call.records().Hold(3 * sizeof(std::string) + values.back().size());
  }));
  call.reply.Integer(std::ssize(values));
  ASSIGN_OR_RETURN(const Found old, call.InspectKey(key));
  RETURN_IF_ERROR(ClearDestination(call, key, old, types::Type::kList, values.size()));
  if (values.empty()) return OkStatus();
  types::List list({call.records(), key, types::Type::kList});
  RETURN_IF_ERROR(list.Push(types::ListEnd::kRight,
                            std::vector<std::string_view>(values.begin(), values.end())));
  RETURN_IF_ERROR(list.Save());
  return call.Notify(kListEvent, "sortstore", key);
}

Status Sort(Call& call) {
  ASSIGN_OR_RETURN(SortOptions options, ParseSortOptions(call.command.spec->name, call.args));
  if (options.gets.empty()) options.gets.emplace_back("#");
  std::string destination;
  if (options.store) {
    ASSIGN_OR_RETURN(destination, AdmitKey(call, *options.store, Right::kWrite));
  }
  ASSIGN_OR_RETURN(types::Collection source, OpenSortSource(call));
  // A set has no order to keep. As in Redis, a stored result and a script get alphabetical order.
  const bool is_enclosed = call.in_turn() && !call.may_block();
  if (options.keeps_order && source.metadata.type == types::Type::kSet &&
      (options.store || is_enclosed)) {
    options.keeps_order = false;
    options.alpha = true;
    options.by.reset();
  }
  ASSIGN_OR_RETURN(const std::vector<SortItem> items, SelectItems(call, options, source));
  if (options.store) return StoreSorted(call, options, items, destination);
  call.reply.Array(items.size() * options.gets.size());
  return EmitValues(call, options, items, [&](const OptionalText& value) {
    return Call::Replied(value ? call.reply.Bytes(*value) : call.reply.Null());
  });
}

}  // namespace

std::span<const CommandRow> SortCommands() {
  using enum Route;
  constexpr const char* kSortCost =
      "O(n log n) for n elements, and one lookup per element and pattern";
  static constexpr CommandRow kCommands[] = {
      {{.name = "sort",
        .arity = -2,
        .route = kWrite,
        .keys = kOneKey,
        .run = Sort,
        .flags = kKeepsSource},
       {.syntax = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA] "
                  "[STORE destination]",
        .summary = "Sorts a list, set or sorted set, and returns or stores the result.",
        .cost = kSortCost,
        .flags = kDocWrites | kDocDangerous,
        .key_flags = kReadsValue}},
      {{.name = "sort_ro",
        .arity = -2,
        .route = kRead,
        .keys = kOneKey,
        .run = Sort,
        .flags = kReadsBodies},
       {.syntax = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC|DESC] [ALPHA]",
        .summary = "Works like SORT without STORE.",
        .cost = kSortCost,
        .flags = kDocReads | kDocDangerous,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
