// Stores the libraries of functions, so that FCALL finds them on every node and after a restart.
// rdb_keys/stored_libraries.h describes the records of their texts. This file keeps the index:
//
//   Key, after \xff\xff l i   Value
//   (nothing)                 empty; it says that the index is complete
//   f <function>              flags (1 byte), digest, library, space, function
//   l <library>               (flags (1 byte), name, whether a description follows, description)*
//
// The name of a function is in lower case in its key. The digest is that of the library's text, so
// that FCALL of a compiled library reads only one small record. A name or description has its
// varint size before it.
//
// All functions require a command that runs on the sequencer.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "scripts/functions.h"
#include "scripts/source.h"
#include "service/call.h"

namespace beachdb::service {

struct StoredFunction {
  std::uint8_t flags = 0;
  scripts::Digest digest;
  std::string library;
  std::string name;  // as it was registered
};

// Returns the function with this name in any case, or nullopt if the index does not have it.
Result<std::optional<StoredFunction>> FindFunction(Call& call, std::string_view name);
// Returns the text of a library, or nullopt if it is not stored. See Call for the text's lifetime.
Result<std::optional<std::string_view>> ReadLibraryText(Call& call, std::string_view name);
Result<bool> HasLibraries(Call& call);

// Returns the functions that the text of a library registers.
using FunctionLister = std::function<Result<scripts::Functions>(std::string_view text)>;
// Builds the index if a tool has deleted it, and returns whether it did.
Result<bool> CompleteIndex(Call& call, const FunctionLister& list);

// Visits the libraries in the order of their names. REQUIRES: CompleteIndex has succeeded.
Status VisitLibraries(
    Call& call,
    const std::function<Status(std::string_view name, const scripts::Functions&)>& visit);
// Stores a library. Fails if another library has one of its functions.
// REQUIRES: CompleteIndex has succeeded, and no library has this name.
Status AddLibrary(Call& call, std::string_view name, std::string_view text,
                  const scripts::Functions& functions);
// Returns whether the library existed. It also works while the index cannot be built.
Result<bool> DeleteLibrary(Call& call, std::string_view name);
Status DeleteAllLibraries(Call& call);

}  // namespace beachdb::service
