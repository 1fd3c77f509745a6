// Draws random writes to a fixed set of keys. Nothing predicts their effects, because the oracle
// reads the keys afterwards. A write may therefore fail, or have an unknown outcome.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "tests/server/search/index_model.h"

namespace beachdb::search_model {

inline constexpr int kDatabases = 2;  // The histories use the databases 0 and 1.

// Returns the forms of the writes. Semicolons separate the commands of one form.
const Words& WriteForms();

// Lifetime: `random` and `keys` must outlive the generator.
class WriteGenerator {
 public:
  // Returns the names of `count` keys, which have the prefixes a:, ab:, b: and c:.
  static Words KeyNames(std::size_t count);

  WriteGenerator(Random& random, const Words& keys) : random_(random), keys_(keys) {}

  // Returns the commands of a form, with random values for its placeholders.
  std::vector<Words> Fill(const std::string& form);
  // Returns the command that stores a whole document under the nth key.
  Words Create(std::size_t nth);

  std::string dump;  // the payload for RESTORE

 private:
  // Returns a key that usually holds a hash if `parity` is 0, and a JSON document if it is 1.
  const std::string& DrawKey(std::size_t parity);
  Words FillPlaceholder(const std::string& placeholder);
  std::string DrawHashValue(const std::string& field);
  std::string DrawJsonValue(const std::string& field);
  std::string DrawJsonObject(const Words& fields);
  Words DrawFields(std::size_t of_ten);
  Words DrawPairs(const Words& fields);
  std::string DrawBatch();

  Random& random_;
  const Words& keys_;
  std::string key_;  // the latest key, which <same> repeats
};

}  // namespace beachdb::search_model
