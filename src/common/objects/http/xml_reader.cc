#include "objects/http/xml_reader.h"

#include <expat.h>

#include <climits>
#include <cstddef>
#include <memory>
#include <utility>

#include <fmt/format.h>

namespace beachdb::objects {
namespace {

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

}  // namespace

Status ReadXml(std::string_view xml, ElementVisitor visit) {
  return XmlReader(std::move(visit)).Read(xml);
}

}  // namespace beachdb::objects
