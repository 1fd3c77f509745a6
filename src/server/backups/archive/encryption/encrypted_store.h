// Encrypts an archive on its way to a store. The code above it sees only plain bytes, sizes and
// offsets. docs/internals/formats/archive-encryption.md specifies the objects.
//
// Errors: a read returns kCorruption if the object fails its authentication. A wrong, missing or
// unexpected key is kInvalidArgument. A listing needs no key.
#pragma once

#include <memory>

#include "archive/encryption/key_file.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Returns a store that encrypts with `keys`. Without keys, it returns a store that refuses an
// encrypted archive. Every program must pass the store of an archive through this function. It
// sends no request, and does not call `keys` yet. The clock must outlive the result.
std::unique_ptr<objects::ObjectStore> WithArchiveKeys(std::unique_ptr<objects::ObjectStore> store,
                                                      KeySource keys, Clock& clock);

}  // namespace beachdb::archive
