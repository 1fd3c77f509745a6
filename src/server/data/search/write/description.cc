#include "search/write/description.h"

#include <algorithm>
#include <optional>
#include <span>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"
#include "search/row.h"
#include "search/vector/codes.h"
#include "types/geo/geohash.h"

namespace beachdb::search {
namespace {

constexpr std::uint64_t kSplittingWorkPerByte = 24, kTermWork = 768;
constexpr std::size_t kBytesPerTerm = 128;

// Calls `visit` with the bytes of each value.
template <typename Visit>
void VisitValueBytes(const FieldValues& values, const Visit& visit) {
  const auto visit_numbers = [&visit](const std::vector<double>& numbers) {
    visit({reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(double)});
  };
  for (const std::string& text : values.strings) visit(text);
  if (!values.numbers.empty()) visit_numbers(values.numbers);
  for (const Vector& vector : values.vectors) visit_numbers(vector);
}

std::uint64_t DigestOf(const FieldValues& values) {
  std::uint64_t digest = values.is_present ? 1 : 0;
  VisitValueBytes(values, [&digest](std::string_view bytes) {
    digest = XXH3_64bits_withSeed(bytes.data(), bytes.size(), digest);
  });
  return digest;
}

std::optional<std::string> RowValueOf(const Field& field, const FieldValues& values) {
  if (!values.numbers.empty()) return RowValue::EncodeNumbers(values.numbers);
  if (!values.vectors.empty()) return std::string();
  if (values.strings.empty()) return std::nullopt;
  const bool is_held = field.type == FieldType::kTag || field.is_sortable;
  return is_held ? RowValue::EncodeText(values.strings.front()) : std::string();
}

}  // namespace

Error Describer::TooLarge(std::string why) {
  has_met_limit_ = true;
  return {Code::kInvalidArgument, std::move(why)};
}

Error Describer::TooManyPostings() {
  return TooLarge(fmt::format(
      "the document has more than {} distinct words, stems, tags, numbers and places: split it, "
      "or index fewer fields",
      kPostingsPerDocumentMax));
}

Result<Description> Describer::Describe(std::string_view key, Source& source,
                                        const EntryList& former) {
  new_postings_ = 0;
  has_met_limit_ = false;
  Description description;
  description.entries = {former.document, source.expires_at_ms()};
  std::string row_fields;
  std::size_t value_bytes = 0;
  for (std::size_t i = 0; i < schema_.fields.size(); ++i) {
    const Field& field = schema_.fields[i];
    const auto number = static_cast<FieldNumber>(i);
    ASSIGN_OR_RETURN(const FieldValues values, source.ValuesOf(field));
    VisitValueBytes(values, [&](std::string_view bytes) { value_bytes += bytes.size(); });
    if (value_bytes > kValueBytesPerDocumentMax) {
      return TooLarge(fmt::format("the indexed values of the document exceed {}: split it",
                                  FormatBytes(kValueBytesPerDocumentMax)));
    }
    if (!values.is_present && !field.indexes_missing) continue;
    RETURN_IF_ERROR(AddField(number, values, former, description));
    if (const std::optional<std::string> value = RowValueOf(field, values)) {
      RETURN_IF_ERROR(memory_.Hold(2 * value->size()));
      Row::Append(row_fields, number, *value);
    }
  }
  if (description.entries.postings() > kPostingsPerDocumentMax) return TooManyPostings();
  description.row = Row::Begin(key, description.entries.words()) + row_fields;
  return description;
}

Status Describer::AddField(FieldNumber number, const FieldValues& values, const EntryList& former,
                           Description& description) {
  const Field& field = schema_.fields[number];
  FieldEntry& entry = description.entries.fields.emplace_back(
      FieldEntry{number, DigestOf(values), values.expires_at_ms});
  if (const FieldEntry* const known = former.Find(number);
      known != nullptr && known->digest == entry.digest) {
    entry.words = known->words;
    entry.terms = known->terms;
    return OkStatus();
  }
  Postings& postings = description.changed[number];
  if (!field.is_indexed) return OkStatus();
  if (!values.is_present) {
    RETURN_IF_ERROR(AddPosting(PlainTerm(TermKind::kMissing), {}, postings));
  } else if (field.type == FieldType::kTag) {
    RETURN_IF_ERROR(AddTags(field, values, postings));
  } else if (field.type == FieldType::kText) {
    ASSIGN_OR_RETURN(entry.words, AddWords(field, values, postings));
  } else if (field.type == FieldType::kNumeric) {
    for (const double value : values.numbers)
      RETURN_IF_ERROR(AddPosting(NumberTerm(value), {}, postings));
  } else if (field.type == FieldType::kGeo) {
    RETURN_IF_ERROR(AddPlaces(values, postings));
  } else if (!values.vectors.empty()) {
    constexpr std::uint64_t kEncodingWorkPerDimension = 8;
    RETURN_IF_ERROR(records_.Spend(kEncodingWorkPerDimension * field.vector.dimensions *
                                   values.vectors.size()));
    std::string codes;
    for (const Vector& vector : values.vectors)
      AppendCode(vector, codes, CodeKindOf(schema_, field));
    RETURN_IF_ERROR(AddPosting(PlainTerm(TermKind::kVector), std::move(codes), postings));
  }
  for (const auto& [term, value] : postings) entry.terms.emplace_back(term);
  return OkStatus();
}

Status Describer::AddTags(const Field& field, const FieldValues& values, Postings& postings) {
  const auto add = [&](std::string_view tag) -> Status {
    RETURN_IF_ERROR(records_.Spend(kSplittingWorkPerByte * (tag.size() + 1)));
    if (tag.empty() && !field.indexes_empty) return OkStatus();
    const std::string word =
        field.is_case_sensitive ? std::string(tag) : StoredCase(schema_.format, LowerCase(tag));
    return AddPosting(WordTerm(TermKind::kWord, word), WordPosting::Encode(word, {}), postings);
  };
  for (const std::string_view text : values.strings) RETURN_IF_ERROR(SplitTags(field, text, add));
  return OkStatus();
}

Result<std::uint64_t> Describer::AddWords(const Field& field, const FieldValues& values,
                                          Postings& postings) {
  using Positions = std::map<std::string, std::vector<std::uint32_t>>;
  Positions words, stems;
  std::uint64_t count = 0;
  const auto add = [&](std::string word, std::uint32_t position) -> Status {
    if (words.size() > kPostingsPerDocumentMax) return TooManyPostings();
    const auto [at, is_new] = words.try_emplace(StoredCase(schema_.format, std::move(word)));
    // A position is held for the word and for its stem, in vectors that grow by doubling.
    RETURN_IF_ERROR(
        memory_.Hold(4 * sizeof position + (is_new ? kBytesPerTerm + at->first.size() : 0)));
    at->second.push_back(position);
    ++count;
    return OkStatus();
  };
  for (const std::string& text : values.strings)
    RETURN_IF_ERROR(records_.Spend(kSplittingWorkPerByte * (text.size() + 1)));
  RETURN_IF_ERROR(analyzer_.SplitValues(field, values.strings, add));
  for (const auto& [word, positions] : words) {
    RETURN_IF_ERROR(AddPosting(WordTerm(TermKind::kWord, word),
                               WordPosting::Encode(word, positions), postings));
    if (!field.has_stems) continue;
    ASSIGN_OR_RETURN(std::string stem, analyzer_.StemOf(word));
    if (stem == word) continue;
    std::vector<std::uint32_t>& of_stem = stems[std::move(stem)];
    of_stem.insert(of_stem.end(), positions.begin(), positions.end());
  }
  for (auto& [stem, positions] : stems) {
    std::ranges::sort(positions);
    RETURN_IF_ERROR(AddPosting(WordTerm(TermKind::kStem, stem),
                               WordPosting::Encode(stem, positions), postings));
  }
  return count;
}

Status Describer::AddPlaces(const FieldValues& values, Postings& postings) {
  if (schema_.format < IndexFormat::kLowerCase) return OkStatus();
  for (std::size_t i = 0; i + 1 < values.numbers.size(); i += 2) {
    const auto square = types::geo::SquareAt({values.numbers[i], values.numbers[i + 1]});
    RETURN_IF_ERROR(AddPosting(PlaceTerm(types::geo::CodeOf(square)), {}, postings));
  }
  return OkStatus();
}

Status Describer::AddPosting(std::string term, std::string value, Postings& postings) {
  if (postings.contains(term)) return records_.Spend(kTermWork / 4);
  if (++new_postings_ > kPostingsPerDocumentMax) return TooManyPostings();
  RETURN_IF_ERROR(records_.Spend(kTermWork));
  RETURN_IF_ERROR(memory_.Hold(kBytesPerTerm + 2 * term.size() + value.size()));
  postings.emplace(std::move(term), std::move(value));
  return OkStatus();
}

}  // namespace beachdb::search
