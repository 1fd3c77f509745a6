// Macros that return an error to the caller. Use them only under src/, never in a public header.
//
//   RETURN_IF_ERROR(file->Sync());
//   ASSIGN_OR_RETURN(auto file, fs.Open(path, OpenMode::kRead));
//   RETURN_IF_ERROR(Decode(in).WithContext("footer: "));
#pragma once

#include <utility>

#include "beachdb/result.h"

#define BEACHDB_CONCAT_INNER(a, b) a##b
#define BEACHDB_CONCAT(a, b) BEACHDB_CONCAT_INNER(a, b)

// The variable has a unique name, because the expression may hold a lambda that uses the macro too.
#define RETURN_IF_ERROR(expression) \
  RETURN_IF_ERROR_INNER(BEACHDB_CONCAT(beachdb_status_, __COUNTER__), expression)
#define RETURN_IF_ERROR_INNER(status, expression) \
  do {                                            \
    auto status = (expression);                   \
    if (!status.ok()) return status.error();      \
  } while (false)

#define ASSIGN_OR_RETURN(declaration, expression) \
  ASSIGN_OR_RETURN_INNER(BEACHDB_CONCAT(beachdb_result_, __COUNTER__), declaration, expression)
#define ASSIGN_OR_RETURN_INNER(result, declaration, expression) \
  auto result = (expression);                                   \
  if (!result.ok()) return result.error();                      \
  declaration = std::move(result).value()
