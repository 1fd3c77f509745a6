// Copies the commands that this node receives to the connections that have sent MONITOR. Each of
// them has a bounded buffer, so a slow monitor never delays a command.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "service/command_spec.h"
#include "service/keyspace.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::service {

class Monitors {
 public:
  explicit Monitors(Service& service) : service_(service) {}

  void Add(std::uint64_t connection) EXCLUDES(mu_);
  void Remove(std::uint64_t connection) EXCLUDES(mu_);
  bool empty() const { return count_.load(std::memory_order_relaxed) == 0; }

  // Returns the text that describes a command, without the time. It omits passwords, and shortens
  // very long commands. Returns an empty string for a command that monitors must not see.
  static std::string Describe(const CommandSpec& spec, Arguments args, KeyForm form, int database,
                              std::string_view source);
  // Adds a result of Describe, with the current time, to the buffer of every monitor.
  void Show(std::string_view description) EXCLUDES(mu_);
  // Returns the encoded lines in the monitor's buffer, and empties it. Returns nullopt if the
  // buffer has overflowed, and the caller must then close the connection.
  std::optional<std::string> Take(std::uint64_t connection) EXCLUDES(mu_);

 private:
  struct Buffer {
    explicit Buffer(Budget& budget) : charge(budget) {}
    std::string lines;
    bool overflowed = false;
    Charge charge;
  };

  Service& service_;
  std::atomic<std::size_t> count_{0};
  Mutex mu_;
  std::map<std::uint64_t, Buffer> buffers_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
