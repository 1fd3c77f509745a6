// Describes the metadata of a collection in traces and histories, for the server and for `beach`.
#pragma once

#include <string>

#include "types/metadata.h"

namespace beachdb::types {

// Adds the field "collection" to a JSON object that has at least one field.
std::string WithCollection(std::string json, const Metadata& metadata);
// Returns a line of text, with its newline, that gives the type, the count and the layout.
std::string CollectionLine(const Metadata& metadata);

}  // namespace beachdb::types
