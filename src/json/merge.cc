#include "json/merge.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "base/try.h"
#include "json/compare.h"
#include "json/value.h"

namespace beachdb::json {
namespace {

Status AppendWithoutNulls(std::string& out, std::string_view patch, Meter& meter);

// Appends a member of a patch to the members at the end of `out`, unless it is null.
Status AppendPatchMember(std::string& out, const Item& member, Meter& meter) {
  if (KindOf(member.value) == Kind::kNull) return OkStatus();
  if (!out.empty() && out.back() != '{') out += ',';
  out.append(member.name) += ':';
  return AppendWithoutNulls(out, member.value, meter);
}

Status AppendWithoutNulls(std::string& out, std::string_view patch, Meter& meter) {
  RETURN_IF_ERROR(meter.Spend(kValueWork + patch.size()));
  if (KindOf(patch) != Kind::kObject) {
    out += patch;
    return OkStatus();
  }
  out += '{';
  for (const Item& member : Items(patch)) RETURN_IF_ERROR(AppendPatchMember(out, member, meter));
  out += '}';
  return OkStatus();
}

}  // namespace

Result<std::string> MergeIntoNothing(std::string_view patch, Meter& meter) {
  std::string value;
  RETURN_IF_ERROR(MakeRoom(value, patch.size(), meter));
  RETURN_IF_ERROR(AppendWithoutNulls(value, patch, meter));
  return value;
}

Status Merge(Edit& edit, std::string_view target, std::string_view patch, Meter& meter) {
  if (KindOf(target) != Kind::kObject || KindOf(patch) != Kind::kObject) {
    ASSIGN_OR_RETURN(const std::string value, MergeIntoNothing(patch, meter));
    return edit.Replace(target, value);
  }
  // A member of the patch loses its value here once it has been applied.
  ASSIGN_OR_RETURN(std::vector<Item> wanted, SortedMembers(patch, meter));
  std::size_t left = wanted.size();
  for (const Item& member : Items(target)) {
    RETURN_IF_ERROR(meter.Spend(kValueWork * (1 + std::bit_width(wanted.size())) +
                                member.name.size() + member.value.size()));
    const auto found = std::partition_point(
        wanted.begin(), wanted.end(), [&](const Item& item) { return item.name < member.name; });
    if (found == wanted.end() || found->name != member.name) continue;
    RETURN_IF_ERROR(KindOf(found->value) == Kind::kNull
                        ? edit.Remove(member.value)
                        : Merge(edit, member.value, found->value, meter));
    found->value = {};
    if (--left == 0) return OkStatus();
  }
  std::erase_if(wanted, [](const Item& item) { return item.value.empty(); });
  std::sort(wanted.begin(), wanted.end(),
            [](const Item& a, const Item& b) { return a.name.data() < b.name.data(); });
  std::string added;
  for (const Item& member : wanted) {
    RETURN_IF_ERROR(MakeRoom(added, member.name.size() + member.value.size() + 2, meter));
    RETURN_IF_ERROR(AppendPatchMember(added, member, meter));
  }
  return added.empty() ? OkStatus() : edit.Append(target, added);
}

}  // namespace beachdb::json
