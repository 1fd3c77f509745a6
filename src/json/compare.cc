#include "json/compare.h"

#include <algorithm>
#include <bit>

#include "base/try.h"

namespace beachdb::json {
namespace {

std::partial_ordering OrderNumbers(std::string_view a, std::string_view b) {
  const std::optional<std::int64_t> x = ToInteger(a);
  const std::optional<std::int64_t> y = ToInteger(b);
  if (x && y) return *x <=> *y;
  return ToDouble(a) <=> ToDouble(b);
}

Result<bool> AreEqualArrays(std::string_view a, std::string_view b, Numbers numbers, Meter& meter) {
  Items others(b);
  for (const Item& item : Items(a)) {
    if (others == Items::end()) return false;
    ASSIGN_OR_RETURN(const bool equal, AreEqual(item.value, (*others).value, numbers, meter));
    if (!equal) return false;
    ++others;
  }
  return others == Items::end();
}

Result<bool> AreEqualObjects(std::string_view a, std::string_view b, Numbers numbers,
                             Meter& meter) {
  if (CountItems(a) != CountItems(b)) return false;
  ASSIGN_OR_RETURN(const std::vector<Item> left, SortedMembers(a, meter));
  ASSIGN_OR_RETURN(const std::vector<Item> right, SortedMembers(b, meter));
  for (std::size_t i = 0; i < left.size(); ++i) {
    if (left[i].name != right[i].name) return false;
    ASSIGN_OR_RETURN(const bool equal, AreEqual(left[i].value, right[i].value, numbers, meter));
    if (!equal) return false;
  }
  return true;
}

}  // namespace

Result<bool> AreEqual(std::string_view a, std::string_view b, Numbers numbers, Meter& meter) {
  const Kind kind = KindOf(a);
  if (kind != KindOf(b)) return false;
  RETURN_IF_ERROR(meter.Spend(2 * kValueWork + a.size() + b.size()));
  if (a == b) return true;
  if (kind == Kind::kArray) return AreEqualArrays(a, b, numbers, meter);
  if (kind == Kind::kObject) return AreEqualObjects(a, b, numbers, meter);
  if (kind != Kind::kNumber) return false;
  if (numbers == Numbers::kByValueAndType && TypeName(a) != TypeName(b)) return false;
  return std::is_eq(OrderNumbers(a, b));
}

Result<std::partial_ordering> Order(std::string_view a, std::string_view b, Meter& meter) {
  const Kind kind = KindOf(a);
  if (kind != KindOf(b) || (kind != Kind::kNumber && kind != Kind::kString))
    return std::partial_ordering::unordered;
  RETURN_IF_ERROR(meter.Spend(2 * kValueWork + a.size() + b.size()));
  if (kind == Kind::kNumber) return OrderNumbers(a, b);
  // Only the first character that differs matters. It starts at `same`, and may be an escape.
  constexpr std::size_t kEscapeSizeMax = 6;
  const auto size_at = [](std::string_view text, std::size_t at) -> std::size_t {
    return text[at] != '\\' ? 1 : text.substr(at).starts_with("\\u") ? kEscapeSizeMax : 2;
  };
  std::size_t same = 1;
  while (same + 1 < a.size() && same + 1 < b.size()) {
    const std::string_view x = a.substr(same, size_at(a, same));
    const std::string_view y = b.substr(same, size_at(b, same));
    if (x != y) {
      const auto decode = [](std::string_view c) { return Unquote('"' + std::string(c) + '"'); };
      return std::partial_ordering(decode(x).compare(decode(y)) <=> 0);
    }
    same += x.size();
  }
  return std::partial_ordering(a.size() <=> b.size());
}

Result<std::vector<Item>> SortedMembers(std::string_view object, Meter& meter) {
  RETURN_IF_ERROR(meter.Spend(object.size()));
  std::vector<Item> members;
  for (const Item& member : Items(object)) {
    RETURN_IF_ERROR(MakeRoom(members, 1, meter));
    members.push_back(member);
  }
  RETURN_IF_ERROR(meter.Spend(members.size() * std::bit_width(members.size()) * kValueWork));
  std::sort(members.begin(), members.end(),
            [](const Item& a, const Item& b) { return a.name < b.name; });
  return members;
}

}  // namespace beachdb::json
