// Decides whether a word is within a few edits of another. An edit inserts, deletes or replaces one
// character of UTF-8, or one byte that belongs to no character.
//
// A library for edit distances compares whole strings. This code also finds the point at which a
// word has become hopeless, so that a scan of the sorted words can skip most of them.
#pragma once

#include <cstdint>
#include <string_view>

#include "search/query/query.h"
#include "search/query/word_scan.h"

namespace beachdb::search {

// Adds the number of its comparisons to `steps`.
WordVerdict JudgeFuzzily(const clause::Fuzzy& fuzzy, std::string_view word, std::uint64_t& steps);

}  // namespace beachdb::search
