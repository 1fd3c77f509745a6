#include "search/query/document.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "json/select.h"
#include "json/value.h"
#include "search/analyzer.h"
#include "search/query/context.h"

namespace beachdb::search {
namespace {

// The snapshot and the time of a query are fixed, but a compaction drops the keys that have expired
// by the present time. A program that uses the library can also change a key without its index.
Error VanishedDocument() {
  return {Code::kBusy,
          "TRYAGAIN a matching document has expired while the query ran; if this happens again, "
          "check the index with BEACH.VERIFY"};
}

}  // namespace

bool IsVanishedDocument(const Error& error) {
  return error.message() == VanishedDocument().message();
}

Result<Selector> Selector::Of(const Schema& schema, std::string_view name) {
  Selector selector{schema.FindField(name), {}, {}};
  selector.identifier = selector.field ? schema.fields[*selector.field].identifier : name;
  if (schema.is_on_json && (selector.field || name.starts_with('$'))) {
    ASSIGN_OR_RETURN(selector.path, schema.ParsePath(selector.identifier));
  }
  return selector;
}

void Document::MoveTo(DocumentId id, Account& account) {
  account_ = &account;
  if (std::exchange(id_, id) == id) return;
  row_.reset();
  entries_.reset();
  is_open_ = false;
}

void Document::Forget() {
  row_.reset();
  entries_.reset();
  held_for_entries_ = 0;
  source_.reset();
  is_open_ = false;
  std::exchange(rows_, {});
  std::string().swap(entry_bytes_);
  std::string().swap(loaded_);
}

Result<Row> Document::row() {
  if (row_) return *row_;
  ++account_->rows;
  ASSIGN_OR_RETURN(const std::optional<std::string_view> stored,
                   rows_.Read(context_.records(), context_.index().keys, id_));
  if (!stored) return DamagedIndex("a posting");
  ASSIGN_OR_RETURN(row_, Row::Decode(*stored));
  return *row_;
}

Result<const EntryList*> Document::entries() {
  if (entries_) return &*entries_;
  ASSIGN_OR_RETURN(const Row its_row, row());
  types::Records& records = context_.records();
  ++account_->records;
  ASSIGN_OR_RETURN(const bool exists,
                   records.Get(context_.index().keys.EntryList(its_row.key()), entry_bytes_));
  if (!exists) return DamagedIndex("a row");
  // A term takes at least four stored bytes, and then a view of 16 bytes.
  const std::size_t bytes = 5 * entry_bytes_.size();
  if (bytes > held_for_entries_) RETURN_IF_ERROR(records.Hold(bytes - held_for_entries_));
  held_for_entries_ = std::max(held_for_entries_, bytes);
  ASSIGN_OR_RETURN(entries_, EntryList::Decode(entry_bytes_));
  return &*entries_;
}

Result<Source*> Document::Open() {
  if (is_open_) return &*source_;
  ASSIGN_OR_RETURN(const Row its_row, row());
  if (!source_) source_.emplace(context_.store(), context_.schema());
  ++account_->documents;
  ASSIGN_OR_RETURN(is_open_, source_->Open(its_row.key()));
  if (!is_open_) return VanishedDocument();
  return &*source_;
}

Result<Scalar> Document::FirstValue(FieldNumber field) {
  if (context_.HasExpired(id_, field)) return Scalar();
  const Field& definition = context_.schema().fields[field];
  if (!definition.is_built) return FirstValueInDocument(definition);
  ASSIGN_OR_RETURN(const Row its_row, row());
  const std::optional<RowValue> value = its_row.Find(field);
  if (!value) return Scalar();
  if (definition.type == FieldType::kNumeric)
    return value->number_count() > 0 ? Scalar(value->number(0)) : Scalar();
  if (definition.type == FieldType::kGeo) {
    if (value->number_count() < 2) return Scalar();
    return Scalar(fmt::format("{},{}", value->number(0), value->number(1)));
  }
  if (const std::optional<std::string_view> text = value->text()) return Scalar(std::string(*text));
  return FirstValueInDocument(definition);
}

Result<Scalar> Document::FirstValueInDocument(const Field& field) {
  ASSIGN_OR_RETURN(Source* const source, Open());
  Result<FieldValues> values = source->ValuesOf(field);
  // The document stays in the index until a field for which it is unsuitable has been built.
  if (!values.ok() && !field.is_built && values.error().code() == Code::kInvalidArgument)
    return Scalar();
  if (!values.ok()) return values.error();
  if (!values->strings.empty()) return Scalar(std::move(values->strings.front()));
  const std::vector<double>& numbers = values->numbers;
  if (numbers.empty()) return Scalar();
  return field.type == FieldType::kGeo ? Scalar(fmt::format("{},{}", numbers[0], numbers[1]))
                                       : Scalar(numbers[0]);
}

Result<std::vector<std::string>> Document::Strings(FieldNumber field) {
  if (context_.schema().is_on_json) {
    ASSIGN_OR_RETURN(Source* const source, Open());
    ASSIGN_OR_RETURN(FieldValues values, source->ValuesOf(context_.schema().fields[field]));
    return std::move(values.strings);
  }
  std::vector<std::string> strings;
  ASSIGN_OR_RETURN(Scalar only, FirstValue(field));
  if (auto* const text = std::get_if<std::string>(&only)) strings.push_back(std::move(*text));
  return strings;
}

Result<Scalar> Document::SortValue(FieldNumber field) {
  ASSIGN_OR_RETURN(Scalar value, FirstValue(field));
  const Field& definition = context_.schema().fields[field];
  auto* const text = std::get_if<std::string>(&value);
  if (text != nullptr && definition.is_sortable && !definition.is_unnormalized &&
      !definition.is_case_sensitive) {
    RETURN_IF_ERROR(context_.Spend(4 * text->size()));
    *text = FoldCase(*text);
  }
  return value;
}

Result<std::optional<Loaded>> Document::Load(const Selector& selector) {
  if (context_.schema().is_on_json && !selector.path) return std::optional<Loaded>();
  ASSIGN_OR_RETURN(Source* const source, Open());
  if (selector.path) return LoadFromJson(*source, *selector.path);
  ASSIGN_OR_RETURN(const bool exists, source->hash().Get(selector.identifier, loaded_));
  return exists ? std::optional(Loaded{Loaded::Kind::kText, loaded_}) : std::nullopt;
}

Result<std::optional<Loaded>> Document::LoadFromJson(Source& source, const json::Path& path) {
  json::Meter& meter = source.memory();
  ASSIGN_OR_RETURN(const auto selected, json::Select(path, source.json(), meter));
  if (selected.empty()) return std::optional<Loaded>();
  Loaded loaded{Loaded::Kind::kText, selected.front().value};
  switch (json::KindOf(loaded.text)) {
    case json::Kind::kNull:
      loaded = {Loaded::Kind::kNull, {}};
      break;
    case json::Kind::kBoolean:
      loaded = {Loaded::Kind::kNumber, loaded.text == "true" ? "1" : "0"};
      break;
    case json::Kind::kNumber:
      loaded.kind = Loaded::Kind::kNumber;
      break;
    case json::Kind::kString:
      if (loaded.text.size() > loaded_.capacity()) RETURN_IF_ERROR(meter.Hold(loaded.text.size()));
      RETURN_IF_ERROR(meter.Spend(loaded.text.size()));
      loaded.text = loaded_ = json::Unquote(loaded.text);
      break;
    case json::Kind::kArray:
    case json::Kind::kObject:
      loaded.is_json = true;
      break;
  }
  return std::optional(loaded);
}

Status Document::LoadAll(const Visitor& visit) {
  ASSIGN_OR_RETURN(Source* const source, Open());
  if (context_.schema().is_on_json) return visit("$", source->json());
  return source->hash().VisitFields(
      [&](std::string_view name, std::string_view value, std::uint64_t /*ms*/) -> Result<bool> {
        RETURN_IF_ERROR(visit(name, value));
        return true;
      });
}

Result<double> Document::DistanceTo(FieldNumber field, const Vector& query) {
  const Field& definition = context_.schema().fields[field];
  ASSIGN_OR_RETURN(Source* const source, Open());
  ASSIGN_OR_RETURN(const FieldValues values, source->ValuesOf(definition));
  if (values.vectors.empty()) return VanishedDocument();
  RETURN_IF_ERROR(context_.Spend(4 * values.vectors.size() * query.size()));
  double smallest = std::numeric_limits<double>::infinity();
  for (const Vector& vector : values.vectors)
    smallest = std::min(smallest, Distance(definition.vector.metric, query, vector));
  return smallest;
}

}  // namespace beachdb::search
