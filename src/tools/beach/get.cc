#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/json_object.h"
#include "base/try.h"
#include "io/clock.h"
#include "text/encodings.h"
#include "tools/beach/collection_text.h"
#include "tools/beach/database.h"
#include "types/metadata.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

enum class Printed : std::uint8_t { kNoCollection, kExpired, kCollection };

// Prints the collection under `key`, if the key holds one that has not expired.
Result<Printed> PrintIfCollection(const Common& common, const GetArguments& arguments,
                                  DatabaseUse& db, const std::string& key, Console& console) {
  const Records at = db.WalkKey(key);
  RETURN_IF_ERROR(at.status());
  if (!at.Valid()) return Printed::kExpired;
  if (!at.is_collection()) return Printed::kNoCollection;
  const std::uint64_t now_ms = SystemClock().WallMicros() / 1000;
  ASSIGN_OR_RETURN(const ShownCollection shown, ShownCollection::Open(at, now_ms));
  if (!shown.exists()) return Printed::kExpired;
  const types::Collection& collection = shown.stored;
  if (arguments.raw && !common.json && collection.metadata.type == types::Type::kJson) {
    RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row text) {
      console.Write(text[0]);
      return true;
    }));
    return Printed::kCollection;
  }
  if (arguments.raw && !common.json) {
    return AboutCollection(
        key, {Code::kInvalidArgument, "--raw prints only strings: leave it out, or use --json"});
  }
  RETURN_IF_ERROR(PrintCollection(common, shown, console));
  return Printed::kCollection;
}

}  // namespace

Outcome Get(const Common& common, const GetArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  Result<std::optional<std::string>> got = db.Get(key);
  // A server refuses to get a collection, whereas the library returns its metadata.
  const bool may_be_collection =
      got.ok() ? common.remote == nullptr && got->has_value() && types::TypeOfMetadata(**got)
               : got.error().message().starts_with("WRONGTYPE");
  if (may_be_collection) {
    ASSIGN_OR_RETURN(const Printed printed, PrintIfCollection(common, arguments, db, key, console));
    if (printed == Printed::kExpired) got = std::optional<std::string>();
    if (printed == Printed::kCollection) {
      RETURN_IF_ERROR(db.Close());
      return kExitDone;
    }
  }
  ASSIGN_OR_RETURN(const auto value, std::move(got));
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    JsonObject json;
    json.Bytes("key", key).Add("found", value.has_value());
    if (value) json.Bytes("value", *value);
    console.WriteLine(json.Text());
  } else if (value) {
    if (arguments.raw) {
      console.Write(*value);
    } else {
      console.WriteBytes(*value);
      console.Write("\n");
    }
  } else {
    Say("beach", "no such key: " + Readable(key));
  }
  return value ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
