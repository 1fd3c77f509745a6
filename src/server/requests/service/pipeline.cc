#include "service/pipeline.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "protocol/words.h"
#include "service/session/cursors.h"
#include "service/write/watches.h"

namespace beachdb::service {

namespace {

// Gives the vector the new capacity, which may be smaller than its current one.
template <typename T>
void SetCapacity(std::vector<T>& vector, std::size_t capacity) {
  if (capacity == vector.capacity()) return;
  std::vector<T> resized;
  resized.reserve(capacity);
  std::move(vector.begin(), vector.end(), std::back_inserter(resized));
  vector.swap(resized);
}

}  // namespace

void Pipeline::SetByteCapacity(std::size_t capacity) {
  std::vector<char> resized;
  resized.reserve(capacity);
  resized.assign(bytes_.begin(), bytes_.end());
  for (std::string_view& arg : args_)
    arg = {resized.data() + (arg.data() - bytes_.data()), arg.size()};
  bytes_.swap(resized);
}

void Pipeline::EnsureByteCapacity(std::size_t bytes) {
  if (bytes_.size() + bytes <= bytes_.capacity()) return;
  SetByteCapacity(std::max(bytes_.size() + bytes, 2 * bytes_.size()));
}

std::size_t Pipeline::MemoryWith(std::size_t command_capacity, std::size_t arg_capacity,
                                 std::size_t byte_capacity) const {
  return sizeof *this + byte_capacity + replies.capacity() + command_capacity * sizeof(Command) +
         arg_capacity * (sizeof(std::string_view) + sizeof lookups_[0]);
}

// Grows the buffers by less than the usual doubling. It tries to leave spare capacity of 1/2 of the
// size, then 1/4, and so on, and uses the first amount that fits the memory budget. The spare
// capacity is always a fraction of the size, which keeps the cost of copying amortised.
//
// A buffer that has more spare capacity than that is shrunk, so that its unused space cannot keep
// another buffer from growing. Only the new capacities count against the budget, because the old
// buffers are freed before this function returns.
Status Pipeline::ReserveTightly(std::size_t commands, std::size_t args, std::size_t bytes) {
  constexpr std::size_t kDivisorMax = 1024;
  for (std::size_t divisor = 2; divisor <= kDivisorMax; divisor *= 2) {
    const auto capacity_for = [divisor](const auto& vector, std::size_t more) {
      const std::size_t needed = vector.size() + more;
      const std::size_t wanted = needed + needed / divisor;
      return needed <= vector.capacity() ? std::min(wanted, vector.capacity()) : wanted;
    };
    const std::size_t command_capacity = capacity_for(commands_, commands);
    const std::size_t arg_capacity = capacity_for(args_, args);
    const std::size_t byte_capacity = capacity_for(bytes_, bytes);
    if (!charge_.TrySet(MemoryWith(command_capacity, arg_capacity, byte_capacity))) continue;
    SetCapacity(commands_, command_capacity);
    SetCapacity(args_, arg_capacity);
    if (byte_capacity != bytes_.capacity()) SetByteCapacity(byte_capacity);
    return OkStatus();
  }
  const auto least = [](std::size_t needed) { return needed + needed / kDivisorMax; };
  return charge_.Refusal(MemoryWith(least(commands_.size() + commands), least(args_.size() + args),
                                    least(bytes_.size() + bytes)));
}

Status Pipeline::Reserve(std::size_t commands, std::size_t args, std::size_t bytes) {
  const auto new_capacity = [](const auto& vector, std::size_t more) -> std::size_t {
    return vector.size() + more <= vector.capacity()
               ? 0
               : std::max(vector.size() + more, 2 * vector.size());
  };
  const std::size_t command_capacity = new_capacity(commands_, commands);
  const std::size_t arg_capacity = new_capacity(args_, args);
  const std::size_t allocated = new_capacity(bytes_, bytes) + command_capacity * sizeof(Command) +
                                arg_capacity * (sizeof(std::string_view) + sizeof lookups_[0]);
  if (allocated == 0) return OkStatus();
  // A small request in an empty pipeline must never be refused, so it skips the check of the memory
  // budget. The check could fail even then, because an empty pipeline keeps its old buffers for
  // reuse and they still count against the budget.
  const bool is_small =
      commands_.empty() && bytes + args * sizeof(std::string_view) <= Budget::kSmall;
  if (!is_small && !charge_.TrySet(charge_.bytes() + allocated)) {
    // The memory budget does not allow doubling the buffers. An ordinary pipeline can continue in a
    // new pipeline, but a queued transaction must stay in one piece, so try a smaller increase for
    // it.
    if (charge_.kind() == Charge::Kind::kRetained) return ReserveTightly(commands, args, bytes);
    // The connection's input or its queued transaction holds the same bytes.
    return charge_.Refusal(2 * bytes + args * (sizeof(std::string_view) + sizeof lookups_[0]));
  }
  EnsureByteCapacity(bytes);
  commands_.reserve(command_capacity);
  args_.reserve(arg_capacity);
  Account();
  return OkStatus();
}

Status Pipeline::Reserve(Arguments args) {
  std::size_t bytes = args.size() * PrefixOf(0, "").size();
  for (const std::string_view arg : args) bytes += arg.size();
  const bool has_room = commands_.size() < commands_.capacity() &&
                        args_.size() + args.size() <= args_.capacity() &&
                        bytes_.size() + bytes <= bytes_.capacity();
  return has_room ? OkStatus() : Reserve(1, args.size(), bytes);
}

Status Pipeline::ReserveFor(const Pipeline& other) {
  constexpr std::size_t kExecBytes = 8;
  return Reserve(1 + other.commands_.size(), 1 + other.args_.size(),
                 kExecBytes + other.bytes_.size() + other.args_.size() * PrefixOf(0, "").size());
}

Status Pipeline::ReserveFor(const Pipeline& other, std::size_t i, std::size_t more_bytes) {
  const Command& last = other.commands_[other.After(i) - 1];
  const std::size_t args = last.first_arg + last.arg_count - other.commands_[i].first_arg;
  return Reserve(other.After(i) - i, args,
                 other.SizeOf(i) + args * PrefixOf(0, "").size() + more_bytes);
}

void Pipeline::Append(Command command, Arguments args, KeyForm form) {
  std::size_t bytes = args.size() * PrefixOf(0, "").size();
  for (const std::string_view arg : args) bytes += arg.size();
  EnsureByteCapacity(bytes);
  const CommandSpec* const spec = command.spec;
  command.first_arg = static_cast<std::uint32_t>(args_.size());
  command.arg_count = static_cast<std::uint32_t>(args.size());
  command.first_lookup = static_cast<std::uint32_t>(lookups_.size());
  command.looks_up = spec != nullptr && spec->LooksUp(args);
  const KeyIndexes key_indexes = spec != nullptr ? spec->KeysOf(args) : KeyIndexes();
  command.first_key = static_cast<std::uint32_t>(key_indexes.first);
  for (std::size_t i = 0, key = key_indexes.Front(); i < args.size(); ++i) {
    const std::size_t begin = bytes_.size();
    if (i == key && i != 0) {
      key = key_indexes.After(i);
      if (command.looks_up) lookups_.push_back(static_cast<std::uint32_t>(args_.size()));
      const std::string_view prefix = PrefixOf(command.database, args[i]);
      if (form == KeyForm::kAsSent && !prefix.empty())
        bytes_.insert(bytes_.end(), prefix.begin(), prefix.end());
    }
    bytes_.insert(bytes_.end(), args[i].begin(), args[i].end());
    args_.emplace_back(bytes_.data() + begin, bytes_.size() - begin);
  }
  // Commands on one key, such as those on the fields of a hash, share one lookup.
  if (const std::size_t own = command.first_lookup;
      own > 0 && own + 1 == lookups_.size() && Lookup(own) == Lookup(own - 1)) {
    lookups_.pop_back();
    --command.first_lookup;
  }
  commands_.push_back(std::move(command));
}

void Pipeline::Add(Command command, Arguments args) {
  Append(std::move(command), args, KeyForm::kAsSent);
}

void Pipeline::AddStored(Command command, Arguments args) {
  Append(std::move(command), args, KeyForm::kAsStored);
}

void Pipeline::AddAllOf(const Pipeline& other) {
  for (const Command& command : other.commands_)
    Append(command, other.ArgsOf(command), KeyForm::kAsStored);
}

void Pipeline::SetShard(std::shared_ptr<Shard> target) {
  shard = target.get();
  shard_owner_ = std::move(target);
}

void Pipeline::Clear() {
  const auto clear = [is_large = charge_.bytes() > 4 * Budget::kSmall](auto& container) {
    container.clear();
    if (is_large) container.shrink_to_fit();
  };
  clear(commands_);
  clear(bytes_);
  clear(args_);
  clear(lookups_);
  clear(replies);
  next = 0;
  closed = client.rights_changed = false;
  reads = {};
  routing = {};
  evaluation = {};
  clear(outcome.tickets);
  outcome = {.tickets = std::move(outcome.tickets)};
  Account();
}

void Pipeline::Account() {
  charge_.Set(MemoryWith(commands_.capacity(), args_.capacity(), bytes_.capacity()));
}

bool Pipeline::Holds(std::string_view bytes) const {
  return std::less_equal()(bytes_.data(), bytes.data()) &&
         std::less()(bytes.data(), bytes_.data() + bytes_.size());
}

bool Pipeline::Requeue() {
  State taken = State::kTaken;
  return state_.compare_exchange_strong(taken, State::kWaiting);
}

bool Pipeline::Take() {
  State waiting = State::kWaiting;
  return state_.compare_exchange_strong(waiting, State::kTaken);
}

void Pipeline::Refuse(std::size_t i, const Error& why, std::string& out) const {
  const Command& command = commands_[i];
  // If the refused command is a WATCH, the client may already have sent the EXEC that relies on it.
  // Mark the watch as broken, so that the EXEC aborts instead of running with unwatched keys.
  // A refused EXEC leaves it intact, because it runs again if its turn fails to commit.
  if (command.watch != nullptr && command.spec->is(Special::kWatch)) command.watch->broken = true;
  // A refused BEACH.NEXT may already have advanced its scan past a page that the client will never
  // get. Close the scan, so that the client cannot continue and silently miss those keys.
  if (client.scans != nullptr && command.spec != nullptr && command.spec->is(Special::kScanNext)) {
    client.scans->Close(protocol::ParseInteger(ArgsOf(command)[1]).value_or(0));
  }
  protocol::Reply reply(out, client.dialect);
  reply.Begin();
  command.spec == nullptr ? reply.Raw(ArgsOf(command)[0]) : reply.Failure(why);
  reply.End(command.id);
}

}  // namespace beachdb::service
