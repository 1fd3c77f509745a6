#include "objects/s3/s3_xml.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/parse_number.h"
#include "base/try.h"
#include "objects/ascii.h"
#include "objects/http/url.h"
#include "objects/http/xml_reader.h"

namespace beachdb::objects {
namespace {

// Decodes a key of a listing with the encoding "url", in which S3 writes a space as "+".
std::optional<std::string> DecodeListedKey(std::string text) {
  std::replace(text.begin(), text.end(), '+', ' ');
  std::string key = UriUnescape(text);
  // Each percent sign must have started an escape, which shrinks from three bytes to one.
  const auto escapes = static_cast<std::size_t>(std::count(text.begin(), text.end(), '%'));
  if (key.size() + 2 * escapes != text.size()) return std::nullopt;
  return key;
}

// Collects the elements of a listing.
class ListPageBuilder {
 public:
  void Add(std::string_view path, const std::string& text) {
    if (path == "/ListBucketResult/Contents/Key") {
      key_ = text;
    } else if (path == "/ListBucketResult/Contents/Size") {
      size_ = ParseNumber<std::uint64_t>(TrimBlanks(text));
    } else if (path == "/ListBucketResult/Contents") {
      if (key_.empty() || !size_) incomplete_ = true;
      page_.objects.push_back({.name = std::exchange(key_, {}), .size = size_.value_or(0)});
      size_.reset();
    } else if (path == "/ListBucketResult/IsTruncated") {
      truncated_ = TrimBlanks(text);
    } else if (path == "/ListBucketResult/NextContinuationToken") {
      page_.continuation_token = text;
    } else if (path == "/ListBucketResult/EncodingType") {
      encoded_ = TrimBlanks(text) == "url";
    }
  }

  Result<ListPage> Finish() {
    if (truncated_ != "true" && truncated_ != "false") {
      return Error(Code::kIoError, "expected a ListBucketResult with IsTruncated");
    }
    if (incomplete_) return Error(Code::kIoError, "a listed object has no key or no size");
    page_.is_truncated = truncated_ == "true";
    // Some stores ignore the requested encoding, and then do not name it in the reply.
    if (!encoded_) return std::move(page_);
    for (ObjectInfo& object : page_.objects) {
      std::optional<std::string> key = DecodeListedKey(object.name);
      if (!key) return Error(Code::kIoError, "a listed key has an invalid URL encoding");
      object.name = std::move(*key);
    }
    return std::move(page_);
  }

 private:
  ListPage page_;
  std::string key_;
  std::optional<std::uint64_t> size_;
  std::string truncated_;
  bool encoded_ = false;
  bool incomplete_ = false;
};

}  // namespace

Result<ListPage> ParseListPage(std::string_view xml) {
  ListPageBuilder builder;
  RETURN_IF_ERROR(ReadXml(
      xml, [&](std::string_view path, const std::string& text) { builder.Add(path, text); }));
  return builder.Finish();
}

ErrorDocument ParseErrorDocument(std::string_view xml) {
  ErrorDocument document;
  const Status read = ReadXml(xml, [&](std::string_view path, const std::string& text) {
    if (path == "/Error/Code") document.code = TrimBlanks(text);
    if (path == "/Error/Message") document.message = TrimBlanks(text);
    if (path == "/Error/Details") document.details = TrimBlanks(text);
    if (path == "/Error/Region") document.region = TrimBlanks(text);
  });
  if (!read.ok()) return {};
  return document;
}

}  // namespace beachdb::objects
