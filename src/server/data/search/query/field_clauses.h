// Parses the clauses on TAG, NUMERIC, GEO and VECTOR fields.
#pragma once

#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/query/query.h"
#include "search/query/query_text.h"

namespace beachdb::search {

// These functions continue after `@field:{`, `@field:[`, `@field` and `ismissing(`.
Result<Clause> ParseTags(QueryText& text, FieldNumber field);
Result<Clause> ParseBrackets(QueryText& text, FieldNumber field);
Result<Clause> ParseComparison(QueryText& text, FieldNumber field);
Result<Clause> ParseMissing(QueryText& text);

// Take the arguments of the options FILTER and GEOFILTER from `rest`, and return their clause.
Result<Clause> TakeNumericFilter(Words& rest, const Schema& schema);
Result<Clause> TakeGeoFilter(Words& rest, const Schema& schema);

// Returns an error unless the field has this type.
Status RequireFieldType(const Field& field, FieldType type);
// Returns the error for a search for an empty value in a field without INDEXEMPTY.
Error EmptyIsNotIndexed();
// Returns a glob that matches only `literal`.
std::string EscapeGlob(std::string_view literal);
// Takes `w'pattern'`, and returns the pattern as a glob.
Result<std::string> TakeWildcard(QueryText& text);

}  // namespace beachdb::search
