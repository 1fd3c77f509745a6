// The messages that the coordinators of a sharded cluster exchange, in frames for
// ShardFrame::To::kNode. A message is the varint of its position in NodeMessage, followed by its
// fields (see server_base/codec.h). Any message may be lost or repeated.
// docs/internals/formats/shards.md specifies them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server_base/shard_status.h"
#include "server_base/slots.h"
#include "service/stored_options.h"

namespace beachdb::sharding {

// A shard's leader asks a member to flush its replica, and to reserve space for the children.
struct PrepareSplit {
  cluster::ShardNumber shard = 0;

  friend bool operator==(const PrepareSplit&, const PrepareSplit&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.shard); }
};

// A shard's leader tells a node that the shard will never need this generation of its replica.
struct RemovalNotice {
  cluster::ShardNumber shard = 0;
  std::uint64_t generation = 0;

  friend bool operator==(const RemovalNotice&, const RemovalNotice&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.shard, self.generation); }
};

// The steps of a shard in a backup, in their order (see backup_job.h).
enum class BackupStep : std::uint8_t { kFlush, kHold, kConfirm, kUpload, kEnd };

// The node that runs a backup asks a shard's leader for a step. It repeats the request until it
// asks for the next step.
struct BackupRequest {
  std::uint64_t attempt = 0;
  cluster::ShardNumber shard = 0;
  BackupStep step = BackupStep::kFlush;
  std::string address = {};   // of the store
  std::uint64_t hold_ms = 0;  // The hold ends by itself after this time.
  std::uint64_t time_ms = 0;  // of the backup; it is set from kConfirm on

  friend bool operator==(const BackupRequest&, const BackupRequest&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.attempt, self.shard, self.step, self.address, self.hold_ms, self.time_ms);
  }
};

// The leader answers each request with its progress, and also reports each change of that.
struct BackupReply {
  enum class State : std::uint8_t {
    kWorking,
    kInterrupted,  // Another attempt may succeed.
    kRefused,      // The address or the credentials are wrong.
    kFailed,
  };

  std::uint64_t attempt = 0;
  cluster::ShardNumber shard = 0;
  BackupStep next = BackupStep::kFlush;  // All earlier steps are done.
  State state = State::kWorking;
  std::string problem = {};   // is set unless the state is kWorking
  std::string database = {};  // the UUID; it is set after kFlush
  // The remaining fields are set after kUpload.
  std::uint64_t base = 0;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::uint64_t new_files = 0;
  std::uint64_t new_bytes = 0;

  friend bool operator==(const BackupReply&, const BackupReply&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.attempt, self.shard, self.next, self.state, self.problem, self.database, self.base,
          self.files, self.bytes, self.new_files, self.new_bytes);
  }
};

// The leader of one shard tells all nodes the options that the shard has stored.
struct OptionsNotice {
  std::vector<service::OptionValue> values;

  friend bool operator==(const OptionsNotice&, const OptionsNotice&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.values); }
};

// Stands for a report that equals the sender's previous one.
struct Heartbeat {
  std::uint32_t checksum = 0;  // the CRC-32C of that report's message

  friend bool operator==(const Heartbeat&, const Heartbeat&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.checksum); }
};

// A node tells all nodes how many slots it serves (see readiness.h).
struct ServingNotice {
  std::uint64_t slots = 0;

  friend bool operator==(const ServingNotice&, const ServingNotice&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.slots); }
};

// New kinds go at the end.
using NodeMessage =
    std::variant<cluster::ShardsReport, cluster::ShardStep, PrepareSplit, RemovalNotice,
                 BackupRequest, BackupReply, OptionsNotice, Heartbeat, ServingNotice>;

std::string EncodeNodeMessage(const NodeMessage& message);
// Returns nullopt if the message is malformed or of an unknown kind. ShardMap::NoteReport checks
// the values in a report.
std::optional<NodeMessage> DecodeNodeMessage(std::string_view bytes);

}  // namespace beachdb::sharding
