// The subfolders over which a directory store spreads the objects whose names start with a number.
// A file system can list only a whole folder, so each folder must stay small.
//
//   object  log/00000000000123456789.segment
//   file    log/n+00000000/n+0001/n+2345/00000000000123456789.segment
//
// The folders hold the first 8, 4 and 4 of the 20 digits, so each has at most 10,000 numbers or
// subfolders. Numbers below 10,000 need no subfolder. The name of an object cannot contain "+", so
// it never collides with such a folder.
//
// A bucket does not use these folders. Some stores keep the empty folders of deleted objects, and
// then omit other objects from a listing.
#pragma once

#include <string>
#include <string_view>

namespace beachdb::objects {

// Returns the relative path of the file in which a directory store creates the object `name`.
std::string SpreadPath(std::string_view name);

// Returns whether `entry`, which has no slash, is the name of a number folder.
bool IsNumberFolder(std::string_view entry);

// Returns the digits that a number folder adds to the numbers below it.
std::string_view DigitsOfFolder(std::string_view entry);

// Returns whether a relative path leads through a number folder.
bool HasNumberFolder(std::string_view path);

}  // namespace beachdb::objects
