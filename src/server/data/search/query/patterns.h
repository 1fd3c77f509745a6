// Decides which words fit a pattern.
#pragma once

#include <string_view>

#include "search/query/context.h"
#include "search/query/query.h"
#include "search/query/word_scan.h"

namespace beachdb::search {

// Judges a word in the form in which the index stores it, and counts the work. Returns
// kInvalidArgument if that would take too long.
Result<WordVerdict> JudgeWord(QueryContext& context, const clause::Pattern& pattern,
                              std::string_view word);

}  // namespace beachdb::search
