// The beachd that `beach follow` writes to, through the command BEACH.FOLLOW.
//
// Each request is safe to repeat, so the functions retry until the server answers. They return
// kBusy if another follower has taken over. Only HasKeys and HasData can return kIoError. This
// class is not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/client.h"
#include "beachdb/result.h"
#include "protocol/request.h"
#include "tools/beach/large_strings.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {

// The progress of a migration. The server stores it in the same write as the data.
struct FollowPosition {
  enum class Phase : std::uint8_t {
    kNone,       // No migration has started.
    kCopying,    // The copy is incomplete, and needs a snapshot. `offset` is that of the latest.
    kFollowing,  // The server holds the state of Redis at `offset`.
    kFinishing,  // Some expiry times may be released, so no further command may be applied.
  };
  Phase phase = Phase::kNone;
  std::string id = {};  // the replication ID of Redis, or the LiveState of a live copy
  std::uint64_t offset = 0;
  std::uint64_t database = 0;  // the database that the replication stream has selected
  std::string source = {};     // the address of Redis
  std::uint64_t skipped = 0;   // the items of the snapshot and the writes that the copy lacks

  bool is_live() const { return id.starts_with('{'); }
  bool operator==(const FollowPosition&) const = default;
};

// These functions convert between a position and its stored text. A null holds no position.
std::string EncodeFollowPosition(const FollowPosition& position);
Result<FollowPosition> DecodeFollowPosition(const Answer& answer);

// Returns a random word that distinguishes this run of a migration from all others.
std::string NewRunName();
inline constexpr std::string_view kTakenOver =
    "another run has taken over, so this one has stopped";
// This timeout lets a migration leave a node of beachd that hangs.
inline constexpr std::uint32_t kBeachdTimeoutMs = 60'000;

class FollowTarget {
 public:
  static Result<FollowTarget> Connect(const Common& common);

  // A sharded cluster refuses BEACH.FOLLOW, so only the functions from HasKeys on work with it.
  bool is_sharded() const { return is_sharded_; }
  Remote& remote() { return *remote_; }

  Result<FollowPosition> ReadPosition();
  // Returns true also if a follower has stopped between its Claim and its first Apply.
  Result<bool> HasRecord();
  // Makes this process the only client that can write, and returns the stored position.
  Result<FollowPosition> Claim();
  // Runs the commands that AppendFollowedCommand has encoded, and stores the position, atomically
  // and durably. An error means that nothing was changed. REQUIRES: Claim has succeeded.
  Status Apply(std::string_view commands, const FollowPosition& position);
  // Gives all keys their real expiry times. Calls `on_step` regularly.
  // REQUIRES: the stored phase is kFinishing.
  Status ReleaseTtls(const std::function<void()>& on_step);
  // Removes the position, so that the server accepts other writers again.
  // REQUIRES: Claim has succeeded.
  Status End();

  Result<bool> HasKeys();
  // Returns whether the server has keys, indexes or function libraries. A snapshot replaces all.
  Result<bool> HasData();
  Result<bool> HasCommand(std::string_view name);
  // Returns whether the command or one of its subcommands writes.
  Result<bool> IsWriteCommand(std::string_view name);
  // Returns the largest size of the commands of one Apply.
  std::uint64_t bytes_max() const;
  const SizeLimits& limits() const { return limits_; }

 private:
  struct Command {
    bool exists = false;
    bool writes = false;
  };

  FollowTarget() = default;

  Result<Answer> Ask(const Client::Words& words);
  Result<Command> LookUp(std::string_view name);
  std::string NewToken();

  std::unique_ptr<Remote> remote_;
  bool is_sharded_ = false;
  SizeLimits limits_;
  std::string name_ = NewRunName();
  std::uint64_t tokens_made_ = 0;
  std::string token_;                                     // the token that the server has stored
  std::map<std::string, Command, std::less<>> commands_;  // the results of LookUp
};

// Returns the error for a write that Apply has refused. `advice` is appended to the message.
Error RefusedWrite(const Error& refusal, std::string_view write, std::string_view advice);

// Returns the error for a copy of `source` that would delete data without the user's permission.
Error RefusedDeletion(const FollowPosition& position, std::string_view source,
                      std::string_view target = "beachd");

// Appends a command and its database to the argument of FollowTarget::Apply.
void AppendFollowedCommand(std::string& commands, std::uint64_t database,
                           protocol::Arguments words);

}  // namespace beachdb::tools
