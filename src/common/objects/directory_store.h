// An object store in a directory. Each object is a regular file, whose path is the object's name.
// A numbered object is created in further subfolders (number_folders.h). It is also found without
// them, so that a copy of a bucket is a valid store.
//
// An object is written to a temporary file, synced, and then linked to its name. The link fails if
// the name exists, so the creation is atomic and exclusive, also between processes and on NFS.
//
// Invariants:
//   1. The folder of the temporary files is created only after the directory itself is durable.
//   2. A temporary file is removed only after the name of its object is durable, or after an hour.
//      While there is no temporary file, every visible object is therefore durable. Otherwise Read
//      and List sync the objects that they return, so that no caller relies on an object that a
//      power cut can still remove.
//   3. A folder is removed with its last object. Any folder below the directory can therefore
//      vanish or reappear between two calls of the file system.
//   4. Once the store has seen its directory, a request that starts or ends without it fails. The
//      store thus neither takes an absent volume for an empty one, nor writes to its bare mount
//      point.
//
// Limits: an object's name cannot also be a folder of other objects. A listing reads all entries
// of each folder that it visits. Cancel does not interrupt a running system call. The store
// does create its directory again if that vanishes just between the check before a new folder and
// the creation of that folder.
#pragma once

#include <memory>
#include <string>

#include "beachdb/result.h"
#include "io/environment.h"
#include "objects/object_store.h"

namespace beachdb::objects {

// Opens the store in `path`, which need not exist yet. `environment` must outlive the store.
Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(std::string path, Environment& environment);

}  // namespace beachdb::objects
