// Maintains a replica of the database under test. The replica starts as a checkpoint and has its
// own directory and options. It receives every later write, but flushes and compacts at its own
// random times. It must produce the same results as the original.
//
// The class is not thread-safe. The Environment in `options` and `comparison` must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/random.h"
#include "beachdb/db.h"
#include "tests/engine/metamorphic/comparison.h"
#include "tests/engine/model/model.h"

namespace beachdb::metamorphic {

class Follower {
 public:
  Follower(Db db, std::string path, Options options, std::uint64_t seed, Comparison& comparison)
      : db_(std::move(db)),
        path_(std::move(path)),
        options_(std::move(options)),
        random_(seed),
        comparison_(comparison) {}

  // Applies a batch that was written to the original database. It must succeed or fail as `outcome`
  // did.
  void Write(const WriteBatch& batch, const WriteOptions& options, const Status& outcome);
  // Ingests `entries`, which the original database loaded as `tables` table files.
  void Load(const std::map<std::string, std::string>& entries, std::uint64_t tables);
  // Compares the whole replica with the model and closes it. This must be the last call.
  void End(const Model& model);

 private:
  void Live();

  Db db_;
  const std::string path_;
  const Options options_;
  Random random_;
  Comparison& comparison_;
  std::uint64_t loads_ = 0;
};

}  // namespace beachdb::metamorphic
