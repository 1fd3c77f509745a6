// Successive commands of one connection that go the same way, with room for their replies. It is
// what travels between a reactor, the sequencer and the pools.
//
//   state       means                          left by
//   kWaiting    in a queue                     Take: a worker; Abandon: its reactor
//   kTaken      being run, or on its way back  Abandon; Send, for a further trip; Requeue
//   kAbandoned  its reactor has answered       -
//
// Thread safety: the commands do not change once it was sent, and may be read by all. The rest
// belongs to whoever has it; who abandons it never has it again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shared_atomic.h"
#include "protocol/reply.h"
#include "service/budget.h"
#include "service/command_spec.h"
#include "service/login.h"
#include "service/work.h"

namespace beachdb::service {

class OpenScans;
struct Suspension;
struct Watch;

struct Command {
  const CommandSpec* spec =
      nullptr;           // nullptr: it is answered already, and its one argument is the reply
  std::uint32_t id = 0;  // of its frame
  std::uint8_t database = 0;
  bool buffered = false;
  bool looks_up = false;
  std::uint32_t members = 0;          // EXEC: so many commands behind it are its transaction
  std::shared_ptr<Watch> watch = {};  // WATCH, EXEC
  // Its place in the pipeline.
  std::uint32_t first_arg = 0;
  std::uint32_t arg_count = 0;
  std::uint32_t first_lookup = 0;
};

class Pipeline {
 public:
  // A fair share of a turn.
  static constexpr std::size_t kCommandsMax = 1024;
  static constexpr std::size_t kBytesMax = 256u << 10;  // of arguments; of replies on one trip

  Pipeline(std::uint64_t connection_id, Budget& budget,
           std::shared_ptr<ConnectionMemory> owner = nullptr,
           Charge::Kind kind = Charge::Kind::kTransient)
      : connection(connection_id), charge_(budget, std::move(owner), kind) {}

  // Charges and allocates the memory that Add or AddAllOf needs, or returns TRYAGAIN.
  Status Reserve(Arguments args);
  Status ReserveFor(const Pipeline& other);
  // Copies the arguments, keys as they are stored (keyspace.h).
  void Add(Command command, Arguments args);
  void AddAllOf(const Pipeline& other);
  // Empty again, with the memory that it had, unless that is much.
  void Clear();
  void Account();  // tells the budget
  Charge& charge() { return charge_; }

  const std::vector<Command>& commands() const { return commands_; }
  Arguments ArgsOf(const Command& command) const {
    return Arguments(args_).subspan(command.first_arg, command.arg_count);
  }
  // The command behind command i and its members.
  std::size_t After(std::size_t i) const { return i + 1 + commands_[i].members; }
  // The keys that its commands are going to look up, in their order.
  std::size_t lookups() const { return lookups_.size(); }
  std::string_view Lookup(std::size_t i) const { return args_[lookups_[i]]; }
  bool Holds(std::string_view bytes) const;
  std::size_t size() const {
    return bytes_.size() + args_.size() * sizeof(std::string_view) +
           commands_.size() * sizeof(Command);
  }
  bool done() const { return next == commands_.size(); }

  void Send() { state_.store(State::kWaiting); }
  // Returns a taken pipeline to a queue. Returns false if it was abandoned.
  bool Requeue();
  bool Take();  // false: it was abandoned
  // True: nobody has taken it, or ever will.
  bool Abandon() { return state_.exchange(State::kAbandoned) == State::kWaiting; }
  bool abandoned() const { return state_.load(std::memory_order_relaxed) == State::kAbandoned; }

  // Answers command i with an error in place of running it.
  void Refuse(std::size_t i, const Error& why, std::string& out) const;

  // Of its session, when it was begun.
  const std::uint64_t connection;
  protocol::Dialect dialect = protocol::Dialect::kResp2;
  Login login;
  std::shared_ptr<FailedLogins> failed_logins;  // for Route::kPassword
  std::shared_ptr<OpenScans> scans;
  Route route = Route::kRead;
  bool unordered = false;
  bool closed = false;        // takes no more commands
  std::uint64_t timeout = 0;  // nanoseconds for a trip

  // What running it has left.
  std::size_t next = 0;  // the first command without a reply
  std::string replies;
  WorkClass work_class = WorkClass::kShort;  // the class of command `next`
  std::shared_ptr<Suspension> suspension;    // the state of command `next` between two slices
  bool rights_changed = false;  // The user's rights have changed since the commands were admitted.
  struct Selection {
    std::size_t command;
    std::uint8_t database;
  };
  std::optional<Selection> selected;  // the latest SELECT of a committed transaction
  UserRef verified;                   // whose password it has
  struct Timing {
    std::uint64_t sent = 0;
    std::uint64_t taken = 0;
    std::uint64_t run = 0;  // when its last command had run
    std::size_t slowest = 0;
    std::uint64_t slowest_nanos = 0;
    std::string explanation = {};  // of that one, if it was slow
  } timing;

 private:
  enum class State : std::uint32_t { kWaiting, kTaken, kAbandoned };
  enum class Keys : std::uint8_t { kAsSent, kAsStored };
  void Append(Command command, Arguments args, Keys keys);
  // Moves bytes_ to a buffer of this capacity, and points args_ at the new buffer.
  void SetByteCapacity(std::size_t capacity);
  // Grows bytes_ if it cannot take `bytes` more.
  void EnsureByteCapacity(std::size_t bytes);
  // Returns the memory that the pipeline uses if its buffers have these capacities.
  std::size_t MemoryWith(std::size_t command_capacity, std::size_t arg_capacity,
                         std::size_t byte_capacity) const;
  // Reserves space for this many more commands, arguments and bytes, by doubling the buffers that
  // are too small. Returns TRYAGAIN if the budget does not allow it.
  Status Reserve(std::size_t commands, std::size_t args, std::size_t bytes);
  // Works like Reserve, but with less spare capacity. It is used when doubling was refused.
  Status ReserveTightly(std::size_t commands, std::size_t args, std::size_t bytes);

  std::vector<Command> commands_;
  std::vector<char> bytes_;
  std::vector<std::string_view> args_;
  std::vector<std::uint32_t> lookups_;  // places in args_
  SharedAtomic<State> state_{State::kTaken};
  Charge charge_;
};
using PipelineRef = std::shared_ptr<Pipeline>;

}  // namespace beachdb::service
