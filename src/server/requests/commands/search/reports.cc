// The commands that describe indexes. Frameworks rebuild their schemas from FT.INFO, so its fields
// have the names that Redis gives them. node-redis 4 reads the fields by their positions in
// RediSearch 2.4, so all those fields are present, and any others follow them.
#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/search/index_commands.h"
#include "commands/search/open_index.h"
#include "protocol/double_text.h"
#include "protocol/words.h"
#include "service/search/index_updates.h"
#include "service/session/query_cursors.h"

namespace beachdb::service::indexes {
namespace {

using protocol::DoubleText;
using protocol::Reply;
using search::FieldType;

constexpr std::uint64_t kBytesPerMegabyte = 1u << 20;

template <typename Words>
void WriteWords(const Words& words, Reply& reply) {
  reply.Array(words.size());
  for (const std::string_view word : words) reply.Bytes(word);
}

std::vector<std::string_view> FlagsOfField(const search::Field& field) {
  std::vector<std::string_view> flags;
  for (const auto& [is_set, flag] : {std::pair{field.is_case_sensitive, "CASESENSITIVE"},
                                     {field.is_sortable, "SORTABLE"},
                                     {field.is_unnormalized, "UNF"},
                                     {!field.has_stems, "NOSTEM"},
                                     {!field.is_indexed, "NOINDEX"},
                                     {field.has_suffix_trie, "WITHSUFFIXTRIE"},
                                     {field.indexes_empty, "INDEXEMPTY"},
                                     {field.indexes_missing, "INDEXMISSING"}}) {
    if (is_set) flags.emplace_back(flag);
  }
  return flags;
}

// RESP2 has the flags as single words after the pairs. The other protocols have them as one list.
void WriteField(const search::Field& field, Reply& reply) {
  const bool is_vector = field.type == FieldType::kVector;
  const bool has_option = field.type == FieldType::kTag || field.type == FieldType::kText;
  const std::size_t pairs = 3 + (is_vector    ? 4 + field.graph_parameters.size()
                                 : has_option ? 1
                                              : 0);
  const std::vector<std::string_view> flags = FlagsOfField(field);
  const bool is_flat = reply.dialect() == protocol::Dialect::kResp2;
  is_flat ? reply.Array(2 * pairs + flags.size()) : reply.Map(pairs + 1);
  reply.Bytes("identifier").Bytes(field.identifier).Bytes("attribute").Bytes(field.name);
  reply.Bytes("type").Bytes(NameOf(field.type));
  if (field.type == FieldType::kText) reply.Bytes("WEIGHT").Double(DoubleText(field.weight).view());
  if (field.type == FieldType::kTag)
    reply.Bytes("SEPARATOR").Bytes(field.separator ? std::string(1, *field.separator) : "");
  if (is_vector) {
    reply.Bytes("algorithm").Bytes(field.algorithm);
    reply.Bytes("data_type").Bytes(NameOf(field.vector.type));
    reply.Bytes("dim").Integer(field.vector.dimensions);
    reply.Bytes("distance_metric").Bytes(NameOf(field.vector.metric));
    for (const auto& [name, value] : field.graph_parameters) {
      reply.Bytes(name == "M" ? name : protocol::Lower(name));
      const std::optional<std::int64_t> integer = protocol::ParseInteger(value);
      integer ? reply.Integer(*integer) : reply.Double(value);
    }
  }
  if (!is_flat) reply.Bytes("flags").Array(flags.size());
  for (const std::string_view flag : flags) reply.Bytes(flag);
}

void WriteDefinition(const search::Schema& schema, Reply& reply) {
  const bool has_language = schema.language != search::Schema().language;
  reply.Map(has_language ? 4 : 3).Bytes("key_type").Bytes(schema.is_on_json ? "JSON" : "HASH");
  WriteWords(schema.prefixes, reply.Bytes("prefixes"));
  if (has_language) reply.Bytes("default_language").Bytes(schema.language);
  reply.Bytes("default_score").Double(DoubleText(schema.default_score).view());
}

void WriteFailures(const search::Failures& failures, Reply& reply) {
  const bool has_failed = failures.count > 0;
  reply.Map(3).Bytes("indexing failures").Integer(failures.count);
  reply.Bytes("last indexing error").Bytes(has_failed ? failures.last_reason : "N/A");
  reply.Bytes("last indexing error key").Bytes(has_failed ? failures.last_key : "N/A");
}

// Writes statistics of Redis's data structures, which have no counterpart here.
void WriteZeros(std::initializer_list<std::string_view> names, Reply& reply) {
  for (const std::string_view name : names) reply.Bytes(name).Double("0");
}

void WriteRatio(std::string_view name, std::uint64_t dividend, std::uint64_t divisor,
                Reply& reply) {
  const double ratio =
      divisor == 0 ? 0 : static_cast<double>(dividend) / static_cast<double>(divisor);
  reply.Bytes(name).Double(DoubleText(ratio).view());
}

// Writes 15 fields, from num_docs to offset_bits_per_record_avg.
void WriteSizes(const search::Counters& counters, std::uint64_t bytes, Reply& reply) {
  reply.Bytes("num_docs").Integer(counters.documents);
  reply.Bytes("max_doc_id").Integer(counters.last_document);
  reply.Bytes("num_terms").Integer(0);
  reply.Bytes("num_records").Integer(counters.postings);
  WriteRatio("inverted_sz_mb", bytes, kBytesPerMegabyte, reply);
  WriteZeros({"vector_index_sz_mb"}, reply);
  reply.Bytes("total_inverted_index_blocks").Integer(0);
  WriteZeros(
      {"offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb", "key_table_size_mb"},
      reply);
  WriteRatio("records_per_doc_avg", counters.postings, counters.documents, reply);
  WriteRatio("bytes_per_record_avg", bytes, counters.postings, reply);
  WriteZeros({"offsets_per_term_avg", "offset_bits_per_record_avg"}, reply);
}

void WriteCursors(const Call& call, const search::Index& index, Reply& reply) {
  const QueryCursors::Counts counts =
      call.shard().query_cursors->Count(call.user(), index.database, index.name);
  reply.Map(4).Bytes("global_idle").Integer(counts.all).Bytes("global_total").Integer(counts.all);
  reply.Bytes("index_capacity").Integer(QueryCursors::kCursorsOfUserMax);
  reply.Bytes("index_total").Integer(counts.of_index);
}

Result<std::vector<std::string>> AliasesOf(Call& call, const search::Index& index) {
  ASSIGN_OR_RETURN(auto aliases, search::ListAliases(call.records(), index.database));
  std::vector<std::string> names;
  for (search::Alias& alias : aliases) {
    if (alias.index == index.name) names.push_back(std::move(alias.name));
  }
  return names;
}

}  // namespace

Status Info(Call& call) {
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[1], Right::kRead));
  types::Records& records = call.records();
  ASSIGN_OR_RETURN(const auto counters, search::Counters::Read(records, index.serving().keys));
  ASSIGN_OR_RETURN(const auto failures, search::Failures::Read(records, index.keys));
  ASSIGN_OR_RETURN(const auto backfill, search::Backfill::Read(records, index.keys));
  ASSIGN_OR_RETURN(const double progress,
                   backfill ? EstimateProgress(call, index, *backfill) : 1.0);
  ASSIGN_OR_RETURN(const std::vector<std::string> aliases, AliasesOf(call, index));
  ASSIGN_OR_RETURN(
      const RangeEstimate size,
      call.db()->EstimateRange(index.keys.prefix(), search::EndOfPrefix(index.keys.prefix())));

  const search::Schema& schema = index.schema;
  Reply& reply = call.reply.Map(schema.stop_words ? 30 : 29);
  reply.Bytes("index_name").Bytes(index.name);
  WriteWords(schema.options, reply.Bytes("index_options"));
  WriteDefinition(schema, reply.Bytes("index_definition"));
  reply.Bytes("attributes").Array(schema.fields.size());
  for (const search::Field& field : schema.fields) WriteField(field, reply);
  WriteSizes(counters, size.bytes, reply);
  reply.Bytes("hash_indexing_failures").Integer(failures.count);
  reply.Bytes("indexing").Integer(backfill ? 1 : 0);
  reply.Bytes("percent_indexed").Double(DoubleText(progress).view());
  WriteZeros({"bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms",
              "last_run_time_ms", "gc_numeric_trees_missed", "gc_blocks_denied"},
             reply.Bytes("gc_stats").Map(7));
  WriteCursors(call, index, reply.Bytes("cursor_stats"));
  if (schema.stop_words) WriteWords(*schema.stop_words, reply.Bytes("stopwords_list"));
  WriteRatio("total_index_memory_sz_mb", size.bytes, kBytesPerMegabyte, reply);
  WriteFailures(failures, reply.Bytes("Index Errors"));
  reply.Bytes("size_bytes").Integer(size.bytes);
  WriteWords(aliases, reply.Bytes("aliases"));
  WriteWords(schema.arguments, reply.Bytes("create_arguments"));
  return OkStatus();
}

Status List(Call& call) {
  ASSIGN_OR_RETURN(std::vector<search::Index> all,
                   search::ListIndexes(call.records(), call.command.database));
  std::erase_if(all, [&call](const search::Index& index) {
    return !HoldsIndexesOf(call.shard(), index.database) ||
           !CheckIndexRight(call, index.schema, Right::kRead).ok();
  });
  call.reply.Set(all.size());
  for (const search::Index& index : all) call.reply.Bytes(index.name);
  return OkStatus();
}

Status ListAliases(Call& call) {
  ASSIGN_OR_RETURN(const search::Index index, OpenIndex(call, call.args[1], Right::kRead));
  if (index.name != call.args[1])
    return InvalidArgument("Unknown index name (or name is an alias itself)");
  ASSIGN_OR_RETURN(const std::vector<std::string> aliases, AliasesOf(call, index));
  call.reply.Set(aliases.size());
  for (const std::string& alias : aliases) call.reply.Bytes(alias);
  return OkStatus();
}

}  // namespace beachdb::service::indexes
