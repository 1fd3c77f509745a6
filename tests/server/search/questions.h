// Draws searches and aggregations, and judges their replies by brute force.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "tests/server/model/wire.h"
#include "tests/server/search/clauses.h"

namespace beachdb::search_model {

using server_model::Response;
using Matches = std::vector<const Document*>;

// The state of the database in which the questions were asked.
struct Facts {
  const Keys& keys;
  const Corpus& corpus;
};

struct Question {
  // Returns a random question. Lifetime: the index must outlive it.
  static Question Draw(Random& random, const Index& index);
  // Returns a random question for scores. An expired document counts in the statistics of BM25
  // until its cleanup, so no key or field may have a TTL.
  static Question ForScores(Random& random, const Index& index);
  // Returns a question for the keys of all documents.
  static Question ForAllKeys(const Index& index);
  // Returns a question for the order or the nearest neighbours of all documents, for each field
  // that has them. The server answers these without the matchers of a filter.
  static std::vector<Question> WithoutFilter(Random& random, const Index& index);

  std::vector<Words> commands;
  Clause filter;
  Words kinds;  // of the question and of its clauses
  // Returns what is wrong with the RESP2 replies to the commands, or an empty string. It gets the
  // documents that pass the filter.
  std::function<std::string(std::span<const Response>, const Matches&, const Facts&)> judge;
};

}  // namespace beachdb::search_model
