#include "beachdb/client.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "client/client_link.h"

namespace beachdb {
namespace {

using Effect = ClientLink::Effect;

constexpr std::uint16_t kDefaultPort = 6379;
constexpr std::size_t kPageRecordsMax = 8192;

// Parses one address, or several that are separated by commas. Text with a slash is always one
// address, because the path of a Unix socket may contain commas.
Result<std::vector<net::Address>> ParseAddresses(std::string_view text) {
  const bool is_path = text.find('/') != std::string_view::npos;
  std::vector<net::Address> addresses;
  while (true) {
    const std::size_t comma = is_path ? std::string_view::npos : text.find(',');
    ASSIGN_OR_RETURN(net::Address address,
                     net::Address::Parse(text.substr(0, comma), kDefaultPort));
    addresses.push_back(std::move(address));
    if (comma == std::string_view::npos) return addresses;
    text.remove_prefix(comma + 1);
    while (text.starts_with(' ')) text.remove_prefix(1);
  }
}

Client::Words WithCommand(std::string_view verb, const Client::Words& arguments) {
  Client::Words words = {verb};
  words.insert(words.end(), arguments.begin(), arguments.end());
  return words;
}

Status WriteBuilt(Client& client, const BatchBuilder& built, Durability durability) {
  return built.status().ok() ? client.Write(built.batch(), durability) : built.status();
}

// Returns the outcome of a batch that was sent as the three requests MULTI, BEACH.WRITE and EXEC.
// The batch may have been applied even if MULTI failed. The function therefore first checks for
// success, then for an unknown outcome, and only then returns the first error.
Status OutcomeOfTransaction(const Answer& multi, const Answer& write, const Answer& exec) {
  if (!exec.items.empty()) return exec.items.back().status;
  // BEACH.WRITE answers OK instead of QUEUED if the server refused the MULTI. The batch was then
  // applied on its own, outside a transaction.
  if (write.bytes == "OK") return OkStatus();
  if (Client::IsUnknown(write.status)) return write.status;
  if (write.status.ok() && Client::IsUnknown(exec.status)) return exec.status;
  for (const Answer* answer : {&multi, &write, &exec}) RETURN_IF_ERROR(answer->status);
  return Error(Code::kConflict, "a watched key has changed");
}

}  // namespace

Client::Client(std::unique_ptr<ClientLink> link) : link_(std::move(link)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::Connect(const std::string& address, const ClientOptions& options) {
  ASSIGN_OR_RETURN(std::vector<net::Address> parsed, ParseAddresses(address));
  auto link = std::make_unique<ClientLink>(std::move(parsed), options);
  RETURN_IF_ERROR(link->Connect());
  return Client(std::move(link));
}

Answer Client::Call(const Words& words, Durability durability) {
  return link_->Ask(words, Effect::kMayWrite, durability);
}

std::vector<Answer> Client::Pipeline(std::span<const Words> requests, Durability durability) {
  const Status connected = link_->Connect();
  return connected.ok() ? link_->Exchange(requests, durability)
                        : std::vector<Answer>(requests.size(), {connected});
}

Result<std::optional<std::string>> Client::Get(std::string_view key) {
  Answer answer = link_->Ask({"GET", key}, Effect::kReads);
  RETURN_IF_ERROR(answer.status);
  return std::move(answer.bytes);
}

Result<std::vector<std::optional<std::string>>> Client::MultiGet(const Words& keys) {
  std::vector<std::optional<std::string>> values;
  if (keys.empty()) return values;
  Answer answer = link_->Ask(WithCommand("MGET", keys), Effect::kReads);
  RETURN_IF_ERROR(answer.status);
  for (Answer& item : answer.items) values.push_back(std::move(item.bytes));
  return values;
}

Status Client::Put(std::string_view key, std::string_view value, Durability durability) {
  return Call({"SET", key, value}, durability).status;
}

Status Client::Delete(std::string_view key, Durability durability) {
  return Call({"DEL", key}, durability).status;
}

Status Client::DeleteRange(std::string_view begin, std::string_view end, Durability durability) {
  return WriteBuilt(*this, BatchBuilder().DeleteRange(begin, end), durability);
}

Status Client::Write(const WriteBatch& batch, Durability durability) {
  return Call({"BEACH.WRITE", batch.bytes()}, durability).status;
}

Status Client::Watch(const Words& keys) {
  RETURN_IF_ERROR(link_->Ask(WithCommand("WATCH", keys), Effect::kReads).status);
  if (!watching_on_) watching_on_ = link_->connection();
  return OkStatus();
}

Status Client::Commit(const WriteBatch& batch, Durability durability) {
  RETURN_IF_ERROR(link_->Connect());
  if (std::exchange(watching_on_, std::nullopt).value_or(link_->connection()) !=
      link_->connection()) {
    // The connection on which the keys were watched is lost, so the commit fails. Send UNWATCH, so
    // that keys watched since the reconnect do not affect the next transaction. Its result can be
    // ignored, because a failure closes the connection, which also ends the watch.
    const Words unwatch = {"UNWATCH"};
    link_->Exchange({&unwatch, 1});
    return Error(Code::kConflict, "the connection on which keys were watched is lost");
  }
  const Words requests[] = {{"MULTI"}, {"BEACH.WRITE", batch.bytes()}, {"EXEC"}};
  const std::vector<Answer> answers = link_->Exchange(requests, durability);
  return OutcomeOfTransaction(answers[0], answers[1], answers[2]);
}

ClientScan Client::Scan(const ClientScanOptions& options) {
  Words words = {"BEACH.OPEN", options.lower, options.upper, "PREFIX", options.prefix};
  if (options.reverse) words.emplace_back("REV");
  return {*link_, link_->Ask(words, Effect::kReads)};
}

// ---- scans --------------------------------------------------------------------------------------

ClientScan::ClientScan(ClientLink& link, const Answer& opened)
    : link_(link), connection_(link.connection()), status_(opened.status) {
  if (!opened.integer) return;
  id_ = std::to_string(*opened.integer);
  Fetch();
}

ClientScan::ClientScan(ClientScan&& other) noexcept
    : link_(other.link_),
      id_(std::exchange(other.id_, {})),
      connection_(other.connection_),
      page_size_(other.page_size_),
      page_(std::move(other.page_)),
      at_(other.at_),
      status_(std::move(other.status_)) {}

ClientScan::~ClientScan() {
  if (id_.empty() || link_.connection() != connection_) return;
  const Client::Words close = {"BEACH.CLOSE", id_};
  // The result of BEACH.CLOSE is ignored. If the connection fails, the server closes the scan
  // anyway.
  link_.Exchange({&close, 1});
}

void ClientScan::Fetch() {
  page_.clear();
  at_ = 0;
  if (link_.connection() != connection_) {
    status_ = Error(Code::kIoError, "the connection of the scan is lost");
    return;
  }
  const std::string count = std::to_string(page_size_);
  page_size_ = std::min(4 * page_size_, kPageRecordsMax);
  const Client::Words next = {"BEACH.NEXT", id_, count};
  Answer answer = std::move(link_.Exchange({&next, 1}).front());
  status_ = answer.status;
  const auto is_record = [](const Answer& item) {
    return item.items.size() == 3 && item.items[0].bytes && item.items[1].bytes &&
           item.items[2].integer;
  };
  if (!std::all_of(answer.items.begin(), answer.items.end(), is_record)) {
    status_ = Error(Code::kIoError, "the server sent a scan page that is not a list of records");
  }
  // The record of a collection has no value, and its type as a fourth element.
  for (const Answer& item : answer.items) {
    if (item.items.size() != 4 || !item.items[0].bytes || !item.items[3].bytes) continue;
    status_ =
        Error(Code::kNotSupported,
              "key '" + EscapeBytes(*item.items[0].bytes) + "' holds a " + *item.items[3].bytes +
                  ", but a scan returns only strings: choose a range without collections");
    break;
  }
  if (!status_.ok()) return;
  page_ = std::move(answer.items);
  if (page_.empty()) id_.clear();
}

void ClientScan::Next() {
  if (++at_ == page_.size()) Fetch();
}

std::string_view ClientScan::key() const { return *page_[at_].items[0].bytes; }
std::string_view ClientScan::value() const { return *page_[at_].items[1].bytes; }
std::uint64_t ClientScan::expires_at_ms() const {
  return static_cast<std::uint64_t>(*page_[at_].items[2].integer);
}

}  // namespace beachdb
