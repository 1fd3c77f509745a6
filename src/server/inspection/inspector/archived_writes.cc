// Lists the writes of a key that the archive holds, each with the command that undoes it.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "archive/restore/moment.h"
#include "base/try.h"
#include "history/command_text.h"
#include "inspector/archive_search.h"
#include "inspector/views.h"
#include "net/address.h"
#include "objects/open_store.h"
#include "service/errors.h"

namespace beachdb::inspector {
namespace {

struct WritesPage {
  history::KeyQuery query;
  // The position of the key's newest write, if an earlier page has shown it. Each command undoes
  // the writes up to this one, because `recover` changes only a key that has no later write.
  std::string newest;
};

// A cursor is the end of the page, an underscore, and WritesPage::newest.
Result<WritesPage> RequestedWrites(const Call& call) {
  WritesPage page;
  history::KeyQuery& query = page.query;
  ASSIGN_OR_RETURN(query.database, call.DatabaseNumber());
  ASSIGN_OR_RETURN(query.key, call.KeyName(query.database));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(20, 100));
  // Each command repeats the key, whose quoted bytes take up to eight characters each.
  query.writes_max = std::clamp<std::uint64_t>((1u << 20) / (8 * query.key.size() + 1), 1, limit);

  const std::string_view cursor = call.Text("cursor");
  if (cursor.empty()) return page;
  const std::size_t separator = cursor.find('_');
  if (separator != std::string_view::npos) page.newest = cursor.substr(separator + 1);
  const Result<archive::Moment> end = archive::ParseMoment(cursor.substr(0, separator), 0);
  if (!end.ok() || (!page.newest.empty() && !archive::ParseMoment(page.newest, 0).ok()))
    return service::InvalidArgument("cursor: expected the field next of an earlier reply");
  query.to = *end;
  return page;
}

// Returns the path that works in any directory, or `path` if the server's directory is gone.
std::string PathFromAnywhere(const std::string& path) {
  std::error_code failure;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failure);
  return failure ? path : absolute.string();
}

// Returns an address at which a program on the server's machine reaches the server.
std::string OwnAddress(const service::Settings& settings) {
  if (settings.port == service::kPortOff) return PathFromAnywhere(settings.unix_socket);
  std::string host = settings.advertise_host;
  if (host.empty()) host = settings.bind.substr(0, settings.bind.find_first_of(", "));
  if (host.starts_with('-')) host.erase(0, 1);
  if (host.find_first_not_of("*0.:") == std::string::npos) host = "localhost";
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  return net::Address{host, static_cast<std::uint16_t>(settings.port)}.ToString();
}

std::string RecoverOptions(const Call& call) {
  const service::Service& running = *call.subject().service;
  const service::Settings& settings = running.settings;
  std::string options;
  // Only an admin sees the paths of the server's files.
  if (!settings.archive_key_file.empty()) {
    options += "--key-file ";
    options += call.user().admin ? history::ShellWord(PathFromAnywhere(settings.archive_key_file))
                                 : "KEY_FILE";
    options += ' ';
  }
  options += "--connect " + history::ShellWord(OwnAddress(settings));
  if (!settings.tls_cert.empty() && settings.port != service::kPortOff) options += " --tls";
  if (call.user().name != "default") options += " --user " + history::ShellWord(call.user().name);
  return options;
}

std::string WritesJson(const Call& call, const WritesPage& page, const history::KeyHistory& found) {
  history::CommandParts command;
  const std::string& url = call.subject().service->settings.archive;
  command.url = objects::IsUrl(url) ? url : PathFromAnywhere(url);
  command.filter = {page.query.database, history::PatternOfKey(page.query.key)};
  command.to =
      page.newest.empty() && !found.writes.empty() ? found.writes.back().position : page.newest;
  command.options = RecoverOptions(call);

  std::vector<std::string> writes;
  for (const history::KeyWrite& write : found.writes) {
    command.from = write.before;
    const bool is_expiry = write.action == "expired" || write.action == "swept";
    writes.push_back(
        JsonObject()
            .Add("time_ms", write.time_ms)
            .Add("position", write.position)
            .Add("action", write.action)
            .Add("type", write.type)
            .Bytes("description", write.description)
            .Bytes("command", is_expiry ? "" : history::BackupCommand("recover", command))
            .Text());
  }
  std::reverse(writes.begin(), writes.end());
  std::vector<std::string> warnings(found.coverage.warnings.size());
  std::ranges::transform(found.coverage.warnings, warnings.begin(), JsonText);
  return JsonObject()
      .Add("state", "done")
      .Add("downloaded_bytes", found.coverage.bytes)
      .Raw("next", found.older ? JsonText(*found.older + '_' + command.to) : "null")
      .Add("from_ms", found.coverage.from_ms)
      .Add("to_ms", found.coverage.to_ms)
      .Bytes("initial", found.initial)
      .Raw("warnings", JsonArray(warnings))
      .Raw("writes", JsonArray(writes))
      .Text();
}

}  // namespace

Reply ArchivedWritesView(const Call& call) {
  ASSIGN_OR_RETURN(const WritesPage page, RequestedWrites(call));
  ArchiveSearch* const search = call.subject().archive;
  if (search == nullptr)
    return server::HttpError(404, "there is no archive: start a server with the option archive");
  ASSIGN_OR_RETURN(const ArchiveSearch::State state, search->Poll(page.query));
  if (state.outcome && state.outcome->ok())
    return JsonReply(WritesJson(call, page, **state.outcome));
  JsonObject json;
  if (state.outcome) {
    json.Add("state", "failed").Add("problem", state.outcome->error().message());
  } else {
    json.Add("state", state.started ? "reading" : "waiting");
  }
  return JsonReply(json.Add("downloaded_bytes", state.bytes).Raw("next", "null"));
}

}  // namespace beachdb::inspector
