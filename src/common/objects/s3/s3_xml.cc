#include "objects/s3/s3_xml.h"

#include <expat.h>

#include <climits>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/ascii.h"

namespace beachdb::objects {
namespace {

// Receives each element at its end, with a path such as "/Error/Code" and the element's last text.
using ElementVisitor = std::function<void(std::string_view path, const std::string& text)>;

class XmlReader {
 public:
  explicit XmlReader(ElementVisitor visit) : visit_(std::move(visit)) {}

  Status Read(std::string_view xml) {
    XML_Parser parser = parser_.get();
    if (parser == nullptr || xml.size() > INT_MAX) {
      return Error(Code::kIoError, "there is not enough memory to parse the XML");
    }
    XML_SetUserData(parser, this);
    XML_SetElementHandler(parser, &OnStart, &OnEnd);
    XML_SetCharacterDataHandler(parser, &OnText);
    XML_SetStartDoctypeDeclHandler(parser, &OnDoctype);
    if (XML_Parse(parser, xml.data(), static_cast<int>(xml.size()), 1) == XML_STATUS_OK) {
      return OkStatus();
    }
    const char* const why =
        refusal_ != nullptr ? refusal_ : XML_ErrorString(XML_GetErrorCode(parser));
    return Error(Code::kIoError, fmt::format("invalid XML: {}", why));
  }

 private:
  static constexpr std::size_t kPathBytesMax = 1024;

  static void OnStart(void* self, const XML_Char* name, const XML_Char** /*attributes*/) {
    XmlReader& reader = *static_cast<XmlReader*>(self);
    reader.path_.append("/").append(name);
    reader.text_.clear();
    if (reader.path_.size() > kPathBytesMax) reader.Refuse("the elements are nested too deeply");
  }
  static void OnEnd(void* self, const XML_Char* /*name*/) {
    XmlReader& reader = *static_cast<XmlReader*>(self);
    reader.visit_(reader.path_, reader.text_);
    reader.path_.erase(reader.path_.rfind('/'));
    reader.text_.clear();
  }
  static void OnText(void* self, const XML_Char* text, int size) {
    static_cast<XmlReader*>(self)->text_.append(text, static_cast<std::size_t>(size));
  }
  static void OnDoctype(void* self, const XML_Char* /*name*/, const XML_Char* /*system_id*/,
                        const XML_Char* /*public_id*/, int /*has_internal_subset*/) {
    static_cast<XmlReader*>(self)->Refuse("it has a document type");
  }

  void Refuse(const char* why) {
    refusal_ = why;
    XML_StopParser(parser_.get(), 0);
  }

  const ElementVisitor visit_;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_{XML_ParserCreate(nullptr),
                                                                        &XML_ParserFree};
  std::string path_;
  std::string text_;
  const char* refusal_ = nullptr;
};

// Decodes a key of a listing with the encoding "url", in which S3 writes a space as "+".
std::optional<std::string> DecodeListedKey(std::string_view text) {
  std::string key;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      key += text[at] == '+' ? ' ' : text[at];
      continue;
    }
    if (at + 2 >= text.size()) return std::nullopt;
    const std::optional<std::uint64_t> byte = WholeNumber(text.substr(at + 1, 2), 16);
    if (!byte) return std::nullopt;
    key += static_cast<char>(*byte);
    at += 2;
  }
  return key;
}

// Collects the elements of a listing.
class ListPageBuilder {
 public:
  void Add(std::string_view path, const std::string& text) {
    if (path == "/ListBucketResult/Contents/Key") {
      key_ = text;
    } else if (path == "/ListBucketResult/Contents/Size") {
      size_ = WholeNumber(TrimBlanks(text));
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
  XmlReader reader(
      [&](std::string_view path, const std::string& text) { builder.Add(path, text); });
  RETURN_IF_ERROR(reader.Read(xml));
  return builder.Finish();
}

ErrorDocument ParseErrorDocument(std::string_view xml) {
  ErrorDocument document;
  XmlReader reader([&](std::string_view path, const std::string& text) {
    if (path == "/Error/Code") document.code = TrimBlanks(text);
    if (path == "/Error/Message") document.message = TrimBlanks(text);
    if (path == "/Error/Region") document.region = TrimBlanks(text);
  });
  if (!reader.Read(xml).ok()) return {};
  return document;
}

}  // namespace beachdb::objects
