// Returns keys of a running server to their earlier contents, unless they have changed again.
//
// Small keys form batches. A batch takes two round trips: one reads the digests, and one writes
// each key on the condition of its digest. Any other key is watched, compared in pages, staged, and
// then replaced in a transaction.
//
// Thread safety: none. Limits: it holds one batch, and one plain string or a few parts of a large
// key. Errors: a refused or damaged key gets KeyOutcome::kFailed. A function fails only if the
// server or the source of the contents stays unavailable, or if the server can write nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "types/transfer/contents.h"
#include "undo/decision.h"
#include "undo/live_server.h"

namespace beachdb::undo {

struct RecoveryOptions {
  bool is_dry_run = true;  // A dry run reports the same outcomes, but writes nothing.
  TtlChoice ttl = TtlChoice::kKeep;
  std::uint64_t seed = 0;  // It must differ between runs.
  // Receives each key once, in no particular order.
  std::function<void(const KeyChange&, const KeyResult&)> report;
  std::function<void(std::uint64_t bytes)> on_staged = [](std::uint64_t /*bytes*/) {};
  // The next two functions are optional. The first runs before the live state of each batch or
  // single key is read. The second sees each decision until the key is first written, and returns
  // its result, or one without a write.
  std::function<Status(const KeyChange& first)> prepare = {};
  std::function<Result<KeyResult>(const KeyChange&, const Decision&)> review = {};
};

// The reply of BEACH.DIGEST. For a large key, the text of the digest only names the kind of value,
// and its time is the expiry time of the key.
struct LiveKey {
  static Result<LiveKey> Parse(const Answer& answer);

  bool is_large() const { return digest.text.starts_with("large-"); }

  types::Digest digest;
  std::uint64_t now_ms = 0;  // by the server's expiry clock
};

class KeyRecovery {
 public:
  KeyRecovery(LiveServer& server, RecoveryOptions options)
      : server_(server), options_(std::move(options)), random_(options_.seed) {}

  // Recovers the key now or later. Its contents need to be readable only during the call.
  Status Add(KeyChange change);
  // Recovers the keys that are still waiting. Call it after the last Add.
  Status Flush();

 private:
  struct Job {
    enum class State : std::uint8_t { kBatched, kAlone, kDone };

    KeyChange change;
    State state = State::kBatched;
    std::optional<KeyResult> sent = {};  // the result of the latest write, whose reply may be lost
    Request replace = {};                // completes the staged value, if there is one
  };

  Status TryBatch();
  // Handles the answer to BEACH.DIGEST, and returns the key's write, which may be empty.
  Result<Request> PlanBatchedWrite(Job& job, const Answer& digest);
  Status RecoverAlone(Job& job);
  // Returns kConflict if the key has changed during the attempt.
  Status TryAlone(Job& job);
  Result<Decision> DecideAndReview(const Job& job, const LiveKey& live) const;
  // Finishes the job unless the decision needs a write. Returns whether it has done so.
  bool FinishWithoutWrite(Job& job, const Decision& decision) const;
  void Finish(Job& job, const KeyResult& result) const;

  LiveServer& server_;
  const RecoveryOptions options_;
  Random random_;
  std::vector<Job> batch_;  // All its keys are in one database.
  std::size_t batch_bytes_ = 0;
};

}  // namespace beachdb::undo
