# Writes the linker version script that lists the symbols which libbeachdb.so exports:
#
#   cmake -D OUT=libbeachdb.map -D HEADERS="a.h;b.h" -P ExportMap.cmake
#
# It exports the functions of the C API, and all classes and functions of the public C++ headers.
# Other symbols stay local, so applications can neither clash with them nor depend on them. The
# parsing relies on clang-format, which starts namespace-level declarations in the first column.
set(patterns "")
foreach(header IN LISTS HEADERS)
  file(STRINGS "${header}" lines REGEX "^[A-Za-z[]")
  foreach(line IN LISTS lines)
    if(line MATCHES "^(class|struct) (\\[\\[nodiscard]] )?([A-Za-z]+)( :.*)? {")
      list(APPEND patterns "beachdb::${CMAKE_MATCH_3}::*")
    elseif(line MATCHES "^inline ")
      continue()
    elseif(line MATCHES "^[^=(]* ([A-Z][A-Za-z]*)\\(")
      list(APPEND patterns "beachdb::${CMAKE_MATCH_1}*")
    endif()
  endforeach()
endforeach()
list(REMOVE_DUPLICATES patterns)
list(JOIN patterns ";\n      " patterns)
file(WRITE "${OUT}" "{
  global:
    beachdb_*;
    extern \"C++\" {
      ${patterns};
    };
  local:
    *;
};
")
