// Implements the commands that write Redis's snapshot file, and SHUTDOWN.
#include <cstdint>
#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/saving/saves.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

// Runs SAVE. It waits for the saver without occupying a thread.
Status SaveAndWait(Call& call) {
  constexpr std::uint64_t kPollInterval = 5 * kMillisecond;
  // A node of release 0.5.0 forwards the command, and asks only for a sync.
  if (call.in_turn()) {
    call.reply.Ok();
    return call.Write({Change::What::kSync});
  }
  Saves& saves = *call.service.saves;
  std::uint64_t& awaited = call.pipeline.evaluation.awaited_save;
  if (awaited == 0) awaited = saves.Request(Saves::Cause::kSave);
  const std::optional<Status> outcome = saves.OutcomeOf(awaited);
  if (!outcome) return call.Postpone(kPollInterval);
  awaited = 0;
  if (outcome->ok()) return call.ReplyOk();
  if (saves.is_closed()) return TryAgain("the server is stopping");
  // The cause may name a key or a path.
  const bool sees_cause = call.user().May(Right::kRead, "");
  return InvalidArgument("the save has failed: " +
                         (sees_cause ? outcome->error().message() : "see the server's log"));
}

// On a standalone server, the request follows the commit, so the file has the command's
// transaction. A node of a cluster runs the command outside the sequencer.
Status StartBackgroundSave(Call& call, const char* reply) {
  Saves& saves = *call.service.saves;
  RETURN_IF_ERROR(saves.CheckNoneRuns());
  if (call.in_turn()) RETURN_IF_ERROR(call.Write({Change::What::kSync}));
  call.AfterCommit([&saves] { saves.Request(Saves::Cause::kBackgroundSave); });
  return Call::Replied(call.reply.Word(reply));
}

Status BackgroundSave(Call& call) {
  if (call.args.size() > (call.Is(1, "schedule") ? 2 : 1)) return SyntaxError();
  const bool is_in_transaction = call.index() != call.pipeline.next;
  return StartBackgroundSave(
      call, is_in_transaction ? "Background saving scheduled" : "Background saving started");
}

Status RewriteAppendOnlyFiles(Call& call) {
  if (!call.service.saves->rewrites_append_only_files()) {
    return InvalidArgument(
        "the server writes append-only files only with appendonly yes, and under Redis's name or "
        "with a redis.conf: run BGSAVE, and copy dbfilename");
  }
  return StartBackgroundSave(call, "Background append only file rewriting started");
}

Status LastSave(Call& call) { return call.ReplyInteger(call.service.saves->report().saved_at); }

// Runs SHUTDOWN. RESP clients get no reply, because they treat the closed connection as success.
// If the stop saves, their connection therefore stays open until the file is complete.
Status Shutdown(Call& call) {
  using enum Saves::AtStop;
  Saves::AtStop choice = kDefault;
  OptionParser::Group saving;
  for (OptionParser options(call.args, 1); !options.done();) {
    if (options.TakeFlag("save", &saving)) {
      choice = kSave;
    } else if (options.TakeFlag("nosave", &saving)) {
      choice = kNoSave;
    } else if (!options.TakeFlag("now") && !options.TakeFlag("force")) {
      return SyntaxError();
    }
  }
  call.service.logger.Info("SHUTDOWN from " +
                           call.service.clients.InfoOf(call.pipeline.connection).address);
  call.service.saves->ChooseAtStop(choice);
  if (choice == kSave && !call.service.saves->SavesAtStop())
    return InvalidArgument("the server is already stopping without a save: start it, and run SAVE");
  call.service.host.AskToStop();
  call.session().closing = true;
  if (!protocol::IsResp(call.pipeline.client.dialect)) return call.ReplyOk();
  call.session().awaits_final_save =
      call.service.saves->SavesAtStop() && !call.service.load.is_running;
  return OkStatus();
}

}  // namespace

std::span<const CommandRow> SavingCommands() {
  using enum Route;
  constexpr const char* kBackgroundCost =
      "O(1), and O(b) in the background for b bytes in all keys and values";
  static constexpr CommandRow kCommands[] = {
      {{.name = "save", .arity = 1, .route = kMaintenance, .run = SaveAndWait},
       {.summary = "Writes all databases to the file dbfilename, and waits until it is complete.",
        .cost = kAllValuesCost}},
      {{.name = "bgsave",
        .arity = -1,
        .route = kWrite,
        .run = BackgroundSave,
        .flags = kOnlyReads,
        .special = Special::kStartsSave},
       {.syntax = "[SCHEDULE]",
        .summary = "Starts to write all databases to the file dbfilename.",
        .cost = kBackgroundCost}},
      {{.name = "bgrewriteaof",
        .arity = 1,
        .route = kWrite,
        .run = RewriteAppendOnlyFiles,
        .flags = kOnlyReads,
        .special = Special::kStartsSave},
       {.summary = "Works like BGSAVE if the server has appendonly yes.", .cost = kBackgroundCost}},
      {{.name = "lastsave", .arity = 1, .route = kRead, .run = LastSave},
       {.summary = "Returns the Unix time of the file dbfilename, or of the start.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "shutdown", .arity = -1, .route = kSession, .run = Shutdown, .flags = kAdmin},
       {.syntax = "[NOSAVE|SAVE]",
        .summary = "Makes all writes durable and stops the server. SAVE also writes dbfilename.",
        .cost = "One sync of the log, and the cost of SAVE if it saves"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
