#include "rdb/foreign_data.h"

#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::rdb {
namespace {

std::string NameOfModuleType(std::uint64_t id) {
  std::string name;
  for (int shift = 58; shift >= kModuleVersionBits; shift -= 6)
    name += kModuleNameAlphabet[id >> shift & 63];
  return name;
}

std::string DescribeModuleValue(std::uint64_t id) {
  const std::string name = NameOfModuleType(id);
  if (name == "MBbloom--") return "a Bloom filter in the bit layout of Redis (MBbloom--)";
  std::string what = "a value of the module type " + name;
  if (name != NameOfModuleType(kJsonModuleId) && name != NameOfModuleType(kBloomModuleId))
    return what;
  return fmt::format("{} in encoding {}", what, id % (1u << kModuleVersionBits));
}

// A module saves a sequence of fields. Each starts with a tag that gives its type. Returns the
// number of fields other than the integer 0.
Result<std::uint64_t> SkipModuleFields(Input& input) {
  using enum ModuleTag;
  for (std::uint64_t count = 0;;) {
    ASSIGN_OR_RETURN(const std::uint64_t code, input.Length());
    if (code > static_cast<std::uint64_t>(kString))
      return input.Damaged(fmt::format("a field of a module has the unknown tag {}", code));
    const auto tag = static_cast<ModuleTag>(code);
    if (tag == kEnd) return count;
    if (tag == kSigned || tag == kUnsigned) {
      ASSIGN_OR_RETURN(const std::uint64_t number, input.Length());
      if (number == 0) continue;
    } else if (tag == kFloat || tag == kDouble) {
      RETURN_IF_ERROR(input.Fixed(tag == kFloat ? 4 : 8));
    } else {
      RETURN_IF_ERROR(input.SkipString());
    }
    ++count;
  }
}

// array = count, (0 | 1, the insert position), (index, tag, a string or a number of 8 bytes)*
Status SkipArray(Input& input) {
  enum Tag : std::uint8_t { kString, kInteger, kDouble, kShortString };
  ASSIGN_OR_RETURN(std::uint64_t count, input.Length());
  ASSIGN_OR_RETURN(const std::uint64_t has_position, input.Length());
  if (has_position != 0) RETURN_IF_ERROR(input.Length());
  for (; count > 0; --count) {
    RETURN_IF_ERROR(input.Length());
    ASSIGN_OR_RETURN(const std::uint64_t tag, input.Length());
    if (tag == kString || tag == kShortString) {
      RETURN_IF_ERROR(input.SkipString());
    } else if (tag == kInteger || tag == kDouble) {
      RETURN_IF_ERROR(input.Fixed(8));
    } else {
      return input.Damaged(fmt::format("an element of an array has the unknown tag {}", tag));
    }
  }
  return OkStatus();
}

}  // namespace

Status SkipForeignValue(Input& input, Encoding encoding) {
  if (encoding == Encoding::kPrereleaseModule) {
    ASSIGN_OR_RETURN(const std::uint64_t id, input.Length());
    return input.Unreadable("a value of the module type " + NameOfModuleType(id));
  }
  if (encoding != Encoding::kArray || input.is_valkey())
    return input.Unreadable(fmt::format("a value of type {}", static_cast<int>(encoding)));
  RETURN_IF_ERROR(input.Report(Unsupported::Kind::kValue, "a value of the type array"));
  return SkipArray(input);
}

Status SkipModuleValue(Input& input, std::uint64_t id) {
  RETURN_IF_ERROR(input.Report(Unsupported::Kind::kValue, DescribeModuleValue(id)));
  RETURN_IF_ERROR(SkipModuleFields(input));
  return OkStatus();
}

Status SkipModuleData(Input& input) {
  ASSIGN_OR_RETURN(const std::uint64_t id, input.Length());
  ASSIGN_OR_RETURN(const std::uint64_t fields, SkipModuleFields(input));
  // The first field says when Redis has asked for the data. An unused module may save only counts
  // of 0 after it, which its user cannot remove.
  if (fields <= 1) return OkStatus();
  const std::string name = NameOfModuleType(id);
  // These types hold the indexes and the dictionaries of Redis, and the indexes of Valkey.
  const bool is_of_search = name == "ft_index0" || name == "scdtype00" || name == "Vk-Search";
  return input.Report(
      is_of_search ? Unsupported::Kind::kSearchData : Unsupported::Kind::kServerData,
      "global data of the module type " + name);
}

// slot import = string (the name of the job), count, (first slot, last slot)*
Status SkipSlotImport(Input& input) {
  RETURN_IF_ERROR(input.Report(Unsupported::Kind::kServerData, "an unfinished import of slots"));
  RETURN_IF_ERROR(input.SkipString());
  ASSIGN_OR_RETURN(std::uint64_t ranges, input.Length());
  for (; ranges > 0; --ranges) RETURN_IF_ERROR(input.SkipLengths(2));
  return OkStatus();
}

// key metadata = count, (class of 4 bytes, the fields of a module)*
Status SkipKeyMetadata(Input& input) {
  ASSIGN_OR_RETURN(std::uint64_t classes, input.Length());
  for (; classes > 0; --classes) {
    RETURN_IF_ERROR(input.Fixed(4));
    RETURN_IF_ERROR(SkipModuleFields(input));
  }
  return OkStatus();
}

}  // namespace beachdb::rdb
