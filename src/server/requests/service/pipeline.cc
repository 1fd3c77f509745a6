#include "service/pipeline.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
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

// The processor itself detects that a longer buffer is read in order.
void PrefetchStart(const void* begin, std::size_t size) {
  constexpr std::size_t kLineBytes = 64, kBytesMax = 32 * kLineBytes;
  for (std::size_t at = 0; at < std::min(size, kBytesMax); at += kLineBytes)
    __builtin_prefetch(static_cast<const char*>(begin) + at);
}

}  // namespace

void Pipeline::SetByteCapacity(std::size_t capacity) {
  auto resized = capacity == 0 ? nullptr : std::make_unique_for_overwrite<char[]>(capacity);
  std::copy_n(bytes_.get(), bytes_size_, resized.get());
  for (std::string_view& arg : args_)
    arg = {resized.get() + (arg.data() - bytes_.get()), arg.size()};
  bytes_.swap(resized);
  bytes_capacity_ = capacity;
}

void Pipeline::EnsureByteCapacity(std::size_t bytes) {
  if (bytes_size_ + bytes <= bytes_capacity_) return;
  SetByteCapacity(std::max(bytes_size_ + bytes, 2 * bytes_size_));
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
    const auto capacity_for = [divisor](std::size_t needed, std::size_t capacity) {
      const std::size_t wanted = needed + needed / divisor;
      return needed <= capacity ? std::min(wanted, capacity) : wanted;
    };
    const std::size_t command_capacity =
        capacity_for(commands_.size() + commands, commands_.capacity());
    const std::size_t arg_capacity = capacity_for(args_.size() + args, args_.capacity());
    const std::size_t byte_capacity = capacity_for(bytes_size_ + bytes, bytes_capacity_);
    if (!charge_.TrySet(MemoryWith(command_capacity, arg_capacity, byte_capacity))) continue;
    SetCapacity(commands_, command_capacity);
    SetCapacity(args_, arg_capacity);
    if (byte_capacity != bytes_capacity_) SetByteCapacity(byte_capacity);
    return OkStatus();
  }
  const auto least = [](std::size_t needed) { return needed + needed / kDivisorMax; };
  return charge_.Refusal(MemoryWith(least(commands_.size() + commands), least(args_.size() + args),
                                    least(bytes_size_ + bytes)));
}

Status Pipeline::Reserve(std::size_t commands, std::size_t args, std::size_t bytes) {
  const auto new_capacity = [](std::size_t size, std::size_t more, std::size_t capacity) {
    return size + more <= capacity ? 0 : std::max(size + more, 2 * size);
  };
  const std::size_t command_capacity =
      new_capacity(commands_.size(), commands, commands_.capacity());
  const std::size_t arg_capacity = new_capacity(args_.size(), args, args_.capacity());
  const std::size_t allocated = new_capacity(bytes_size_, bytes, bytes_capacity_) +
                                command_capacity * sizeof(Command) +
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
  return HasSpaceFor(args) ? OkStatus() : Reserve(1, args.size(), StoredBytesMax(args));
}

Status Pipeline::ReserveFor(const Pipeline& other) {
  constexpr std::size_t kExecBytes = 8;
  return Reserve(1 + other.commands_.size(), 1 + other.args_.size(),
                 kExecBytes + other.bytes_size_ + other.args_.size() * kDatabasePrefixSize);
}

Status Pipeline::ReserveFor(const Pipeline& other, std::size_t i, std::size_t more_bytes) {
  const Command& last = other.commands_[other.After(i) - 1];
  const std::size_t args = last.first_arg + last.arg_count - other.commands_[i].first_arg;
  return Reserve(other.After(i) - i, args,
                 other.SizeOf(i) + args * kDatabasePrefixSize + more_bytes);
}

void Pipeline::Append(Command&& added, Arguments args, KeyForm form) {
  EnsureByteCapacity(StoredBytesMax(args));
  Command& command = commands_.emplace_back(std::move(added));
  const CommandSpec* const spec = command.spec;
  command.first_arg = static_cast<std::uint32_t>(args_.size());
  command.arg_count = static_cast<std::uint32_t>(args.size());
  command.first_lookup = static_cast<std::uint32_t>(lookups_.size());
  command.looks_up = spec != nullptr && spec->LooksUp(args);
  const KeyIndexes key_indexes = spec != nullptr ? spec->KeysOf(args) : KeyIndexes();
  command.first_key = static_cast<std::uint32_t>(key_indexes.first);
  char* end = bytes_.get() + bytes_size_;
  const auto append = [&end](std::string_view bytes) { end += bytes.copy(end, bytes.size()); };
  for (std::size_t i = 0, key = key_indexes.Front(); i < args.size(); ++i) {
    const char* const begin = end;
    if (i == key && i != 0) {
      key = key_indexes.After(i);
      if (command.looks_up) lookups_.push_back(static_cast<std::uint32_t>(args_.size()));
      if (form == KeyForm::kAsSent) append(PrefixOf(command.database, args[i]));
    }
    append(args[i]);
    args_.emplace_back(begin, end);
  }
  bytes_size_ = static_cast<std::size_t>(end - bytes_.get());
  // Commands on one key, such as those on the fields of a hash, share one lookup.
  if (const std::size_t own = command.first_lookup;
      own > 0 && own + 1 == lookups_.size() && EqualBytes(Lookup(own), Lookup(own - 1))) {
    lookups_.pop_back();
    --command.first_lookup;
  }
}

void Pipeline::AddAllOf(const Pipeline& other) {
  for (const Command& command : other.commands_)
    Append(Command(command), other.ArgsOf(command), KeyForm::kAsStored);
}

void Pipeline::Prefetch() const { PrefetchStart(this, sizeof *this); }

void Pipeline::PrefetchBuffers() const {
  PrefetchStart(commands_.data(), commands_.size() * sizeof(Command));
  PrefetchStart(args_.data(), args_.size() * sizeof(std::string_view));
  PrefetchStart(bytes_.get(), bytes_size_);
  PrefetchStart(lookups_.data(), lookups_.size() * sizeof lookups_[0]);
  PrefetchStart(replies.data(), 1);
}

void Pipeline::SetShard(std::shared_ptr<Shard> target) {
  shard = target.get();
  shard_owner_ = std::move(target);
}

void Pipeline::Clear() {
  commands_.clear();
  args_.clear();
  lookups_.clear();
  replies.clear();
  bytes_size_ = 0;
  next = 0;
  closed = client.rights_changed = false;
  reads = {};
  routing = {};
  evaluation = {};
  outcome.Clear();
  if (charge_.bytes() > 4 * Budget::kSmall) {
    commands_.shrink_to_fit();
    args_.shrink_to_fit();
    lookups_.shrink_to_fit();
    replies.shrink_to_fit();
    outcome.tickets.shrink_to_fit();
    SetByteCapacity(0);
  }
  Account();
}

void Pipeline::Account() {
  charge_.Set(MemoryWith(commands_.capacity(), args_.capacity(), bytes_capacity_));
}

bool Pipeline::Requeue() {
  State taken = State::kTaken;
  return state_.compare_exchange_strong(taken, State::kWaiting);
}

bool Pipeline::Take() {
  State waiting = State::kWaiting;
  return state_.compare_exchange_strong(waiting, State::kTaken);
}

bool Pipeline::MayWrite(std::size_t i) const {
  const CommandSpec* const spec = commands_[i].spec;
  if (spec == nullptr || !spec->is(Special::kExec)) return spec != nullptr && spec->writes();
  for (std::size_t member = i + 1; member < After(i); ++member) {
    const CommandSpec* const queued = commands_[member].spec;
    if (queued != nullptr && queued->route != Route::kRead) return true;
  }
  return false;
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
