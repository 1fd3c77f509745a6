// Opens a corrupted database, reads all its data through every read API, and classifies the
// outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/engine/damage/sample.h"

namespace beachdb {

// Describes how a sample was corrupted.
struct Damage {
  std::string what;                // for example "flip bit 3 at offset 77"
  std::vector<std::string> files;  // the corrupted files; an error must name one of them
  Image image;                     // the directory after the corruption
  // If not null, the database may return this older state instead of reporting the corruption.
  const Model* older = nullptr;
  // The maximum number of gets that may return an error. By default there is no limit.
  std::size_t failing_gets_max = SIZE_MAX;
  // If true, the database is also compacted and read again. A compaction must not hide corruption.
  bool compact = false;
  // If true, tables are partitioned. A compaction then reads neither the filter nor the header and
  // trailer of the index, so it may repair their corruption by replacing the table.
  bool partitioned = false;
};

enum class Outcome : std::uint8_t {
  kDetected,  // open, a read or Verify reported a corrupted file, and no result was wrong
  kHarmless,  // there was no error, and all results were correct
  kOlder,     // there was no error, and all results matched Damage::older
  kWrong,     // anything else
};

struct Verdict {
  Outcome outcome = Outcome::kHarmless;
  std::string why;  // the first error, or a description of the wrong result
};

Verdict Judge(const Sample& sample, const Damage& damage);

}  // namespace beachdb
