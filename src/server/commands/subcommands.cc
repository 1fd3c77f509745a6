#include "commands/subcommands.h"

#include <string>

#include "base/try.h"
#include "service/command_docs.h"

namespace beachdb::service {

Result<std::string_view> CheckSubcommand(const Call& call) {
  ASSIGN_OR_RETURN(const SubcommandDoc* const doc,
                   ResolveSubcommand(*call.command.spec, call.args));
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
