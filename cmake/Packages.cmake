# Finds the third-party libraries, as Debian packages them. docs/internals/dependencies.md explains why each
# is used. They are found by their library and header files, so neither pkg-config nor a CMake
# package file is needed.

# Defines the target `beachdb_pkg_<name>`. A package without LIBRARY is header-only. If an OPTIONAL
# package is missing, no target is defined.
function(beachdb_package name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "OPTIONAL" "LIBRARY;HEADER;DEBIAN" "")
  find_path(BEACHDB_${name}_INCLUDE ${arg_HEADER})
  mark_as_advanced(BEACHDB_${name}_INCLUDE)
  set(found ${BEACHDB_${name}_INCLUDE})
  if(arg_LIBRARY AND found)
    find_library(BEACHDB_${name}_LIBRARY ${arg_LIBRARY})
    mark_as_advanced(BEACHDB_${name}_LIBRARY)
    set(found ${BEACHDB_${name}_LIBRARY})
  endif()
  if(NOT found)
    if(arg_OPTIONAL)
      return()
    endif()
    message(FATAL_ERROR "${name} is missing: install the Debian package ${arg_DEBIAN}, "
                        "or run scripts/setup/install-packages")
  endif()
  add_library(beachdb_pkg_${name} INTERFACE)
  target_include_directories(beachdb_pkg_${name} SYSTEM INTERFACE ${BEACHDB_${name}_INCLUDE})
  if(arg_LIBRARY)
    target_link_libraries(beachdb_pkg_${name} INTERFACE ${BEACHDB_${name}_LIBRARY})
  endif()
endfunction()

beachdb_package(fmt LIBRARY fmt HEADER fmt/format.h DEBIAN libfmt-dev)
beachdb_package(isal LIBRARY isal HEADER isa-l/crc.h DEBIAN libisal-dev)
beachdb_package(xxhash HEADER xxhash.h DEBIAN libxxhash-dev)
beachdb_package(lz4 LIBRARY lz4 HEADER lz4.h DEBIAN liblz4-dev)
beachdb_package(zstd LIBRARY zstd HEADER zstd.h DEBIAN libzstd-dev)
beachdb_package(uring LIBRARY uring HEADER liburing.h DEBIAN liburing-dev)
if(NOT BEACHDB_LIBRARY_ALONE)
  beachdb_package(cli11 HEADER CLI/CLI.hpp DEBIAN libcli11-dev)
  beachdb_package(edit LIBRARY edit HEADER editline/readline.h DEBIAN libedit-dev)
  beachdb_package(json HEADER nlohmann/json.hpp DEBIAN nlohmann-json3-dev)
  beachdb_package(ssl LIBRARY ssl HEADER openssl/ssl.h DEBIAN libssl-dev)
  beachdb_package(crypto LIBRARY crypto HEADER openssl/evp.h DEBIAN libssl-dev)
  beachdb_package(curl LIBRARY curl HEADER curl/curl.h DEBIAN libcurl4-openssl-dev)
  beachdb_package(expat LIBRARY expat HEADER expat.h DEBIAN libexpat1-dev)
  beachdb_package(lzf LIBRARY lzf HEADER liblzf/lzf.h DEBIAN liblzf-dev)
  beachdb_package(stemmer LIBRARY stemmer HEADER libstemmer.h DEBIAN libstemmer-dev)
  beachdb_package(utf8proc LIBRARY utf8proc HEADER utf8proc.h DEBIAN libutf8proc-dev)
  beachdb_package(cjson LIBRARY lua5.1-cjson HEADER lua5.1/lua-cjson.h DEBIAN lua-cjson-dev)
  beachdb_package(bitop LIBRARY lua5.1-bitop HEADER lua5.1/lua-bitop.h DEBIAN lua-bitop-dev)
  beachdb_package(beast HEADER boost/beast/http/basic_parser.hpp DEBIAN libboost1.81-dev)
  beachdb_package(toml LIBRARY tomlplusplus HEADER toml++/toml.h DEBIAN libtomlplusplus-dev)
  target_compile_definitions(beachdb_pkg_toml INTERFACE TOML_HEADER_ONLY=0 TOML_SHARED_LIB=1)
  # Only the simulation needs Boost.Context. Without it, a build without tests omits that layer.
  set(optional_without_tests OPTIONAL)
  if(BEACHDB_TESTS)
    set(optional_without_tests "")
  endif()
  beachdb_package(context ${optional_without_tests} LIBRARY boost_context
                  HEADER boost/context/detail/fcontext.hpp DEBIAN libboost-context1.81-dev)
endif()

# These are the third-party packages of each layer. Layers that are not listed use none.
set(BEACHDB_PACKAGES_base fmt isal xxhash)
set(BEACHDB_PACKAGES_io uring)
set(BEACHDB_PACKAGES_sstable lz4 zstd)
set(BEACHDB_PACKAGES_text json)
set(BEACHDB_PACKAGES_net ssl crypto)
set(BEACHDB_PACKAGES_objects curl expat crypto json)
set(BEACHDB_PACKAGES_sim context)
set(BEACHDB_PACKAGES_archive lz4 crypto)
set(BEACHDB_PACKAGES_rdb isal lzf)
set(BEACHDB_PACKAGES_search stemmer utf8proc)
set(BEACHDB_PACKAGES_consensus raft)  # from RaftShim.cmake
set(BEACHDB_PACKAGES_peers crypto)
set(BEACHDB_PACKAGES_scripts cjson bitop lua crypto)  # lua is from Lua.cmake
set(BEACHDB_PACKAGES_service crypto)
set(BEACHDB_PACKAGES_routing crypto)
set(BEACHDB_PACKAGES_http beast)
set(BEACHDB_PACKAGES_daemon toml)
set(BEACHDB_PACKAGES_tools cli11 edit isal json lz4 zstd)

# Finds another storage engine to compare with. It uses Debian's package unless BEACHDB_<NAME>_ROOT
# names a custom build (see bench/README.md).
function(beachdb_peer name header)
  string(TOUPPER "BEACHDB_${name}_ROOT" root)
  set(${root} "" CACHE PATH "Instead of Debian's ${name}: a folder with include/ and the library")
  # Search again on every configure, because the root folder may have changed.
  unset(BEACHDB_${name}_INCLUDE CACHE)
  unset(BEACHDB_${name}_LIBRARY CACHE)
  if(${root})
    find_path(BEACHDB_${name}_INCLUDE ${header} NO_DEFAULT_PATH PATHS "${${root}}/include")
    find_library(BEACHDB_${name}_LIBRARY ${name} NO_DEFAULT_PATH
                 PATHS "${${root}}" PATH_SUFFIXES lib lib64 build .)
    if(NOT BEACHDB_${name}_INCLUDE OR NOT BEACHDB_${name}_LIBRARY)
      message(FATAL_ERROR "${root} is ${${root}}: expected include/${header} there, and lib${name} "
                          "in it or in its lib, lib64 or build; name another folder, or none for "
                          "Debian's")
    endif()
  endif()
  beachdb_package(${name} OPTIONAL LIBRARY ${name} HEADER ${header} DEBIAN lib${name}-dev)
  if(${root})
    # A custom build may need a newer C++ library than the linker sees. It finds that library in its
    # own folder at run time. Programs set SKIP_BUILD_RPATH and get the search path from here,
    # because CMake would warn that the folder also holds copies of the system's libraries.
    cmake_path(GET BEACHDB_${name}_LIBRARY PARENT_PATH folder)
    target_link_options(beachdb_pkg_${name} INTERFACE LINKER:--allow-shlib-undefined
                        "LINKER:-rpath,${folder}")
  endif()
endfunction()

# LevelDB is the reference for tests/engine/metamorphic, and is also benchmarked. It is not used with the
# thread sanitizer, because it is not instrumented.
if(NOT BEACHDB_LIBRARY_ALONE AND NOT BEACHDB_SANITIZE STREQUAL "thread")
  beachdb_peer(leveldb leveldb/db.h)
endif()

# The other engines, which bench/ and importer/ use, are optional.
if(BEACHDB_PROGRAMS OR BEACHDB_BENCH)
  beachdb_peer(rocksdb rocksdb/db.h)
  beachdb_peer(lmdb lmdb.h)
endif()
if(BEACHDB_BENCH)
  # Only the header is needed, for the macros that start and stop callgrind's counting.
  beachdb_package(valgrind OPTIONAL HEADER valgrind/callgrind.h DEBIAN valgrind)
endif()

# beach_import is built only if all three of these engines are found.
set(BEACHDB_IMPORTED_ENGINES "")
if(BEACHDB_PROGRAMS AND TARGET beachdb_pkg_rocksdb AND TARGET beachdb_pkg_leveldb AND TARGET beachdb_pkg_lmdb)
  set(BEACHDB_IMPORTED_ENGINES beachdb_pkg_rocksdb beachdb_pkg_leveldb beachdb_pkg_lmdb)
endif()
