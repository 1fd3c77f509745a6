#include "rdb_keys/command_rewriter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "types/transfer/follow_state.h"

namespace beachdb::rdb_keys {
namespace {

// Returns the option of SET that has the time format of a command, or an empty string.
std::string_view TimeFormatOf(std::string_view command) {
  constexpr std::pair<std::string_view, std::string_view> kFormats[] = {
      {"expire", "ex"},      {"pexpire", "px"}, {"expireat", "exat"},
      {"pexpireat", "pxat"}, {"setex", "ex"},   {"psetex", "px"}};
  for (const auto& [name, format] : kFormats) {
    if (name == command) return format;
  }
  return {};
}

bool IsTimeOption(std::string_view lower) {
  return lower == "ex" || lower == "px" || lower == "exat" || lower == "pxat";
}

// Returns the command that clients send for a form that Redis's search replicates, or an empty
// string. Some releases put an underscore before the name.
std::string_view PublicIndexCommandOf(std::string_view command) {
  constexpr std::pair<std::string_view, std::string_view> kForms[] = {
      {"ft._createifnx", "FT.CREATE"},      {"ft._alterifnx", "FT.ALTER"},
      {"ft._dropindexifx", "FT.DROPINDEX"}, {"ft._dropifx", "FT.DROPINDEX"},
      {"ft._aliasaddifnx", "FT.ALIASADD"},  {"ft._aliasdelifx", "FT.ALIASDEL"},
      {"ft.aliasupdate", "FT.ALIASUPDATE"}};
  if (command.starts_with('_')) command.remove_prefix(1);
  for (const auto& [form, name] : kForms) {
    if (form == command) return name;
  }
  return {};
}

}  // namespace

Status CommandRewriter::AddExpiry(std::string_view option, std::string_view number) {
  const std::optional<std::int64_t> parsed = protocol::ParseInteger(number);
  std::int64_t ms = parsed.value_or(0);
  if (!parsed || __builtin_mul_overflow(ms, option.starts_with('p') ? 1 : 1000, &ms) ||
      __builtin_add_overflow(ms, option.ends_with("at") ? 0 : now_ms_, &ms)) {
    return Error(Code::kInvalidArgument, "'" + EscapeBytes(number) + "' is not an expiry time");
  }
  expiry_ =
      std::to_string(types::HoldExpiry(static_cast<std::uint64_t>(std::max<std::int64_t>(ms, 1))));
  words_.emplace_back(expiry_);
  return OkStatus();
}

Status CommandRewriter::AddTtlOption(protocol::Arguments options) {
  for (std::size_t i = 0; i < options.size(); ++i) {
    const std::string option = protocol::Lower(options[i]);
    if (IsTimeOption(option) && i + 1 < options.size()) {
      words_.emplace_back("PXAT");
      RETURN_IF_ERROR(AddExpiry(option, options[++i]));
    } else if (option == "ifeq" || option == "ifne" || option == "ifdeq" || option == "ifdne") {
      ++i;
    } else if (option != "nx" && option != "xx" && option != "get") {
      words_.push_back(options[i]);
    }
  }
  return OkStatus();
}

// RESTORE key ttl payload [options]
Status CommandRewriter::RewriteRestore(protocol::Arguments command) {
  const bool is_absolute = std::any_of(command.begin() + 4, command.end(),
                                       [](auto option) { return protocol::Is(option, "absttl"); });
  words_ = {"RESTORE", command[1]};
  if (command[2] == "0") {
    words_.emplace_back("0");
  } else {
    RETURN_IF_ERROR(AddExpiry(is_absolute ? "pxat" : "px", command[2]));
  }
  words_.insert(words_.end(), {command[3], "REPLACE", "ABSTTL"});
  return OkStatus();
}

// Redis replicates an approximate trim of XADD or XTRIM as an exact one, but keeps its LIMIT, which
// a replica ignores. KEEPREF names the default behaviour.
void CommandRewriter::RewriteStreamTrim(protocol::Arguments command) {
  words_ = {command[0], command[1]};
  std::size_t i = 2;
  while (i < command.size()) {
    const std::string option = protocol::Lower(command[i]);
    const bool has_value = i + 1 < command.size();
    if (option == "keepref") {
      ++i;
    } else if (option == "limit" && has_value) {
      i += 2;
    } else if (option == "nomkstream" || option == "delref" || option == "acked") {
      words_.push_back(command[i++]);
    } else if (option == "idmp" || option == "idmpauto") {
      const std::size_t end = std::min(i + (option == "idmp" ? 3 : 2), command.size());
      while (i < end) words_.push_back(command[i++]);
    } else if ((option == "maxlen" || option == "minid") && has_value) {
      words_.push_back(command[i++]);
      if (command[i] == "=" && i + 1 < command.size()) ++i;
      words_.push_back(command[i++]);
    } else {
      break;
    }
  }
  words_.insert(words_.end(), command.begin() + static_cast<std::ptrdiff_t>(i), command.end());
}

// Redis 8 replicates the deletions of the documents by themselves, and adds _FORCEKEEPDOCS. The old
// FT.DROP deletes the documents unless it has KEEPDOCS.
void CommandRewriter::RewriteDropIndex(protocol::Arguments command) {
  const std::string option = command.size() > 2 ? protocol::Lower(command[2]) : "";
  const bool is_old_drop = protocol::Lower(command[0]).ends_with("_dropifx");
  words_ = {"FT.DROPINDEX", command[1]};
  if (option == "dd" || (is_old_drop && !option.ends_with("keepdocs"))) words_.emplace_back("DD");
}

Result<protocol::Arguments> CommandRewriter::Rewrite(protocol::Arguments command,
                                                     std::uint64_t now_ms) {
  now_ms_ = now_ms;
  const std::string lower = protocol::Lower(command[0]);
  const std::string_view name = lower;  // A view compares the sizes first.
  const std::size_t size = command.size();
  const std::string_view time_format = TimeFormatOf(name);
  // The script cache is not data. Clients send a script again when the server replies NOSCRIPT.
  if (name == "ping" || name == "replconf" || name == "script") return protocol::Arguments();
  if (name == "eval" || name == "evalsha") {
    return Error(Code::kNotSupported,
                 "Redis replicates this script instead of its effects, because its option "
                 "lua-replicate-commands is off");
  }
  if (name == "bf.loadchunk")
    return Error(Code::kNotSupported, "the Bloom filter has the bit layout of Redis");
  const std::string_view index_command = PublicIndexCommandOf(name);
  if (index_command == "FT.DROPINDEX" && size > 1) {
    RewriteDropIndex(command);
  } else if (!index_command.empty()) {
    words_.assign(command.begin(), command.end());
    words_[0] = index_command;
  } else if (name == "set" && size > 3) {
    words_.assign(command.begin(), command.begin() + 3);
    RETURN_IF_ERROR(AddTtlOption(command.subspan(3)));
  } else if (name == "msetex" && size > 2) {
    const auto keys = static_cast<std::size_t>(protocol::ParseInteger(command[1]).value_or(0));
    const protocol::Arguments pairs = command.first(2 + 2 * std::min(keys, size / 2 - 1));
    words_.assign(pairs.begin(), pairs.end());
    RETURN_IF_ERROR(AddTtlOption(command.subspan(pairs.size())));
  } else if (name.ends_with("setex") && !time_format.empty() && size == 4) {
    words_ = {"SET", command[1], command[3], "PXAT"};
    RETURN_IF_ERROR(AddExpiry(time_format, command[2]));
  } else if (!time_format.empty() && size >= 3) {
    words_ = {"PEXPIREAT", command[1]};
    RETURN_IF_ERROR(AddExpiry(time_format, command[2]));
  } else if ((name == "restore" || name == "restore-asking") && size >= 4) {
    RETURN_IF_ERROR(RewriteRestore(command));
  } else if ((name == "xadd" || name == "xtrim") && size > 2) {
    RewriteStreamTrim(command);
  } else {
    return command;
  }
  return protocol::Arguments(words_);
}

}  // namespace beachdb::rdb_keys
