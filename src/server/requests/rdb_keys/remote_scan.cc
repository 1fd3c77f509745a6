#include "rdb_keys/remote_scan.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::rdb_keys {
namespace {

Error MalformedPage() {
  return {Code::kIoError, "the server sent a scan page that is not a list of records"};
}

// Returns an error if a server that has refused to list its receipts has any.
Status CheckNoReceipts(ScanConnection& connection, const Error& refusal) {
  const Answer count = connection.Call({"BEACH.STORED", "RECEIPTS"});
  // A server that does not know this request either has no receipts.
  if (!count.status.ok() && count.status.error().code() != Code::kInvalidArgument)
    return count.status;
  if (count.integer.value_or(0) == 0) return OkStatus();
  return Error(Code::kNotSupported,
               "the jobs of open receipts cannot be read (" + refusal.message() +
                   "): upgrade all nodes, or stop the workers until BEACH.RECEIPTS LIST is empty");
}

}  // namespace

RemoteScan::RemoteScan(ScanConnection& connection, const ClientScanOptions& options, Jobs jobs)
    : connection_(connection), jobs_([this](std::string_view queue, std::uint64_t number) {
        return ReadReceipt(queue, number);
      }) {
  Client::Words words = {"BEACH.OPEN", options.lower, options.upper, "PREFIX", options.prefix};
  if (options.reverse) words.emplace_back("REV");
  const Answer opened = connection.Call(words);
  status_ = opened.status;
  if (!opened.integer) return;
  id_ = std::to_string(*opened.integer);
  if (jobs == Jobs::kList) {
    status_ = ListReceipts();
    if (!status_.ok() && status_.error().code() == Code::kInvalidArgument)
      status_ = CheckNoReceipts(connection, status_.error());
    service::KeyRange range = service::KeyRange::OfPrefix(options.prefix);
    range.NarrowTo({std::string(options.lower), std::string(options.upper)});
    jobs_ = jobs_.Take(range);
    stays_open_ = !jobs_.empty();
  }
  Fetch();
}

RemoteScan::~RemoteScan() {
  if (id_.empty() || Client::IsUnknown(status_)) return;
  // The result is ignored. If the connection fails, the server closes the scan anyway.
  const Client::Words close = {"BEACH.CLOSE", id_};
  connection_.Pipeline({&close, 1});
}

Result<Answer> RemoteScan::AskOnce(const Client::Words& words) {
  Answer answer = std::move(connection_.Pipeline({&words, 1}).front());
  RETURN_IF_ERROR(answer.status);
  return answer;
}

Status RemoteScan::ListReceipts() {
  for (std::int64_t part = 0, from = 1;;) {
    ASSIGN_OR_RETURN(const Answer answer, AskOnce({"BEACH.STORED", id_, "RECEIPTS",
                                                   std::to_string(part), std::to_string(from)}));
    if (answer.items.empty()) return OkStatus();
    const std::vector<Answer>& words = answer.items[0].items;
    if (words.size() % 2 == 0 || !words.back().integer) return MalformedPage();
    for (std::size_t i = 0; i + 1 < words.size(); i += 2) {
      if (!words[i].integer || !words[i + 1].bytes) return MalformedPage();
      jobs_.Add(*words[i + 1].bytes, static_cast<std::uint64_t>(*words[i].integer));
    }
    from = *words.back().integer;
    if (from > 0) continue;
    ++part;
    from = 1;
  }
}

Result<std::string> RemoteScan::ReadReceipt(std::string_view queue, std::uint64_t number) {
  ASSIGN_OR_RETURN(Answer answer, AskOnce({"BEACH.STORED", id_, queue, std::to_string(number)}));
  if (!answer.bytes) return Error(Code::kIoError, "the server no longer has a listed receipt");
  return *std::move(answer.bytes);
}

void RemoteScan::Next() {
  read_ahead_.clear();
  if (++at_ == page_.size()) Fetch();
}

void RemoteScan::Fetch() {
  page_.clear();
  at_ = 0;
  while (page_.empty() && !is_at_end_ && status_.ok()) {
    Result<std::vector<Item>> page = ReadPage();
    if (page.ok()) {
      page_ = *std::move(page);
    } else {
      status_ = page.error();
    }
  }
}

Result<std::vector<RemoteScan::Item>> RemoteScan::ReadPage() {
  constexpr std::size_t kPageRecordsMax = 8192;
  const std::string count = std::to_string(page_size_);
  page_size_ = std::min(4 * page_size_, kPageRecordsMax);
  Client::Words request = {"BEACH.NEXT", id_, count};
  if (stays_open_) request.emplace_back("KEEP");
  ASSIGN_OR_RETURN(Answer answer, AskOnce(request));
  is_at_end_ = answer.items.empty();
  if (is_at_end_ && !stays_open_) id_.clear();
  std::vector<Item> page;
  page.reserve(answer.items.size());
  for (Answer& record : answer.items) {
    // A collection has a null value, and its type as a fourth element.
    std::vector<Answer>& fields = record.items;
    const bool is_metadata = fields.size() == 4;
    if (!is_metadata && (fields.size() != 3 || !fields[1].bytes)) return MalformedPage();
    if (!fields[0].bytes || !fields[2].integer) return MalformedPage();
    page.push_back({*std::move(fields[0].bytes), std::move(fields[1].bytes).value_or(""),
                    static_cast<std::uint64_t>(*fields[2].integer), is_metadata});
  }
  RETURN_IF_ERROR(ReadMetadata(page));
  return page;
}

Status RemoteScan::ReadMetadata(std::vector<Item>& page) {
  std::vector<Client::Words> requests;
  for (const Item& item : page) {
    if (item.is_metadata) requests.push_back({"BEACH.STORED", id_, item.key});
  }
  if (requests.empty()) return OkStatus();
  std::vector<Answer> answers = connection_.Pipeline(requests);
  auto answer = answers.begin();
  for (Item& item : page) {
    if (!item.is_metadata) continue;
    RETURN_IF_ERROR(answer->status);
    item.value = std::move(answer->bytes).value_or("");
    ++answer;
  }
  std::erase_if(page, [](const Item& item) { return item.is_metadata && item.value.empty(); });
  return OkStatus();
}

Result<std::vector<RemoteScan::Item>> RemoteScan::ReadBody(std::string_view from,
                                                           std::string_view to, std::size_t count) {
  ASSIGN_OR_RETURN(Answer answer,
                   AskOnce({"BEACH.STORED", id_, item().key, from, to, std::to_string(count)}));
  if (answer.items.empty())
    return Error(Code::kConflict, "it expired while it was being read; run the command again");
  std::vector<Answer>& words = answer.items[0].items;
  std::vector<Item> records;
  for (std::size_t i = 0; i < words.size(); i += 2) {
    if (i + 1 == words.size() || !words[i].bytes || !words[i + 1].bytes) return MalformedPage();
    records.push_back({*std::move(words[i].bytes), *std::move(words[i + 1].bytes)});
  }
  return records;
}

Result<bool> RemoteScan::Get(std::string_view key, std::string& value) {
  constexpr std::size_t kReadAhead = 128;
  if (read_ahead_.empty() || key < read_ahead_.front().key || key > read_ahead_.back().key) {
    ASSIGN_OR_RETURN(read_ahead_, ReadBody(key, "", kReadAhead));
  }
  const auto found = std::partition_point(read_ahead_.begin(), read_ahead_.end(),
                                          [key](const Item& record) { return record.key < key; });
  if (found == read_ahead_.end() || found->key != key) return false;
  value = found->value;
  return true;
}

Status RemoteScan::Scan(std::string_view from, std::string_view to, ScanOrder order,
                        const types::RecordVisitor& visit) {
  constexpr std::size_t kBodyPageMax = 1024;
  if (order != ScanOrder::kForward)
    return Error(Code::kNotSupported, "a collection on a server can be read only forwards");
  std::string next(from);
  for (std::size_t count = 16;; count = std::min(8 * count, kBodyPageMax)) {
    ASSIGN_OR_RETURN(const std::vector<Item> records, ReadBody(next, to, count));
    if (records.empty()) return OkStatus();
    for (const Item& record : records) {
      ASSIGN_OR_RETURN(const bool wants_more, visit({record.key, record.value}));
      if (!wants_more) return OkStatus();
    }
    next = records.back().key + '\0';
  }
}

}  // namespace beachdb::rdb_keys
