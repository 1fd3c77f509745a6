#include "search/aggregate/loader.h"

#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/strings.h"
#include "base/try.h"
#include "search/source.h"

namespace beachdb::search::aggregate {

Result<std::vector<Selector>> SelectInputs(const Plan& plan, const Schema& schema) {
  std::vector<Selector> selectors(plan.inputs.size());
  for (std::size_t i = 0; i < selectors.size(); ++i) {
    const Input& input = plan.inputs[i];
    if (input.kind != Input::Kind::kField && input.kind != Input::Kind::kStored) continue;
    ASSIGN_OR_RETURN(selectors[i], Selector::Of(schema, input.identifier));
  }
  return selectors;
}

Result<std::string_view> FindParameter(const QueryOptions& options, std::string_view name) {
  const auto found = options.parameters.find(name);
  if (found != options.parameters.end()) return found->second;
  return InvalidQuery("No such parameter `" + EscapeBytes(name) + "`: add it to PARAMS");
}

Loader::Loader(QueryContext& context, const Plan& plan, std::vector<Selector> selectors,
               Meter& meter)
    : context_(context),
      plan_(plan),
      selectors_(std::move(selectors)),
      meter_(meter),
      account_(context.AddPhase("Loader")) {}

Result<std::optional<Values>> Loader::Load(const Match& match) {
  row_.resize(plan_.width);
  while (next_input_ < plan_.inputs.size()) {
    const Input& input = plan_.inputs[next_input_];
    ASSIGN_OR_RETURN(row_[input.slot], Read(input, selectors_[next_input_], match));
    RETURN_IF_ERROR(context_.Spend(row_[input.slot].work()));
    if (++next_input_ < plan_.inputs.size() && context_.ShouldYield())
      return std::optional<Values>();
  }
  next_input_ = 0;
  return std::optional(std::exchange(row_, {}));
}

Result<Value> Loader::Read(const Input& input, const Selector& selector, const Match& match) {
  if (input.kind == Input::Kind::kScore) return Value::Number(match.score);
  if (input.kind == Input::Kind::kDistance) {
    const std::optional<double>& distance = match.distances[input.number];
    return distance ? Value::Number(*distance) : Value();
  }
  Document& document = context_.Read(match.id, account_);
  if (input.kind == Input::Kind::kField) return ReadField(input, selector, document);
  if (input.kind == Input::Kind::kStored) return ReadStored(selector, document);
  if (input.kind == Input::Kind::kDocument) return ReadAll(document);
  ASSIGN_OR_RETURN(const Row row, document.row());
  return Value::Text(meter_, row.key());
}

// The row of the index spares reading the document, unless the result may be a JSON array.
Result<Value> Loader::ReadField(const Input& input, const Selector& selector, Document& document) {
  const auto number = static_cast<FieldNumber>(input.number);
  const Field& field = context_.schema().fields[number];
  const bool is_string = field.type == FieldType::kTag || field.type == FieldType::kText;
  if (field.type != FieldType::kNumeric && (context_.schema().is_on_json || !is_string))
    return ReadStored(selector, document);
  // A row does not tell a number from an array of one. For a sortable field, Redis does not either.
  if (context_.schema().is_on_json && input.is_loaded) {
    if (!field.is_sortable) return ReadStored(selector, document);
    ASSIGN_OR_RETURN(const Row row, document.row());
    const std::optional<RowValue> value = row.Find(number);
    if (!value || value->number_count() != 1) return ReadStored(selector, document);
  }
  // Without LOAD, Redis shows a sortable value in the form by which it sorts.
  ASSIGN_OR_RETURN(const Scalar scalar, field.is_sortable && !input.is_loaded
                                            ? document.SortValue(number)
                                            : document.FirstValue(number));
  if (const auto* text = std::get_if<std::string>(&scalar)) return Value::Text(meter_, *text);
  return std::holds_alternative<double>(scalar) ? Value::Number(std::get<double>(scalar)) : Value();
}

Result<Value> Loader::ReadStored(const Selector& selector, Document& document) {
  ASSIGN_OR_RETURN(const std::optional<Loaded> loaded, document.Load(selector));
  if (!loaded) return Value();
  if (loaded->kind == Loaded::Kind::kNull) return Value::Null();
  // A JSON number beyond the range of a double stays a text.
  const std::optional<double> number =
      loaded->kind == Loaded::Kind::kNumber ? ParseFieldNumber(loaded->text) : std::nullopt;
  return number ? Value::Number(*number) : Value::Text(meter_, loaded->text);
}

Result<Value> Loader::ReadAll(Document& document) {
  ListBuilder list;
  RETURN_IF_ERROR(document.LoadAll([&](std::string_view name, std::string_view value) -> Status {
    for (const std::string_view text : {name, value}) {
      ASSIGN_OR_RETURN(Value element, Value::Text(meter_, text));
      RETURN_IF_ERROR(list.Append(meter_, std::move(element)));
    }
    return OkStatus();
  }));
  return std::move(list).Finish(meter_);
}

}  // namespace beachdb::search::aggregate
