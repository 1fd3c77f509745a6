#include "scripts/context.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "base/strings.h"

namespace beachdb::scripts {

void* Context::Allocate(void* context, void* block, std::size_t old_size, std::size_t new_size) {
  Context& self = *static_cast<Context*>(context);
  if (new_size == 0) {
    self.bytes_ -= old_size;
    self.blocks.Free(block, old_size);
    return nullptr;
  }
  void* moved = nullptr;
  if (new_size <= old_size || self.Admits(new_size - old_size))
    moved = self.blocks.Resize(block, old_size, new_size);
  if (moved == nullptr) {
    self.has_refused_ = true;
    self.StopForMemory();
    return nullptr;
  }
  self.bytes_ += new_size - old_size;
  return moved;
}

bool Context::Admits(std::size_t more) {
  if (host == nullptr) return true;
  if (more > memory_max_ || bytes_ + more > refuse_at_) {
    StopForMemory();
    return must_allocate;
  }
  // A run that has stopped needs no claim, because Stop has limited its growth.
  if (bytes_ + more > claim_at_ && !stop_) {
    const std::size_t claim = std::max(bytes_ + more - claim_at_, kClaimBytes);
    if (const Status claimed = host->ClaimMemory(claim); !claimed.ok()) {
      Stop(claimed.error());
      return must_allocate;
    }
    claim_at_ += claim;
  }
  if (bytes_ + more > collect_at_ && collected_state != nullptr)
    lua_requestgc(collected_state, CollectIfNeeded);
  // Counting allocations bounds every library function whose time is proportional to its result.
  constexpr std::uint64_t kAllocationWork = 32;
  Count(kAllocationWork + more);
  return true;
}

void Context::Begin(Host& run_host, std::size_t memory_max) {
  host = &run_host;
  dialect = protocol::Dialect::kResp2;
  random.reset();
  error_line = 0;
  must_allocate = false;
  unreported_ = 0;
  memory_max_ = memory_max;
  bytes_max_ = bytes_ + memory_max;
  refuse_at_ = bytes_max_ + memory_max;
  claim_at_ = bytes_ + kClaimBytes;
  NoteCollection();
}

Status Context::End() {
  Report();
  host = nullptr;
  collected_state = nullptr;
  bytes_max_ = refuse_at_ = collect_at_ = SIZE_MAX;
  constexpr std::size_t kKeptBytes = 32u << 10;
  if (buffer.capacity() > kKeptBytes) std::string().swap(buffer);
  if (numbers.capacity() > kKeptBytes) std::string().swap(numbers);
  if (args.capacity() * sizeof(std::string_view) > kKeptBytes) decltype(args)().swap(args);
  return stop_ ? Status(*std::exchange(stop_, std::nullopt)) : OkStatus();
}

void Context::Stop(const Error& error) {
  if (stop_) return;
  stop_ = error;
  // A library function cannot see that the run has stopped, so let its allocations fail soon. The
  // margin lets most functions finish, which keeps the state usable.
  constexpr std::size_t kMargin = 4u << 20;
  refuse_at_ = std::min(refuse_at_, bytes_ + kMargin);
}

void Context::StopAtLimit(std::string_view what) {
  Stop(Error(Code::kNotSupported,
             "ERR the script " + std::string(what) + ", and its writes were undone"));
}

void Context::StopForMemory() {
  if (stop_) return;
  Stop(Error(Code::kNotSupported,
             "ERR the script needed more than " + FormatBytes(memory_max_) +
                 " (script-memory), and its writes were undone: split it, or raise that option"));
}

bool Context::Report() {
  if (stop_) return false;
  const Status spent = host->Spend(std::exchange(unreported_, 0));
  if (!spent.ok()) Stop(spent.error());
  return spent.ok();
}

void Context::NoteCollection() {
  if (bytes_ > bytes_max_) StopForMemory();
  collect_at_ = bytes_ + std::max(bytes_left() / 2, memory_max_ / 16);
}

void Raise(lua_State* lua) {
  lua_error(lua);
  std::abort();  // lua_error does not return.
}

void Raise(lua_State* lua, const char* message) {
  luaL_where(lua, 1);
  lua_pushstring(lua, message);
  lua_concat(lua, 2);
  Raise(lua);
}

void RaiseIfStopped(lua_State* lua) {
  Context& context = ContextOf(lua);
  context.must_allocate = false;
  if (!context.stopped()) return;
  lua_pushnil(lua);
  Raise(lua);
}

void RaiseLimit(lua_State* lua, std::string_view what) {
  ContextOf(lua).StopAtLimit(what);
  lua_pushnil(lua);
  Raise(lua);
}

void RequireMemory(lua_State* lua, std::uint64_t bytes) {
  Context& context = ContextOf(lua);
  if (bytes <= context.bytes_left()) return;
  CollectGarbage(lua);
  if (bytes > context.bytes_left()) context.StopForMemory();
  RaiseIfStopped(lua);
}

void CollectGarbage(lua_State* lua) {
  Context& context = ContextOf(lua);
  context.Count(context.bytes() / 2);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  context.NoteCollection();
}

void CollectIfNeeded(lua_State* lua) {
  const Context& context = ContextOf(lua);
  if (context.NeedsCollection() && !context.stopped()) CollectGarbage(lua);
}

bool PushField(lua_State* lua, std::string_view name, int type) {
  PushString(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

std::optional<std::int64_t> ExactInteger(double number) {
  if (!(number >= -0x1p63 && number < 0x1p63) || std::trunc(number) != number) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

}  // namespace beachdb::scripts
