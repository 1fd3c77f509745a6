// Replaces the keys of beachd with those in a snapshot of Redis.
//
// If beachd has keys, they may be the only copy that is left. The snapshot then first goes to a
// SnapshotFile, and is checked there. The keys are deleted only after that, and the file stays
// until beachd has stored all of it. At every moment, beachd or the file thus holds a complete
// copy.
//
// This class is not thread-safe. An object copies one snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/cli/consent.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/follow_target.h"

namespace beachdb::tools {

struct SnapshotSource {
  RdbInput::Read read;
  std::uint64_t size = 0;    // 0 if it is not known
  bool may_be_empty = true;  // whether a snapshot without keys may replace the keys of beachd
  // Is called regularly while the file is read instead of the source.
  std::function<void()> keep_alive = [] {};
};

// A local file that holds a snapshot of Redis until beachd has stored all of it. It lies in
// $TMPDIR, or in /var/tmp, and only its owner can read it.
//
// This class is not thread-safe. Its errors have the code kShutDown, because the follower would
// take kIoError for a lost connection.
class SnapshotFile {
 public:
  // The ID and the offset of the position determine the name, so a later run finds the file.
  explicit SnapshotFile(const FollowPosition& position);
  ~SnapshotFile();
  SnapshotFile(const SnapshotFile&) = delete;
  SnapshotFile& operator=(const SnapshotFile&) = delete;

  // Call one of the next two functions first. Create replaces an existing file. Open returns false
  // if this user has no such file.
  Status Create();
  Result<bool> Open();

  Status Append(std::string_view bytes);
  // Makes the file durable.
  Status Sync();
  // Returns the size, and makes Read start at the beginning.
  Result<std::uint64_t> Rewind();
  // Reads the next bytes. Returns their number, or 0 at the end.
  Result<std::size_t> Read(std::span<char> out);
  // Removes the file, if it exists. A failure is only printed, because it harms no data.
  void Remove() const;

  const std::string& path() const { return path_; }

 private:
  Error Failed(const char* doing) const;

  const std::string path_;
  int fd_ = -1;
};

// No hash field counts as expired at this time, because Redis may still extend its TTL.
inline constexpr std::uint64_t kBeforeAllExpiriesMs = 0;

class SnapshotCopy {
 public:
  // `position` is the stored position, and is kept up to date. REQUIRES: the target is claimed.
  SnapshotCopy(FollowTarget& target, FollowPosition& position, IfUnsupported if_unsupported,
               FollowReport& report)
      : target_(target), position_(position), if_unsupported_(if_unsupported), report_(report) {}

  // Copies the snapshot. The last write stores `complete`, with the snapshot's selected database
  // and number of skipped items. The earlier writes store it with the phase kCopying.
  Status Copy(const SnapshotSource& source, const FollowPosition& complete);
  // Completes an interrupted Copy if its file is on this machine, and sets the phase kFollowing.
  Status Resume();
  // These two functions keep the position and all other keys. Update stores the keys of `input`,
  // and calls `on_key` for each. Run applies commands.
  Status Update(RdbInput& input, const std::function<void(std::string_view)>& on_key);
  Status Run(std::uint64_t database, std::span<const Client::Words> commands);

 private:
  // Holds encoded commands, and the offsets at which they can be divided.
  struct Batch {
    std::string commands;
    std::vector<std::size_t> bounds = {0};
  };

  // Adds the keys of `input` to the batch, and stores the batch with `position` whenever it is
  // full.
  Status AddKeys(RdbInput& input, Batch& batch, const FollowPosition& position,
                 const std::function<void(std::string_view)>& on_key);
  Status Download(const SnapshotSource& source, SnapshotFile& file);
  Status CheckAndLoad(const SnapshotSource& source, SnapshotFile& file, FollowPosition complete);
  Status Load(RdbInput& input, std::uint64_t size, FollowPosition complete);
  // Stores the commands in `commands` that lie between consecutive `bounds`. They may exceed a
  // limit of the server only together, so a refused batch is halved. Only the last part stores
  // `position` with its own phase.
  Status StoreBatch(std::string_view commands, std::span<const std::size_t> bounds,
                    const FollowPosition& position);

  FollowTarget& target_;
  FollowPosition& position_;
  IfUnsupported if_unsupported_;
  FollowReport& report_;
  std::uint64_t received_ = 0;  // the bytes that the current pass has read
  bool has_written_ = false;    // true once the old keys are deleted
};

// Stores the keys, libraries and indexes of `input` in a sharded cluster, with the ordinary
// commands of `beach load`. Calls `on_key` for each key. REQUIRES: the connection uses database 0.
Status StoreInShards(Remote& cluster, RdbInput& input, Consent& consent,
                     const std::function<void(std::string_view)>& on_key);

}  // namespace beachdb::tools
