// Extracts the declarations from a public C++ header of this project. It is not a full parser. It
// handles only the constructs that our headers use, in the layout that clang-format gives them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

enum class MemberKind { kFunction, kField, kEnumerator, kConstant };

struct Member {
  MemberKind kind = MemberKind::kFunction;
  std::string scope;  // the enclosing class or enumeration; empty at namespace scope
  std::string name;

  // Returns a name such as "Db::Put".
  std::string QualifiedName() const { return scope.empty() ? name : scope + "::" + name; }
  bool operator==(const Member&) const = default;
};

// Returns `source` without comments, string literals and preprocessor lines.
std::string WithoutComments(std::string_view source);

// Returns the public methods and fields, the enumerators, and the namespace-level functions and
// constants of a header, in source order. It omits constructors, destructors, operators, types,
// friends and forward declarations.
std::vector<Member> PublicMembers(std::string_view source);

}  // namespace beachdb
