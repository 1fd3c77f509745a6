// The environment variables that configure a store. Tests pass their own.
#pragma once

#include <initializer_list>
#include <map>
#include <string>

namespace beachdb::objects {

// Maps the names of environment variables to their values. An empty value counts as unset.
using AwsVariables = std::map<std::string, std::string>;

// Returns HOME and the variables of this process whose names start with "AWS_" or "BEACHDB_S3_".
AwsVariables ProcessVariables();

// Returns the first value that is not empty among the entries `names`, or an empty string.
std::string FirstOf(const std::map<std::string, std::string>& values,
                    std::initializer_list<const char*> names);

}  // namespace beachdb::objects
