// Draws random schemas, and says which documents an index must contain for the actual keys of a
// database. It uses no code of the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/server/search/vocabulary.h"

namespace beachdb::search_model {

// The name of a field determines its type: t and u are tags, n and m numbers, x and y texts, g and
// h places, and v and w vectors. Only the first of each pair gets a TTL or several values, and only
// the second gets unsuitable values. The model thus never meets an unsuitable value that has
// expired, whose document enters the index only after the cleanup of its hash.
enum class Type : std::uint8_t { kTag, kNumeric, kText, kGeo, kVector };
inline const Words kFieldNames = {"t", "u", "n", "m", "x", "y", "g", "h", "v", "w"};
Type TypeOf(const std::string& field);
inline std::size_t DimensionsOf(const std::string& field) { return field == "v" ? 40 : 3; }

// The hashes and the JSON texts of one database, by their keys.
struct Keys {
  friend bool operator==(const Keys&, const Keys&) = default;

  std::map<std::string, std::map<std::string, std::string>> hashes;
  std::map<std::string, std::string> json;
};

struct Field {
  // Returns the words of FT.CREATE and FT.ALTER.
  Words Definition() const;

  std::string name;
  std::string identifier;  // the field of a hash, or a JSON path
  Type type = Type::kTag;
  std::optional<char> separator;
  std::string metric;
  double weight = 1;
  bool is_indexed = true;
  bool is_sortable = false;
  bool is_unnormalized = false;
  bool is_case_sensitive = false;
  bool has_stems = true;
  bool indexes_empty = false;
  bool indexes_missing = false;
};

// A field with NOINDEX has no tags and no sentences.
struct Value {
  Words strings;                 // the tags or texts, before they are split
  Words tags;                    // in folded case, unless the field is case-sensitive
  std::vector<Words> sentences;  // the words of each text
  std::vector<Numbers> points;   // Each is a number, a place or a vector.
};

struct Document {
  // Returns an empty value if the document lacks the field.
  const Value& operator[](const std::string& field) const;

  std::string key;
  std::map<std::string, Value> values;  // by the names of the fields that are present
};

struct Index {
  static Index Draw(Random& random, std::string name, int database);
  Words CreateCommand() const;
  // Returns the documents that the index must contain, in the order of their keys.
  std::vector<Document> DocumentsIn(const Keys& keys, Counts& counts) const;

  std::string name;
  int database = 0;
  bool is_on_json = false;
  Words prefixes;
  double score = 1;
  std::vector<Field> fields;
  std::vector<Field> later_fields;  // FT.ALTER adds them, starting with the last.
};

}  // namespace beachdb::search_model
