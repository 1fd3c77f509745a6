#include "rdb/template_hash.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "rdb/packed.h"

namespace beachdb::rdb {
namespace {

// Returns the field names, each with its length before it.
Result<std::string> ReadCountedFields(Input& input) {
  ASSIGN_OR_RETURN(std::uint64_t count, input.Length());
  std::string fields, field;
  for (; count > 0; --count) {
    field.clear();
    RETURN_IF_ERROR(input.AppendString(field));
    PutLengthPrefixed(fields, field);
    if (fields.size() > input.options().bytes_max)
      return input.TooLarge("a hash template", fields.size());
  }
  return fields;
}

class TemplateHashReader final : public ValueReader {
 public:
  explicit TemplateHashReader(Input& input) : ValueReader(ValueType::kHash), input_(input) {}

  Status ReadHeader(Encoding encoding) {
    const bool has_own_fields = encoding == Encoding::kHashListpackWithOwnTemplate ||
                                encoding == Encoding::kHashWithOwnTemplate;
    is_packed_ = encoding == Encoding::kHashListpackWithOwnTemplate ||
                 encoding == Encoding::kHashListpackWithTemplateId;
    if (has_own_fields) RETURN_IF_ERROR(ReadOwnFields());
    std::uint64_t id = 0;
    if (is_packed_) {
      RETURN_IF_ERROR(packed_.Load(Packing::kListpack));
      ASSIGN_OR_RETURN(const std::int64_t packed_id, packed_.NextInteger());
      id = static_cast<std::uint64_t>(packed_id);
    } else if (!has_own_fields) {
      ASSIGN_OR_RETURN(id, input_.Length());
    }
    const auto shared = input_.hash_templates.find(id);
    if (!has_own_fields && shared == input_.hash_templates.end())
      return input_.Damaged("a hash refers to a template that does not exist");
    fields_left_ = has_own_fields ? own_fields_ : shared->second;
    return OkStatus();
  }

 private:
  Status ReadOwnFields() {
    constexpr std::uint64_t kPacked = 0, kCounted = 1;
    ASSIGN_OR_RETURN(const std::uint64_t form, input_.Length());
    if (form == kCounted) {
      ASSIGN_OR_RETURN(own_fields_, ReadCountedFields(input_));
      return OkStatus();
    }
    if (form != kPacked) return input_.Damaged("the fields of a template have an unknown form");
    RETURN_IF_ERROR(packed_.Load(Packing::kListpack));
    while (!packed_.empty()) {
      std::string field;
      RETURN_IF_ERROR(packed_.AppendNext(field));
      PutLengthPrefixed(own_fields_, field);
    }
    return OkStatus();
  }

  Status Read(RowBuilder& row) override {
    std::string_view field;
    if (!GetLengthPrefixed(fields_left_, field))
      return packed_.empty() ? OkStatus() : input_.Damaged("a hash has more values than fields");
    row.Add(field);
    return is_packed_ ? packed_.AppendNext(row.Start()) : input_.AppendString(row.Start());
  }

  Input& input_;
  PackedElements packed_{input_};
  bool is_packed_ = false;
  std::string own_fields_;
  std::string_view fields_left_;
};

}  // namespace

Status ReadHashTemplate(Input& input) {
  constexpr std::size_t kMapEntryBytes = 96;
  ASSIGN_OR_RETURN(const std::uint64_t id, input.Length());
  ASSIGN_OR_RETURN(std::string fields, ReadCountedFields(input));
  input.hash_template_bytes += kMapEntryBytes + fields.size();
  if (input.hash_template_bytes > input.options().bytes_max)
    return input.TooLarge("a list of hash templates", input.hash_template_bytes);
  if (input.hash_templates.emplace(id, std::move(fields)).second) return OkStatus();
  return input.Damaged("two hash templates have the same ID");
}

bool IsTemplateHash(Encoding encoding, const Input& input) {
  return !input.is_valkey() && encoding >= Encoding::kHashListpackWithOwnTemplate &&
         encoding <= Encoding::kHashWithTemplateId;
}

Result<std::unique_ptr<ValueReader>> OpenTemplateHash(Input& input, Encoding encoding) {
  auto reader = std::make_unique<TemplateHashReader>(input);
  RETURN_IF_ERROR(reader->ReadHeader(encoding));
  return std::unique_ptr<ValueReader>(std::move(reader));
}

}  // namespace beachdb::rdb
