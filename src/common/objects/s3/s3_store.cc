#include "objects/s3/s3_store.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "base/base64.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "objects/ascii.h"
#include "objects/number_folders.h"
#include "objects/object_names.h"
#include "objects/s3/s3_address.h"
#include "objects/s3/s3_requests.h"
#include "objects/s3/s3_xml.h"

namespace beachdb::objects {
namespace {

constexpr std::size_t kPageKeysMax = 1000;
// A listing asks for this many more keys than it needs. SeaweedFS counts the empty folders of
// deleted objects against the limit, and can then report an incomplete listing as complete.
constexpr std::size_t kSpareKeys = 100;
// A page of 1,000 keys of 1,024 escaped bytes needs about half of this size.
constexpr std::size_t kPageBytesMax = 8u << 20;
constexpr std::size_t kContinuationTokenBytesMax = 64u << 10;
// No object reaches this offset, and a range from it still fits the signed numbers of a store.
constexpr std::uint64_t kOffsetMax = std::uint64_t{1} << 62;

// Returns the header Content-MD5, which the signature covers. It is the only checksum that all
// stores verify, and a bucket with Object Lock demands a checksum.
Result<std::string> ChecksumHeader(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  std::size_t size = 0;
  // The property "-fips" allows MD5 on a system that otherwise uses only FIPS algorithms.
  if (EVP_Q_digest(nullptr, "MD5", "-fips", bytes.data(), bytes.size(), digest.data(), &size) !=
      1) {
    return Error(
        Code::kInvalidArgument,
        "OpenSSL provides no MD5 for the checksum of an upload: enable its default provider");
  }
  return "Content-MD5: " + Base64Encode({reinterpret_cast<const char*>(digest.data()), size});
}

bool IsNoSuchKey(const HttpReply& reply) {
  return reply.status == 404 && ParseErrorDocument(reply.body).code == "NoSuchKey";
}

// Checks that a partial reply holds `wanted` bytes from `offset` on, or else the object's rest.
Status CheckRange(const HttpReply& reply, std::uint64_t offset, std::size_t wanted) {
  const std::string_view range = reply.Header("content-range");
  const std::size_t size = reply.body.size();
  const std::string start = fmt::format("bytes {}-{}/", offset, offset + size - 1);
  if (range.starts_with(start) && !reply.is_cut_off &&
      (size == wanted || ParseNumber<std::uint64_t>(range.substr(start.size())) == offset + size)) {
    return OkStatus();
  }
  return Error(Code::kIoError,
               fmt::format("expected {} bytes at offset {}, but got {} bytes as '{}'", wanted,
                           offset, size, EscapeBytes(range)));
}

// Changes `query` so that it asks for the page after `page`.
Status AdvanceQuery(const ListPage& page, ListQuery& query) {
  const std::string& token = page.continuation_token;
  if (token.size() > kContinuationTokenBytesMax) {
    return Error(Code::kIoError, "the listing's continuation token is too long for a URL");
  }
  const bool has_token = !token.empty() && token != query.continuation_token;
  if (!has_token && page.objects.empty()) {
    return Error(Code::kIoError, "the listing is incomplete, but the store does not continue it");
  }
  query.continuation_token = has_token ? token : std::string();
  query.start_after = has_token ? std::string() : page.objects.back().name;
  query.keys_max = kPageKeysMax;
  return OkStatus();
}

// Omitting such a key from a listing would make an archive appear to end early.
Error CopiedNumberFolder(std::string_view name) {
  return {Code::kInvalidArgument,
          fmt::format("'{}' was copied from a directory with its subfolders: remove the folders "
                      "that start with 'n+' from the keys",
                      EscapeBytes(name, 200))};
}

class S3Store final : public ObjectStore {
 public:
  S3Store(S3Location location, BucketUrl bucket, std::vector<std::string> encryption_headers,
          const AwsVariables& variables, const AwsSettings& settings, const HttpTimeouts& timeouts,
          Environment& environment)
      : location_(std::move(location)),
        bucket_(std::move(bucket)),
        encryption_headers_(std::move(encryption_headers)),
        requests_(bucket_, variables, settings, timeouts, environment) {}

  Result<Creation> Create(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    RETURN_IF_ERROR(CheckObjectSize(name, bytes.size()));
    ASSIGN_OR_RETURN(const std::string checksum, ChecksumHeader(bytes));
    HttpRequest request{
        .method = "PUT", .url = UrlOf(name), .headers = encryption_headers_, .body = bytes};
    request.headers.insert(request.headers.end(),
                           {checksum, "Content-Type: application/octet-stream",
                            CreationPrecondition(bucket_.dialect)});
    Creation creation = Creation::kCreated;
    const Status sent = requests_.Send(request, [&](const HttpReply& reply) -> Result<bool> {
      if (reply.status == 412) creation = Creation::kExists;
      return reply.status == 200 || reply.status == 412;
    });
    if (!sent.ok()) return InContext("creating", name, sent.error());
    return creation;
  }

  Result<std::optional<std::string>> ReadRange(const std::string& name, std::uint64_t offset,
                                               std::size_t bytes_max) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    offset = std::min(offset, kOffsetMax);
    const bool whole = offset == 0 && bytes_max > kObjectBytesMax;
    // A range cannot be empty, and one more byte than the limit reveals an object that exceeds it.
    const std::size_t wanted = std::clamp<std::size_t>(bytes_max, 1, kObjectBytesMax + 1);
    HttpRequest request{
        .method = "GET", .url = UrlOf(name), .reply_bytes_max = wanted, .range_offset = offset};
    if (!whole) {
      request.headers.push_back(fmt::format("Range: bytes={}-{}", offset, offset + wanted - 1));
    }
    std::optional<std::string> bytes;
    const Status sent = requests_.Send(request, [&](HttpReply& reply) -> Result<bool> {
      if (reply.status == 416 && !whole) {  // The object ends before the range.
        bytes.emplace();
        return true;
      }
      if (reply.status != 200 && reply.status != 206) return IsNoSuchKey(reply);
      // A store may ignore the range, and the client has then cut it out of the whole object.
      if (reply.status == 206 || !reply.Header("content-range").empty()) {
        RETURN_IF_ERROR(CheckRange(reply, offset, wanted));
      }
      RETURN_IF_ERROR(CheckObjectSize(name, reply.body.size()));
      if (reply.body.size() > bytes_max) reply.body.resize(bytes_max);
      bytes = std::move(reply.body);
      return true;
    });
    if (!sent.ok()) return InContext("reading", name, sent.error());
    return bytes;
  }

  Result<std::vector<ObjectInfo>> List(const std::string& folder, const std::string& after,
                                       std::size_t count_max) override {
    RETURN_IF_ERROR(CheckFolderName(folder));
    std::vector<ObjectInfo> found;
    const Status listed = ListPages(folder, after, count_max, found);
    if (!listed.ok()) return InContext("listing", folder, listed.error());
    return found;
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    const HttpRequest request{.method = "DELETE", .url = UrlOf(name)};
    const Status sent = requests_.Send(request, [](const HttpReply& reply) -> Result<bool> {
      return reply.status == 204 || reply.status == 200 || IsNoSuchKey(reply);
    });
    if (!sent.ok()) return InContext("deleting", name, sent.error());
    return OkStatus();
  }

  void Cancel() override { requests_.Cancel(); }
  std::string url() const override { return location_.ToString(); }
  std::uint64_t requests() const override { return requests_.attempts(); }

 private:
  std::string UrlOf(const std::string& name) const {
    return ObjectUrl(bucket_, location_.prefix + name);
  }

  Error InContext(std::string_view action, std::string_view name, const Error& error) const {
    return error.WithContext(fmt::format("{} {}/{} at {}: ", action, url(), name, bucket_.text));
  }

  Result<ListPage> FetchPage(const ListQuery& query) {
    const HttpRequest request{
        .method = "GET", .url = ListUrl(bucket_, query), .reply_bytes_max = kPageBytesMax};
    ListPage page;
    const Status sent = requests_.Send(request, [&](const HttpReply& reply) -> Result<bool> {
      if (reply.status != 200) return false;
      if (reply.is_cut_off) {
        return Error(Code::kIoError, "the page exceeds the limit of " + FormatBytes(kPageBytesMax));
      }
      ASSIGN_OR_RETURN(page,
                       ParseListPage(reply.body).WithContext("the reply is not a listing of S3: "));
      return true;
    });
    if (!sent.ok()) return sent.error();
    return page;
  }

  Status ListPages(const std::string& folder, const std::string& after, std::size_t count_max,
                   std::vector<ObjectInfo>& found) {
    RETURN_IF_ERROR(requests_.CheckRunning());
    // Stores disagree about a start outside the prefix, so none is sent.
    if (count_max == 0 || (after > folder && !after.starts_with(folder))) return OkStatus();
    ListQuery query{.prefix = location_.prefix + folder,
                    .keys_max = std::min(count_max, kPageKeysMax - kSpareKeys) + kSpareKeys};
    if (after > folder) query.start_after = location_.prefix + after;
    for (std::string previous;;) {
      ASSIGN_OR_RETURN(const ListPage page, FetchPage(query));
      for (const ObjectInfo& object : page.objects) {
        if (object.name <= previous || !object.name.starts_with(query.prefix)) {
          return Error(Code::kInvalidArgument,
                       fmt::format("the store must list the keys of a prefix in ascending order, "
                                   "but it listed '{}' after '{}': move other files out of the "
                                   "prefix",
                                   EscapeBytes(object.name, 200), EscapeBytes(previous, 200)));
        }
        previous = object.name;
        std::string name = object.name.substr(location_.prefix.size());
        if (HasNumberFolder(name)) return CopiedNumberFolder(name);
        if (name <= after || !CheckObjectName(name).ok()) continue;
        found.push_back({.name = std::move(name), .size = object.size});
        if (found.size() == count_max) return OkStatus();
      }
      if (!page.is_truncated) return OkStatus();
      RETURN_IF_ERROR(AdvanceQuery(page, query));
    }
  }

  const S3Location location_;
  const BucketUrl bucket_;
  const std::vector<std::string> encryption_headers_;
  S3Requests requests_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenS3Store(std::string_view url,
                                                 const AwsVariables& variables,
                                                 Environment& environment,
                                                 const HttpTimeouts& timeouts) {
  ASSIGN_OR_RETURN(S3Location location, ParseS3Url(url));
  ASSIGN_OR_RETURN(const AwsSettings settings,
                   LoadAwsSettings(variables, environment.file_system()));
  ASSIGN_OR_RETURN(BucketUrl bucket, MakeBucketUrl(location, settings));
  ASSIGN_OR_RETURN(std::vector<std::string> encryption,
                   ServerSideEncryptionHeaders(bucket.dialect, variables));
  return std::unique_ptr<ObjectStore>(
      std::make_unique<S3Store>(std::move(location), std::move(bucket), std::move(encryption),
                                variables, settings, timeouts, environment));
}

}  // namespace beachdb::objects
