#include "tools/beach/remote.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/try.h"
#include "io/read_only_file.h"
#include "service/auth/password_file.h"
#include "service/keyspace.h"

namespace beachdb::tools {
namespace {

std::string LastPartOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

class RemoteFile final : public ReadOnlyFile {
 public:
  RemoteFile(Remote& remote, const std::string& path) : ReadOnlyFile(path), remote_(remote) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    std::size_t got = 0;
    while (got < out.size()) {
      ASSIGN_OR_RETURN(
          const std::string piece,
          remote_.AskText({"BEACH.FILES", LastPartOf(path()), std::to_string(offset + got),
                           std::to_string(out.size() - got)}));
      if (piece.empty()) break;
      got += piece.copy(out.data() + got, out.size() - got);
    }
    return got;
  }
  Result<std::uint64_t> Size() override {
    ASSIGN_OR_RETURN(const Answer size, remote_.Ask({"BEACH.FILES", LastPartOf(path())}));
    return static_cast<std::uint64_t>(size.integer.value_or(0));
  }
  void Prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) override {}
  std::size_t alignment() const override { return 1; }

 private:
  Remote& remote_;
};

class RemoteFileSystem final : public FileSystem {
 public:
  explicit RemoteFileSystem(Remote& remote) : remote_(remote) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode /*mode*/,
                                     IoMode /*io*/) override {
    return std::unique_ptr<File>(new RemoteFile(remote_, path));
  }
  Result<std::vector<std::string>> List(const std::string& /*directory*/) override {
    ASSIGN_OR_RETURN(const Answer listed, remote_.Ask({"BEACH.FILES"}));
    std::vector<std::string> names;
    names.reserve(listed.items.size());
    for (const Answer& name : listed.items) names.push_back(name.bytes.value_or(""));
    return names;
  }
  Result<bool> Exists(const std::string& path) override {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, List(""));
    return std::count(names.begin(), names.end(), LastPartOf(path)) > 0;
  }
  Result<std::uint64_t> FileSize(const std::string& path) override {
    return RemoteFile(remote_, path).Size();
  }

  Status CreateDirectory(const std::string& path) override { return Refuse(path); }
  Status SyncDirectory(const std::string& path) override { return Refuse(path); }
  Status Rename(const std::string& from, const std::string& /*to*/) override {
    return Refuse(from);
  }
  Status RemoveFile(const std::string& path) override { return Refuse(path); }
  Status Link(const std::string& from, const std::string& /*to*/) override { return Refuse(from); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override { return Refuse(path); }
  Result<std::uint64_t> FreeSpace(const std::string& path) override { return Refuse(path); }

 private:
  static Error Refuse(const std::string& path) {
    return {Code::kInvalidArgument, path + ": the files of a server can only be read"};
  }

  Remote& remote_;
};

}  // namespace

Result<std::unique_ptr<Remote>> Remote::Connect(const Common& common, std::uint32_t deadline_ms) {
  ClientOptions options = common.client;
  options.deadline_ms = deadline_ms;
  options.tls = options.tls || !options.tls_ca.empty() || !options.tls_cert.empty();
  ASSIGN_OR_RETURN(options.password, ServerPassword(common));
  std::string address = common.server;
  for (const std::string_view scheme : {"redis://", "rediss://"}) {
    if (!address.starts_with(scheme)) continue;
    address.erase(0, scheme.size());
    if (address.ends_with('/')) address.pop_back();
    if (address.find_first_of("@/?") != std::string::npos) {
      return Error(Code::kInvalidArgument,
                   "a URL may hold only the host and the port: use --user, BEACH_PASSWORD and "
                   "--select for the rest");
    }
    options.tls = options.tls || scheme == "rediss://";
    break;
  }
  Result<Client> client = Client::Connect(address, options);
  if (client.ok()) {
    std::unique_ptr<Remote> remote(new Remote(*std::move(client)));
    remote->files_ = std::make_unique<RemoteFileSystem>(*remote);
    return remote;
  }
  const Error& error = client.error();
  if (error.message().starts_with("NOAUTH"))
    return Error(error.code(),
                 "the server requires a password: use --password-file or set BEACH_PASSWORD");
  const bool no_beachd = error.code() == Code::kBusy || error.code() == Code::kNotSupported;
  return no_beachd ? Error(Code::kIoError, error.message()) : error;
}

Result<Answer> Remote::Ask(const Client::Words& words) {
  Answer answer = client_.Call(words);
  RETURN_IF_ERROR(answer.status);
  return answer;
}

Result<std::string> Remote::AskText(const Client::Words& words) {
  ASSIGN_OR_RETURN(Answer answer, Ask(words));
  return std::move(answer.bytes).value_or("");
}

Result<std::string> ServerPassword(const Common& common) {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value != nullptr ? value : "");
  };
  std::string path = common.password_file;
  if (path.empty()) {
    std::string password = variable("BEACH_PASSWORD");
    path = variable("BEACH_PASSWORD_FILE");
    if (!password.empty() || path.empty()) return password;
  }
  return service::ReadPasswordFile(PosixFileSystem(), path).WithContext("the password file: ");
}

FileSystem& FilesOf(const Common& common) {
  return common.remote != nullptr ? common.remote->files() : PosixFileSystem();
}

Result<std::vector<int>> DatabasesWithKeys(Remote& server) {
  std::vector<int> databases;
  for (int database = 0; database < service::kDatabases; ++database) {
    const std::string number = std::to_string(database);
    const Client::Words requests[] = {
        {"SELECT", number}, {"BEACH.COUNT", "", "", "LIMIT", "1"}, {"SELECT", "0"}};
    const std::vector<Answer> answers = server.client().Pipeline(requests);
    RETURN_IF_ERROR(answers[1].status);
    RETURN_IF_ERROR(answers[2].status);
    // With redis-cluster-mode, the server refuses to select any database but 0.
    if (answers[0].status.ok() && answers[1].integer > 0) databases.push_back(database);
  }
  return databases;
}

Result<nlohmann::json> ParseReport(const std::string& text) {
  nlohmann::json report = nlohmann::json::parse(text, nullptr, false);
  if (!report.is_object()) return Error(Code::kIoError, "the server's report is not a JSON object");
  return report;
}

}  // namespace beachdb::tools
