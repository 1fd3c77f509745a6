// Implements `beach inspect`, which serves the web inspector for a directory.
#include <sys/resource.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "http/http_server.h"
#include "inspector/page.h"
#include "io/environment.h"
#include "net/network.h"
#include "service/auth/users.h"
#include "tools/beach/commands.h"
#include "tools/inspect/closed_database.h"
#include "tools/inspect/directory_site.h"

namespace beachdb::tools {
namespace {

// A read-only view keeps every table open, which may need more files than the default limit allows.
// If the limit cannot be raised, opening the view reports the problem.
void AllowMoreOpenFiles() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  static_cast<void>(::setrlimit(RLIMIT_NOFILE, &limit));
}

}  // namespace

Outcome Inspect(const Common& common, const InspectArguments& arguments, Console& console) {
  if (common.remote != nullptr) {
    return Error(Code::kInvalidArgument,
                 "a server serves the inspector itself: open /inspector/ on its HTTP port");
  }
  if (arguments.port > UINT16_MAX)
    return Error(Code::kInvalidArgument, "--port: expected a number up to 65535");
  const net::Address address{arguments.bind, static_cast<std::uint16_t>(arguments.port)};
  if (!address.IsLocal() && !arguments.insecure) {
    return Error(Code::kInvalidArgument,
                 "--bind: the page has no TLS, so other machines could read the whole database: "
                 "use an SSH tunnel, or add --insecure");
  }
  RETURN_IF_ERROR(FindDatabase(common.directory));
  AllowMoreOpenFiles();

  std::vector<std::unique_ptr<net::Listener>> listeners(1);
  ASSIGN_OR_RETURN(listeners.front(), net::PosixNetwork().Listen(address));
  ASSIGN_OR_RETURN(const std::string token,
                   service::GeneratePassword(arguments.insecure ? 0 : server::kHttpTokenDigits));
  const std::string url = inspector::PageUrl("http", listeners.front()->address(), token);
  Clock& clock = SystemEnvironment().clock();
  DirectorySite site(common.directory,
                     arguments.insecure ? DirectorySite::Hosts::kAny : DirectorySite::Hosts::kLocal,
                     clock);
  server::HttpServer http(site, net::PosixNetwork());
  http.NoteDatabaseOpen();
  RETURN_IF_ERROR(http.Start(std::move(listeners), std::nullopt, token));
  console.WriteLine(common.json ? JsonObject().Add("url", url).Text()
                                : "the inspector is at " + url);
  RETURN_IF_ERROR(console.Flush());
  // The command holds nothing that needs cleaning up, so a signal simply ends the process.
  for (;;) {
    clock.SleepNanos(service::kSecond);
    site.CloseUnusedView();
  }
}

}  // namespace beachdb::tools
