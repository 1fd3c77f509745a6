#include "tools/beach/remote.h"

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <span>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/try.h"
#include "io/read_only_file.h"
#include "service/auth/users.h"
#include "service/keyspace.h"
#include "tools/beach/load_target.h"

namespace beachdb::tools {
namespace {

std::string LastPartOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// Returns whether a request has failed for lack of a server, and not because it was refused.
bool IsUnanswered(const Status& status) {
  return !status.ok() &&
         (status.error().code() == Code::kIoError || status.error().code() == Code::kBusy);
}

class RemoteFile final : public ReadOnlyFile {
 public:
  RemoteFile(Remote& remote, const std::string& path) : ReadOnlyFile(path), remote_(remote) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    std::size_t got = 0;
    while (got < out.size()) {
      ASSIGN_OR_RETURN(const Answer piece, remote_.AskEngine({"BEACH.FILES", LastPartOf(path()),
                                                              std::to_string(offset + got),
                                                              std::to_string(out.size() - got)}));
      if (!piece.bytes || piece.bytes->empty()) break;
      got += piece.bytes->copy(out.data() + got, out.size() - got);
    }
    return got;
  }
  Result<std::uint64_t> Size() override {
    ASSIGN_OR_RETURN(const Answer size, remote_.AskEngine({"BEACH.FILES", LastPartOf(path())}));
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
    ASSIGN_OR_RETURN(const Answer listed, remote_.AskEngine({"BEACH.FILES"}));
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

Result<bool> Remote::IsSharded() {
  const Answer info = client_.Call({"INFO", "cluster"});
  // A user who may not send INFO gets the server's own refusals instead.
  if (IsUnanswered(info.status)) return info.status.error();
  const std::string text = info.bytes.value_or("");
  if (text.find("\non_redis_cluster_port:1") == std::string::npos)
    return text.find("\nsharded:1") != std::string::npos;
  return Error(Code::kInvalidArgument,
               "this is the redis-cluster-port of a node, which shows only some of the shards: "
               "connect to its main port");
}

Status Remote::ChooseShard(cluster::ShardNumber shard) {
  shard_ = shard == 0 ? "" : std::to_string(shard);
  if (shard == 0) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_sharded, IsSharded());
  if (is_sharded) return OkStatus();
  return Error(Code::kInvalidArgument, "the server is not sharded: remove --shard");
}

Result<Answer> Remote::AskEngine(Client::Words words) {
  if (!shard_.empty()) words.insert(words.end(), {"SHARD", shard_});
  Result<Answer> answer = Ask(words);
  if (answer.ok() || answer.error().message().find("add SHARD") == std::string::npos) return answer;
  return Error(Code::kInvalidArgument,
               "each shard has files of its own: add --shard N, with a shard that beach cluster "
               "status lists for this node");
}

Status Remote::AllowSlotOrder() {
  const Status allowed = client_.Call({"BEACH.ORDER", "SLOT"}).status;
  // The order only lets the shards work in parallel, and a user's ACL rules may forbid the command.
  return IsUnanswered(allowed) ? allowed : OkStatus();
}

Status Remote::WriteAcrossSlots(const WriteBatch& batch) {
  Status written = client_.Write(batch);
  if (written.ok() || !written.error().message().starts_with("CROSSSLOT")) return written;
  std::deque<WriteBatch> parts;
  std::vector<Client::Words> requests;
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kGuard) return written;
    RETURN_IF_ERROR(CopyOperation(op, parts.emplace_back()));
    requests.push_back({"BEACH.WRITE", parts.back().bytes()});
  }
  RETURN_IF_ERROR(AllowSlotOrder());
  // This limits the replies that the server has to keep while the client is still sending.
  constexpr std::size_t kRequestsMax = 1000;
  for (std::span<const Client::Words> rest = requests; !rest.empty();) {
    const std::size_t count = std::min(rest.size(), kRequestsMax);
    for (const Answer& answer : client_.Pipeline(rest.first(count))) RETURN_IF_ERROR(answer.status);
    rest = rest.subspan(count);
  }
  return OkStatus();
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
