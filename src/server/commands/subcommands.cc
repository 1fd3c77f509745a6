#include "commands/subcommands.h"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/command_docs.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

std::string InCapitals(std::string_view name) {
  std::string capitals(name);
  for (char& c : capitals) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return capitals;
}

}  // namespace

Result<std::string_view> CheckSubcommand(const Call& call) {
  const CommandSpec& spec = *call.command.spec;
  const SubcommandDoc* const doc = FindSubcommand(spec, call.args[1]);
  if (doc == nullptr) {
    return InvalidArgument(fmt::format("unknown subcommand '{}'. Try {} HELP.",
                                       EscapeBytes(call.args[1]), InCapitals(spec.name)));
  }
  if (!FitsArity(doc->arity, call.args))
    return WrongArity(fmt::format("{}|{}", spec.name, doc->name));
  if ((doc->flags & kDocAdmin) != 0) RETURN_IF_ERROR(call.CheckAdmin());
  return doc->name;
}

Status ReplyHelp(Call& call) {
  const CommandSpec& spec = *call.command.spec;
  const std::span<const SubcommandDoc> docs = SubcommandsOf(spec);
  call.reply.Array(1 + 2 * docs.size());
  call.reply.Word(InCapitals(spec.name) + " has these subcommands:");
  for (const SubcommandDoc& doc : docs) {
    call.reply.Word(InCapitals(doc.name) + (*doc.syntax != 0 ? " " : "") + doc.syntax);
    call.reply.Word(std::string("    ") + doc.summary);
  }
  return OkStatus();
}

}  // namespace beachdb::service
