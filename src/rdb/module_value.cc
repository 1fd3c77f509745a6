#include "rdb/module_value.h"

#include <cstdint>
#include <utility>

#include "base/try.h"
#include "rdb/foreign_data.h"

namespace beachdb::rdb {
namespace {

Status ExpectModuleTag(Input& input, ModuleTag expected) {
  ASSIGN_OR_RETURN(const std::uint64_t tag, input.Length());
  if (tag == static_cast<std::uint64_t>(expected)) return OkStatus();
  return input.Damaged("the value of a module has other fields than its type requires");
}

Status AddModuleString(Input& input, RowBuilder& row) {
  RETURN_IF_ERROR(ExpectModuleTag(input, ModuleTag::kString));
  return input.AppendString(row.Start());
}

class JsonReader final : public ValueReader {
 public:
  explicit JsonReader(Input& input) : ValueReader(ValueType::kJson), input_(input) {}

 private:
  Status Read(RowBuilder& row) override {
    if (std::exchange(has_ended_, true)) return OkStatus();
    RETURN_IF_ERROR(AddModuleString(input_, row));
    return ExpectModuleTag(input_, ModuleTag::kEnd);
  }

  Input& input_;
  bool has_ended_ = false;
};

class BloomReader final : public ValueReader {
 public:
  explicit BloomReader(Input& input) : ValueReader(ValueType::kBloom), input_(input) {}

 private:
  Status Read(RowBuilder& row) override {
    if (has_ended_) return OkStatus();
    ASSIGN_OR_RETURN(const std::uint64_t tag, input_.Length());
    // A filter without its first row must not be omitted like an empty set.
    has_ended_ = tag == static_cast<std::uint64_t>(ModuleTag::kEnd) && has_row_;
    if (has_ended_) return OkStatus();
    const auto malformed = [&] { return input_.Damaged("a row of a Bloom filter is malformed"); };
    if (tag != static_cast<std::uint64_t>(ModuleTag::kUnsigned)) return malformed();
    ASSIGN_OR_RETURN(std::uint64_t strings, input_.Length());
    if (strings != 2 && strings != 3) return malformed();
    for (; strings > 0; --strings) RETURN_IF_ERROR(AddModuleString(input_, row));
    has_row_ = true;
    return OkStatus();
  }

  Input& input_;
  bool has_row_ = false;
  bool has_ended_ = false;
};

}  // namespace

Result<std::unique_ptr<ValueReader>> OpenModuleValue(Input& input) {
  ASSIGN_OR_RETURN(const std::uint64_t id, input.Length());
  std::unique_ptr<ValueReader> reader;
  if (id == kJsonModuleId) reader = std::make_unique<JsonReader>(input);
  if (id == kBloomModuleId) reader = std::make_unique<BloomReader>(input);
  if (!reader) RETURN_IF_ERROR(SkipModuleValue(input, id));
  return reader;
}

}  // namespace beachdb::rdb
