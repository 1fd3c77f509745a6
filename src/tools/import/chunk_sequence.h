// Checks the chunks of collections in the input of `beach load`. Each chunk must be well formed,
// and the chunks of a collection must be complete and consecutive.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "beachdb/write_batch.h"
#include "types/metadata.h"

namespace beachdb::tools {

class ChunkSequence {
 public:
  // Checks the next operations of the input, and returns kInvalidArgument if they are invalid.
  Status Check(const WriteBatch& batch);
  // Returns true if the last chunk of a collection has yet to come.
  bool is_within_collection() const { return open_.has_value(); }
  // Returns kInvalidArgument if the input must not end here.
  Status CheckEnd() const;

 private:
  struct Open {
    std::string key;
    types::Type type = types::Type::kHash;
    std::uint64_t next_part = 0;
  };
  std::optional<Open> open_;
};

}  // namespace beachdb::tools
