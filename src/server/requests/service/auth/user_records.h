// The users as the database stores them. The records count as stored options, so Raft replicates
// them, and the first shard passes them on to the others (see sharded/shared_state.h).
// docs/internals/formats/users.md specifies them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "beachdb/result.h"

namespace beachdb::service {

class Call;

// Says how a user logs in, and what it may do. The fields have the meaning of those of User.
struct UserDefinition {
  std::string name;
  bool is_enabled = true;
  bool accepts_certificate = false;
  bool accepts_any_password = false;
  std::string password_hash = {};
  std::vector<std::string> password_digests = {};  // ascending
  bool admin = false;
  bool scripts = false;
  std::vector<std::string> reads = {};
  std::vector<std::string> writes = {};
  std::string rules = {};  // If it is not empty, it replaces the four fields above.

  friend bool operator==(const UserDefinition&, const UserDefinition&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.name, self.is_enabled, self.accepts_certificate, self.accepts_any_password,
          self.password_hash, self.password_digests, self.admin, self.scripts, self.reads,
          self.writes, self.rules);
  }
};

struct StoredUser {
  UserDefinition definition;
  std::uint64_t epoch = 0;  // see User::epoch

  friend bool operator==(const StoredUser&, const StoredUser&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.definition, self.epoch); }
};

// Describes the latest change of the users.
struct UserRevision {
  std::uint64_t number = 0;   // It increases with each change, and is 0 before the first.
  std::uint64_t cluster = 0;  // the ID of the cluster that has made the change, or 0
  bool is_by_command = false;
  // A command has ended the open access, and a node without users may not know that yet.
  bool awaits_open_nodes = false;
  // The fingerprints of the configured definitions that commands have replaced, oldest first.
  std::vector<std::uint64_t> superseded = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.number, self.cluster, self.is_by_command, self.awaits_open_nodes, self.superseded);
  }
};

struct StoredUsers {
  UserRevision revision;
  std::vector<StoredUser> users = {};  // in the order of their names

  static void Fields(auto& self, auto& visit) { visit(self.revision, self.users); }
};

// A compare-and-set of the stored users.
struct UserUpdate {
  bool empty() const { return written.empty() && deleted.empty(); }

  std::uint64_t expected = 0;  // the number of the revision that it follows
  UserRevision revision = {};
  std::vector<StoredUser> written = {};
  std::vector<std::string> deleted = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.expected, self.revision, self.written, self.deleted);
  }
};

// Returns the users of one state of the database. If their revision has the number `known`, it
// returns only that revision.
Result<StoredUsers> ReadStoredUsers(const Db& db, std::uint64_t known);
// Stores the update and returns true, or returns false if the users have another revision.
Result<bool> UpdateStoredUsers(Call& call, const UserUpdate& update);

}  // namespace beachdb::service
