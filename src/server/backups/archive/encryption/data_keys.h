// Opens the key sets of a store for a reader or a writer, and keeps enough copies of the valid one.
//
// Invariants:
//   1. A writer uses a data key only after it has read it back from the two highest copies in
//      keys/, and only while no copy has a data key that the valid set lacks.
//   2. A copy is deleted only below the copies of a set that includes its data keys.
//   3. A writer stores its set again if the archive has lost one of that set's data keys.
//
// A wrong or lost key is kInvalidArgument, because callers work around kCorruption.
#pragma once

#include <string>
#include <vector>

#include "archive/encryption/key_file.h"
#include "archive/encryption/key_set.h"
#include "archive/encryption/stored_key_sets.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

struct OpenedKeySets {
  DataKeys valid;
  DataKeys all;  // the keys of `valid`, followed by those of the other copies that open
  // This is the name of a copy with a data key that the valid set lacks, or empty.
  std::string unrelated;
  // These are the names of the copies of version 1 that the file does not open. Their data key
  // cannot be compared with the valid ones.
  std::vector<std::string> unknown;
};

// Fails unless the file opens the valid set.
Result<OpenedKeySets> OpenKeySets(const objects::ObjectStore& store, const StoredKeySets& stored,
                                  const KeyFile& file);
// Returns the error for a store in which the copy `name` is unrelated to the valid set.
Error UnrelatedKeySets(const objects::ObjectStore& store, const StoredKeySets& stored,
                       const std::string& name);

// Returns all data keys that the file opens, and changes nothing in the store.
Result<DataKeys> ReadDataKeys(objects::ObjectStore& store, const KeyFile& file);

struct EstablishedKeys {
  StoredKeySets stored;  // Its first copy holds the valid set.
  DataKeys keys;         // A writer encrypts with the first.
};

// Returns the valid data keys, after it has added the copies that the store lacks. A store without
// an archive gets a new data key. `known` is the caller's previous result for this store, or null.
// `created` names the copies that the caller has just stored. Like the copies of this function,
// they are deleted if another set has superseded them.
Result<EstablishedKeys> EstablishDataKeys(objects::ObjectStore& store, const KeyFile& file,
                                          const EstablishedKeys* known,
                                          std::vector<std::string> created = {});

}  // namespace beachdb::archive
