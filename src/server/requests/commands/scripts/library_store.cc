#include "commands/scripts/library_store.h"

#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "rdb_keys/stored_libraries.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kCompleteIndexKey = rdb_keys::kLibraryIndexBegin;
constexpr std::string_view kFunctionPrefix = "\xff\xfflif";
constexpr std::string_view kListPrefix = "\xff\xfflil", kListsEnd = "\xff\xfflim";
constexpr std::size_t kFunctionNameMax = 1024;  // also for the name of a library

std::string LibraryTextKey(std::string_view name) {
  return std::string(rdb_keys::kLibraryTextPrefix).append(name);
}
std::string FunctionListKey(std::string_view library) {
  return std::string(kListPrefix).append(library);
}
std::string FunctionKey(std::string_view name) {
  return std::string(kFunctionPrefix).append(protocol::Lower(name));
}

Error DamagedIndex() {
  return {Code::kCorruption,
          "the index of the functions is damaged: run FUNCTION DUMP, and restore its payload with "
          "FLUSH"};
}

std::string EncodeFunctionList(const scripts::Functions& functions) {
  std::string bytes;
  for (const auto& [name, function] : functions) {
    bytes += static_cast<char>(function.flags);
    PutLengthPrefixed(bytes, name);
    bytes += function.description ? '\1' : '\0';
    if (function.description) PutLengthPrefixed(bytes, *function.description);
  }
  return bytes;
}

Result<scripts::Functions> DecodeFunctionList(std::string_view bytes) {
  scripts::Functions functions;
  while (!bytes.empty()) {
    scripts::Function function{static_cast<std::uint8_t>(bytes.front())};
    bytes.remove_prefix(1);
    std::string_view name;
    if (!GetLengthPrefixed(bytes, name) || bytes.empty()) return DamagedIndex();
    const bool has_description = bytes.front() != 0;
    bytes.remove_prefix(1);
    if (has_description) {
      std::string_view description;
      if (!GetLengthPrefixed(bytes, description)) return DamagedIndex();
      function.description = description;
    }
    functions.emplace(name, std::move(function));
  }
  return functions;
}

// Call::Write does not apply max-value-size, which is a limit for the values of clients.
Status PutLibraryRecord(Call& call, std::string_view key, std::string_view value) {
  return call.Write({Change::What::kPut, key, value});
}

Status CheckFunctionNameSize(std::string_view name) {
  if (name.size() <= kFunctionNameMax) return OkStatus();
  return LimitExceeded(
      fmt::format("the name of a library or function may have at most {} bytes", kFunctionNameMax));
}

Status AddToIndex(Call& call, std::string_view library, std::string_view text,
                  const scripts::Functions& functions) {
  RETURN_IF_ERROR(CheckFunctionNameSize(library));
  const scripts::Digest digest = scripts::Digest::Of(text);
  for (const auto& [name, function] : functions) {
    RETURN_IF_ERROR(CheckFunctionNameSize(name));
    ASSIGN_OR_RETURN(const std::optional<StoredFunction> other, FindFunction(call, name));
    // As in Redis, one library may have names that differ only in case, and one of them is called.
    if (other && other->library != library)
      return InvalidArgument(fmt::format("Function {} already exists", name));
    RETURN_IF_ERROR(PutLibraryRecord(
        call, FunctionKey(name),
        fmt::format("{}{}{} {}", static_cast<char>(function.flags), digest.view(), library, name)));
  }
  RETURN_IF_ERROR(PutLibraryRecord(call, FunctionListKey(library), EncodeFunctionList(functions)));
  return PutLibraryRecord(call, kCompleteIndexKey, "");
}

Status ScanLibraryTexts(Call& call, const types::RecordVisitor& visit) {
  return call.records().Scan(rdb_keys::kLibraryTextPrefix, rdb_keys::kLibraryTextsEnd,
                             ScanOrder::kForward, visit);
}

}  // namespace

Result<std::optional<StoredFunction>> FindFunction(Call& call, std::string_view name) {
  constexpr std::size_t kNamesOffset = 1 + sizeof(scripts::Digest);
  if (name.size() > kFunctionNameMax) return std::optional<StoredFunction>();
  const std::string key = FunctionKey(name);
  ASSIGN_OR_RETURN(const Found found, call.Find(key));
  if (!found) return std::optional<StoredFunction>();
  const std::string_view bytes = found->bytes;
  const std::size_t space = bytes.find(' ', kNamesOffset);
  if (space == std::string_view::npos) return DamagedIndex();
  const auto digest = scripts::Digest::Parse(bytes.substr(1, sizeof(scripts::Digest)));
  if (!digest) return DamagedIndex();
  return std::optional(StoredFunction{static_cast<std::uint8_t>(bytes[0]), *digest,
                                      std::string(bytes.substr(kNamesOffset, space - kNamesOffset)),
                                      std::string(bytes.substr(space + 1))});
}

Result<std::optional<std::string_view>> ReadLibraryText(Call& call, std::string_view name) {
  const std::string key = LibraryTextKey(name);
  ASSIGN_OR_RETURN(const Found text, key.size() > kMaxKeySize ? Found() : call.Find(key));
  return text ? std::optional(text->bytes) : std::nullopt;
}

Result<bool> HasLibraries(Call& call) {
  bool has_one = false;
  RETURN_IF_ERROR(ScanLibraryTexts(call, [&](const types::Record& /*text*/) -> Result<bool> {
    has_one = true;
    return false;
  }));
  return has_one;
}

Result<bool> CompleteIndex(Call& call, const FunctionLister& list) {
  ASSIGN_OR_RETURN(const Found complete, call.Find(kCompleteIndexKey));
  if (complete) return false;
  bool has_built = false;
  RETURN_IF_ERROR(ScanLibraryTexts(call, [&](const types::Record& text) -> Result<bool> {
    const std::string_view name = text.key.substr(rdb_keys::kLibraryTextPrefix.size());
    const Result<scripts::Functions> functions = list(text.value);
    const Status added =
        functions.ok() ? AddToIndex(call, name, text.value, *functions) : functions.error();
    has_built = true;
    if (added.ok()) return true;
    if (added.error().code() == Code::kBusy) return added.error();
    return Error(added.error().code(),
                 fmt::format("{}, in the library '{}' that `beach load` has stored: remove it with "
                             "FUNCTION DELETE",
                             added.error().message(), EscapeBytes(name)));
  }));
  return has_built;
}

Status VisitLibraries(
    Call& call, const std::function<Status(std::string_view, const scripts::Functions&)>& visit) {
  const auto decode = [&visit](const types::Record& list) -> Result<bool> {
    ASSIGN_OR_RETURN(const scripts::Functions functions, DecodeFunctionList(list.value));
    RETURN_IF_ERROR(visit(list.key.substr(kListPrefix.size()), functions));
    return true;
  };
  return call.records().Scan(kListPrefix, kListsEnd, ScanOrder::kForward, decode);
}

Status AddLibrary(Call& call, std::string_view name, std::string_view text,
                  const scripts::Functions& functions) {
  RETURN_IF_ERROR(AddToIndex(call, name, text, functions));
  return PutLibraryRecord(call, LibraryTextKey(name), text);
}

Result<bool> DeleteLibrary(Call& call, std::string_view name) {
  ASSIGN_OR_RETURN(const std::optional<std::string_view> text, ReadLibraryText(call, name));
  if (!text) return false;
  RETURN_IF_ERROR(call.Delete(LibraryTextKey(name)));
  const std::string list_key = FunctionListKey(name);
  ASSIGN_OR_RETURN(const Found list, list_key.size() > kMaxKeySize ? Found() : call.Find(list_key));
  if (!list) return true;
  ASSIGN_OR_RETURN(const scripts::Functions functions, DecodeFunctionList(list->bytes));
  for (const auto& function : functions) RETURN_IF_ERROR(call.Delete(FunctionKey(function.first)));
  RETURN_IF_ERROR(call.Delete(list_key));
  return true;
}

Status DeleteAllLibraries(Call& call) {
  return call.Write(
      {Change::What::kDeleteRange, rdb_keys::kLibraryTextPrefix, rdb_keys::kLibraryIndexEnd});
}

}  // namespace beachdb::service
