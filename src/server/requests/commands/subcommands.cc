#include "commands/subcommands.h"

#include <string>

#include <fmt/format.h>

#include "base/try.h"
#include "service/command_docs.h"
#include "service/errors.h"

namespace beachdb::service {

Result<std::string_view> CheckSubcommand(const Call& call) {
  ASSIGN_OR_RETURN(const SubcommandDoc* const doc,
                   ResolveSubcommand(*call.command.spec, call.args));
  if ((doc->flags & kDocAdmin) != 0) RETURN_IF_ERROR(call.CheckAdmin());
  return doc->name;
}

Error WrongSubcommandOptions(const Call& call) {
  return InvalidArgument(
      fmt::format("unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  call.args[1], InCapitals(call.command.spec->name)));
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
