// Draws questions for FT.HYBRID. Each also asks FT.SEARCH for the two rankings, which the other
// questions compare with brute force, and merges them itself.
#pragma once

#include <vector>

#include "tests/server/search/questions.h"

namespace beachdb::search_model {

// Appends some questions for each vector field. Lifetime: the index must outlive them.
void AddHybridQuestions(Random& random, const Index& index, std::vector<Question>& questions);

}  // namespace beachdb::search_model
