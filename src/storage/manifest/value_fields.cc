#include "manifest/value_fields.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "manifest/edit_fields.h"

namespace beachdb {
namespace {

// No count of values or bytes exceeds this limit, which leaves room for sums of many counts.
constexpr std::uint64_t kValueCountMax = std::uint64_t{1} << 56;

void PutCount(std::string& out, const ValueCount& count) {
  PutVarint64(out, count.values);
  PutVarint64(out, count.bytes);
}

Status TakeCount(FieldReader& in, ValueCount& count) {
  RETURN_IF_ERROR(in.TakeVarint("values", count.values));
  RETURN_IF_ERROR(in.TakeVarint("value bytes", count.bytes));
  if (count.values > kValueCountMax || count.bytes > kValueCountMax ||
      (count.values == 0 && count.bytes != 0)) {
    return in.Damage("an impossible count: " + count.ToString());
  }
  return OkStatus();
}

Status TakeReferences(FieldReader& in, std::vector<VersionEdit::Added>& added) {
  std::uint64_t i = 0;
  RETURN_IF_ERROR(in.TakeVarint("added table", i));
  if (i >= added.size() || added[i].file.references.values != 0) {
    return in.Damage("references of added table " + std::to_string(i) + " of " +
                     std::to_string(added.size()) +
                     ": there is no such table, or they are listed twice");
  }
  FileMetadata& file = added[i].file;
  RETURN_IF_ERROR(TakeCount(in, file.references));
  if (file.references.values == 0 || file.references.values > file.entries - file.tombstones) {
    return in.Damage(std::to_string(file.references.values) + " references among " +
                     std::to_string(file.entries - file.tombstones) + " puts");
  }
  return in.Finish();
}

Status TakeAddedValues(FieldReader& in, std::vector<ValueTable>& out) {
  ValueTable table;
  FileMetadata file;
  unsigned char compression = 0;
  RETURN_IF_ERROR(TakeFileFacts(in, file));
  RETURN_IF_ERROR(in.TakeVarint("first origin", table.first_origin));
  RETURN_IF_ERROR(in.TakeVarint("last origin", table.last_origin));
  RETURN_IF_ERROR(in.TakeByte("compression", compression));
  RETURN_IF_ERROR(TakeCount(in, table.total));
  RETURN_IF_ERROR(TakeCount(in, table.dead));
  RETURN_IF_ERROR(in.Finish());
  RETURN_IF_ERROR(CheckMetadata(in, file));
  if (table.first_origin == 0 || table.first_origin > table.last_origin ||
      table.last_origin > file.number) {
    return in.Damage("value table " + std::to_string(file.number) + " cannot serve the origins " +
                     std::to_string(table.first_origin) + " to " +
                     std::to_string(table.last_origin));
  }
  if (compression > static_cast<unsigned char>(Compression::kZstd)) {
    return in.Damage("unknown compression " + std::to_string(compression));
  }
  if (table.total.values != file.entries || !table.total.Covers(table.dead)) {
    return in.Damage(std::to_string(file.entries) + " entries hold " + table.total.ToString() +
                     ", of which " + table.dead.ToString() + " are dead");
  }
  table.compression = static_cast<Compression>(compression);
  table.file = std::make_shared<const FileMetadata>(std::move(file));
  out.push_back(std::move(table));
  return OkStatus();
}

Status TakeDroppedReferences(FieldReader& in, ReferenceCounts& out) {
  std::uint64_t origin = 0;
  ValueCount count;
  RETURN_IF_ERROR(in.TakeVarint("origin", origin));
  RETURN_IF_ERROR(TakeCount(in, count));
  if (count.values == 0 || !out.emplace(origin, count).second) {
    return in.Damage("the dropped references of origin " + std::to_string(origin) +
                     " are empty or listed twice");
  }
  return in.Finish();
}

}  // namespace

void PutReferenceFields(std::string& out, const VersionEdit& edit) {
  for (std::size_t i = 0; i < edit.added.size(); ++i) {
    if (edit.added[i].file.references.values == 0) continue;
    std::string contents;
    PutVarint64(contents, i);
    PutCount(contents, edit.added[i].file.references);
    PutField(out, edit_tag::kReferences, contents);
  }
}

void PutValueTableFields(std::string& out, const VersionEdit& edit) {
  for (const std::uint64_t number : edit.removed_values) {
    PutVarintField(out, edit_tag::kRemovedValues, number);
  }
  for (const ValueTable& table : edit.added_values) {
    std::string contents;
    PutFileFacts(contents, *table.file);
    PutVarint64(contents, table.first_origin);
    PutVarint64(contents, table.last_origin);
    contents.push_back(static_cast<char>(table.compression));
    PutCount(contents, table.total);
    PutCount(contents, table.dead);
    PutField(out, edit_tag::kAddedValues, contents);
  }
  for (const auto& [origin, count] : edit.dropped_references) {
    std::string contents;
    PutVarint64(contents, origin);
    PutCount(contents, count);
    PutField(out, edit_tag::kDroppedReferences, contents);
  }
}

Status TakeValueField(FieldReader& in, VersionEdit& edit) {
  switch (in.tag()) {
    case edit_tag::kReferences:
      return TakeReferences(in, edit.added);
    case edit_tag::kRemovedValues:
      return in.OnlyVarint("file number", false, edit.removed_values.emplace_back());
    case edit_tag::kAddedValues:
      return TakeAddedValues(in, edit.added_values);
    case edit_tag::kDroppedReferences:
      return TakeDroppedReferences(in, edit.dropped_references);
    default:
      return in.Unknown();
  }
}

}  // namespace beachdb
