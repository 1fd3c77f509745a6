// Reads the values of a matching document: from its row where that suffices, and otherwise from the
// hash or the JSON document. Nothing is read before it is needed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "beachdb/result.h"
#include "json/path.h"
#include "search/index_keys.h"
#include "search/query/row_reader.h"
#include "search/row.h"
#include "search/source.h"
#include "search/write/entry_list.h"

namespace beachdb::search {

class QueryContext;
struct Account;

// No value, a number, or a string.
using Scalar = std::variant<std::monostate, double, std::string>;

// Names a value of RETURN or LOAD.
struct Selector {
  // Resolves the name of a field of the schema, a field of a hash, or a JSON path. The name has no
  // leading '@'. Returns kInvalidArgument if a path is malformed.
  static Result<Selector> Of(const Schema& schema, std::string_view name);

  std::optional<FieldNumber> field;  // It is set if the name is that of a field of the schema.
  std::string identifier;            // the field of a hash, or a JSON path
  std::optional<json::Path> path;    // It is set if the identifier can select a value of JSON.
};

// A value as a reply shows it. A JSON string has no quotes, a boolean is the number 1 or 0, and an
// array or an object is JSON text. All values of a hash are kText.
struct Loaded {
  enum class Kind : std::uint8_t { kNull, kNumber, kText };

  Kind kind = Kind::kText;
  std::string_view text;  // It is valid until the next call of the Document.
  bool is_json = false;   // It is true for an array or an object.
};

// Returns whether a Document has failed because its key no longer exists.
bool IsVanishedDocument(const Error& error);

// Get one from QueryContext::Read. A function that needs the document returns TRYAGAIN if that has
// vanished, so that no result silently lacks a match.
class Document {
 public:
  using Visitor = std::function<Status(std::string_view name, std::string_view value)>;

  explicit Document(QueryContext& context) : context_(context) {}

  // Returns the row, which has the client's key. It is valid until the reader moves on.
  Result<Row> row();
  // Returns the terms of the document. They are valid as long as the row.
  Result<const EntryList*> entries();
  // Returns the first value of a field as the document has it: a number for NUMERIC, and otherwise
  // a string. REQUIRES: the field is no VECTOR.
  Result<Scalar> FirstValue(FieldNumber field);
  // Returns all values of a TAG or TEXT field, before they are split.
  Result<std::vector<std::string>> Strings(FieldNumber field);
  // Works like FirstValue, but folds the case if the field sorts without it.
  Result<Scalar> SortValue(FieldNumber field);
  // Returns the value, or the first one that a path selects, or nullopt if there is none.
  Result<std::optional<Loaded>> Load(const Selector& selector);
  // Visits all fields of a hash, or a JSON document under the name "$".
  Status LoadAll(const Visitor& visit);
  // Returns the smallest distance between `query` and the vectors of a field that has some.
  Result<double> DistanceTo(FieldNumber field, const Vector& query);

 private:
  friend class QueryContext;

  void MoveTo(DocumentId id, Account& account);
  // Drops everything that belongs to the present slice.
  void Forget();
  Result<Source*> Open();
  Result<Scalar> FirstValueInDocument(const Field& field);
  Result<std::optional<Loaded>> LoadFromJson(Source& source, const json::Path& path);

  QueryContext& context_;
  Account* account_ = nullptr;
  DocumentId id_ = 0;
  RowReader rows_;
  std::optional<Row> row_;
  std::string entry_bytes_;
  std::optional<EntryList> entries_;
  std::size_t held_for_entries_ = 0;  // for the largest list of this slice
  std::optional<Source> source_;
  bool is_open_ = false;
  std::string loaded_;
};

}  // namespace beachdb::search
