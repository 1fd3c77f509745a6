// The operations of the campaign's clients, and the checks that a correct cluster passes. Every
// write carries a unique ID, so each value that a client sees names the write that produced it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace beachdb::cluster_test {

struct ClientOperation {
  static constexpr std::uint64_t kNever = UINT64_MAX;

  // All operations on one key have the same type.
  enum class Type : std::uint8_t {
    kList,      // A write appends "ID;", and `number` is the new length. A read returns `text`.
    kCounter,   // A write increments. `number` is the new value, or the value that was read.
    kRegister,  // A write stores its ID. `number` is the ID that a read found, or 0 for nil.
    kExpiring,  // This is a register that is written once, with a TTL.
    kChannel,   // A write publishes its ID. A read is the delivery of `number` to subscriber `id`.
  };
  enum class Outcome : std::uint8_t { kDone, kNotApplied, kUnknown };

  Type type = Type::kRegister;
  std::string key = {};
  bool writes = false;
  std::uint64_t id = 0;
  Outcome outcome = Outcome::kDone;
  // These times come from a counter. The operations of one pipeline have the same `called`.
  std::uint64_t called = 0;
  std::uint64_t returned = kNever;
  std::uint64_t number = 0;
  std::string text = {};
  bool stale = false;      // a read of a list after READONLY
  std::string about = {};  // the node, the simulated time and the reply, for failure messages
};

// Returns a description of the first violation, or an empty string. It checks that:
//
//   - an acknowledged write is applied exactly once, a refused one never, and any other at most
//   once;
//   - the operations on each key are linearizable, and a pipeline runs in order;
//   - a stale read returns an earlier state of its key;
//   - an expired key never comes back;
//   - no subscriber gets a message twice, or a message that was refused.
//
// REQUIRES: the operations of a pipeline are in order, and the last operation on each list is a
// successful read that began after all other operations had returned.
std::string FindViolation(const std::vector<ClientOperation>& history);

}  // namespace beachdb::cluster_test
