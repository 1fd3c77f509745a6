// Encodes and decodes the fields of a manifest record that concern value tables. An edit of a
// database without large values has none of these fields.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "manifest/field_reader.h"
#include "manifest/version_edit.h"

namespace beachdb {

// Appends one field for each added table that has references.
void PutReferenceFields(std::string& out, const VersionEdit& edit);
// Appends the removed and added value tables, and the dropped references.
void PutValueTableFields(std::string& out, const VersionEdit& edit);
// Decodes the field at which `in` is positioned into `edit`. Any field that the functions above do
// not write is treated as unknown.
Status TakeValueField(FieldReader& in, VersionEdit& edit);

}  // namespace beachdb
