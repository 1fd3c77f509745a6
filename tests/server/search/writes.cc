#include "tests/server/search/writes.h"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "beachdb/write_batch.h"

namespace beachdb::search_model {
namespace {

// See index_model.h for the two kinds of fields.
const Words kExpiringFields = {"t", "n", "x", "g", "v", "other"};

bool MayBeUnsuitable(const std::string& field) {
  return std::ranges::count(kExpiringFields, field) == 0;
}

std::string Quoted(const std::string& text) {
  return fmt::format(R"("{}")", fmt::join(PartsOf(text, '\\'), R"(\\)"));
}

}  // namespace

const Words& WriteForms() {
  static const Words kForms = {
      // These forms keep up the number of documents.
      "DEL <hash>;HSET <same> <pairs>", "UNLINK <hash>;HMSET <same> <pairs>",
      "DEL <json>;JSON.SET <same> $ <object>", "UNLINK <json>;JSON.SET <same> . <object>",
      "HSET <hash> <pairs>", "JSON.SET <json> $ <object>",
      "JSON.MSET <json> $ <object> <json> $ <object>", "HSET <hash> <pair>", "HSET <hash> <pair>",
      // Hashes
      "HSETNX <hash> <pair>", "HDEL <hash> <field> <field>", "HGETDEL <hash> FIELDS 1 <field>",
      "HINCRBY <hash> n 1", "HINCRBYFLOAT <hash> m -0.5", "HSET <hash> other <large>",
      "HSETEX <hash> PX <ms> FIELDS 1 <expiring-pair>",
      "HSETEX <hash> KEEPTTL FIELDS 1 <expiring-pair>",
      "DEL <hash>;HSETEX <same> PX <ms> FIELDS 2 <expiring-pair> <expiring-pair>",
      "HPEXPIRE <hash> <ms> FIELDS 2 <expiring> <expiring>", "HEXPIRE <hash> 1 FIELDS 1 <expiring>",
      "HEXPIREAT <hash> 1 FIELDS 1 <field>", "HPEXPIREAT <hash> 9000000000000 FIELDS 1 <expiring>",
      "HPEXPIRE <hash> <ms> FIELDS 2 t n;HPERSIST <same> FIELDS 1 n",
      "HGETEX <hash> PX <ms> FIELDS 1 <expiring>", "HGETEX <hash> PERSIST FIELDS 1 <expiring>",
      // JSON
      "JSON.SET <json> <member>", "JSON.SET <json> <member> NX", "JSON.SET <json> $.other <large>",
      "JSON.MERGE <json> $ <patch>", "JSON.DEL <json> <path>", "JSON.FORGET <json> $",
      "JSON.CLEAR <json> $.n", "JSON.NUMINCRBY <json> $.m 1", "JSON.NUMMULTBY <json> $.n[*] -1",
      "JSON.NUMPOWBY <json> $.n[0] 0", "JSON.TOGGLE <json> $.u",
      R"(JSON.STRAPPEND <json> $.y ",cats")", R"(JSON.ARRAPPEND <json> $.t "red")",
      "JSON.ARRINSERT <json> $.n 0 7", "JSON.ARRPOP <json> $.x", "JSON.ARRTRIM <json> $.t 1 1",
      // Keys
      "PEXPIRE <key> <ms>", "EXPIRE <key> 1", "EXPIREAT <key> 1", "PEXPIREAT <key> 9000000000000",
      "PEXPIRE <key> <ms>;PERSIST <same>", "PEXPIRE <key> 90000000;PEXPIRE <same> <ms>",
      "DEL <key> <key>", "RENAME <key> <key>", "RENAMENX <key> <key>", "COPY <key> <key> REPLACE",
      "COPY <key> <key> DB <database> REPLACE", "MOVE <key> <database>",
      "DUMP <key>;RESTORE <key> 0 <dump> REPLACE", "DUMP <key>;RESTORE <key> <ms> <dump> REPLACE",
      "BEACH.WRITE <batch>", "BEACH.DELRANGE <range>",
      // Other types replace a document, or take the place of one that has expired.
      "SET <key> text", "MSET <key> text", "PSETEX <key> <ms> text", "RPUSH <key> element",
      "SADD set 1;SUNIONSTORE <key> set", "SINTERSTORE <key> absent",
      "ZADD sorted 1 a;ZRANGESTORE <key> sorted 0 -1", "SADD set 1;SORT set STORE <key>",
      "SET bits 1;BITOP NOT <key> bits"};
  return kForms;
}

Words WriteGenerator::KeyNames(std::size_t count) {
  constexpr const char* kPrefixes[] = {"a:", "ab:", "a:", "b:", "c:"};
  Words keys;
  for (std::size_t i = 0; i < count; ++i)
    keys.push_back(fmt::format("{}{:03}", kPrefixes[i % std::size(kPrefixes)], i));
  return keys;
}

std::vector<Words> WriteGenerator::Fill(const std::string& form) {
  std::vector<Words> commands;
  for (const std::string& command : PartsOf(form, ';')) {
    Words& words = commands.emplace_back();
    for (const std::string& part : PartsOf(command))
      Append(words, part.starts_with('<') ? FillPlaceholder(part) : Words{part});
  }
  return commands;
}

Words WriteGenerator::Create(std::size_t nth) {
  if (nth % 2 == 1) return {"JSON.SET", keys_[nth], "$", DrawJsonObject(DrawFields(8))};
  Words words = {"HSET", keys_[nth]};
  Append(words, DrawPairs(DrawFields(8)));
  return words;
}

const std::string& WriteGenerator::DrawKey(std::size_t parity) {
  return key_ = keys_[random_.Uniform(keys_.size() / 2) * 2 + parity];
}

Words WriteGenerator::FillPlaceholder(const std::string& placeholder) {
  if (placeholder == "<same>") return {key_};
  if (placeholder == "<key>") return {DrawKey(random_.Uniform(2))};
  if (placeholder == "<hash>") return {DrawKey(random_.OneIn(12) ? 1 : 0)};
  if (placeholder == "<json>") return {DrawKey(random_.OneIn(12) ? 0 : 1)};
  if (placeholder == "<database>") return {std::to_string(random_.Uniform(kDatabases))};
  if (placeholder == "<ms>") return {OneOf(random_, {"1", "3", "20", "300", "1000", "90000000"})};
  if (placeholder == "<large>") return {Quoted(std::string(random_.Uniform(20'000), 'z'))};
  if (placeholder == "<dump>") return {dump};
  if (placeholder == "<batch>") return {DrawBatch()};
  if (placeholder == "<pairs>") return DrawPairs(DrawFields(8));
  if (placeholder == "<object>") return {DrawJsonObject(DrawFields(8))};
  if (placeholder == "<patch>") return {DrawJsonObject(DrawFields(2))};
  if (placeholder == "<expiring>") return {OneOf(random_, kExpiringFields)};
  if (placeholder == "<expiring-pair>") return DrawPairs({OneOf(random_, kExpiringFields)});
  if (placeholder == "<range>") {
    const std::string first = DrawKey(0);
    return {first, first.substr(0, first.size() - 1) + '9'};
  }
  const std::string& field = OneOf(random_, kFieldNames);
  const std::map<std::string, Words> with_field = {
      {"<field>", {field}},
      {"<path>", {"$." + field}},
      {"<pair>", DrawPairs({field})},
      {"<member>", {"$." + field, DrawJsonValue(field)}}};
  return with_field.at(placeholder);
}

std::string WriteGenerator::DrawHashValue(const std::string& field) {
  if (field == "other" || (MayBeUnsuitable(field) && random_.OneIn(25))) return "junk";
  const Type type = TypeOf(field);
  if (type == Type::kNumeric) return fmt::format("{}", DrawNumber(random_));
  // Long texts make a backfill take several steps, and do not fit into the rows of an index.
  if (type == Type::kText) return DrawText(random_).append(random_.OneIn(4) ? 8000 : 0, ' ');
  if (type == Type::kGeo) return fmt::format("{}", fmt::join(DrawPlace(random_), ","));
  if (type == Type::kVector) return BlobOf(DrawVector(random_, DimensionsOf(field)));
  std::string tags = DrawTag(random_);
  while (random_.OneIn(2)) {
    tags += OneOf(random_, {",", ",", " , ", ";"});
    tags += DrawTag(random_);
  }
  return tags;
}

std::string WriteGenerator::DrawJsonValue(const std::string& field) {
  const Type type = TypeOf(field);
  if (random_.OneIn(20)) return "null";
  if (MayBeUnsuitable(field) && random_.OneIn(40)) return OneOf(random_, {"5", R"("5")", "{}"});
  if (field == "u" && random_.OneIn(5)) return "true";
  if (type == Type::kVector)
    return fmt::format("[{}]", fmt::join(DrawVector(random_, DimensionsOf(field)), ","));
  const auto draw_scalar = [&] {
    std::string text = DrawHashValue(field);
    return type == Type::kNumeric && text != "junk" ? text : Quoted(text);
  };
  if (MayBeUnsuitable(field) || random_.OneIn(3)) return draw_scalar();
  Words elements(random_.Uniform(4));
  std::ranges::generate(elements, draw_scalar);
  return fmt::format("[{}]", fmt::join(elements, ","));
}

std::string WriteGenerator::DrawJsonObject(const Words& fields) {
  Words members;
  for (const std::string& field : fields)
    members.push_back(Quoted(field) + ":" + DrawJsonValue(field));
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

Words WriteGenerator::DrawFields(std::size_t of_ten) {
  Words fields;
  for (const std::string& field : kFieldNames) {
    if (random_.Uniform(10) < of_ten) fields.push_back(field);
  }
  return fields.empty() ? Words{"t"} : fields;
}

Words WriteGenerator::DrawPairs(const Words& fields) {
  Words pairs;
  for (const std::string& field : fields) Append(pairs, {field, DrawHashValue(field)});
  return pairs;
}

std::string WriteGenerator::DrawBatch() {
  BatchBuilder batch;
  const std::uint64_t choice = random_.Uniform(3);
  const std::string key = DrawKey(random_.Uniform(2));
  if (choice == 0) batch.Put(key, "text");
  if (choice == 1) batch.Delete(key);
  if (choice == 2) batch.DeleteRange(key, key + "~");
  return std::string(batch.batch().bytes());
}

}  // namespace beachdb::search_model
