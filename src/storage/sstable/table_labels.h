// Prints the bytes of a table's parts with an explanation of each field, for `sst_dump --hex`. It
// follows docs/internals/formats/sstable.md and filter.md.
//
// The input may be corrupt. Every byte is printed, and bytes that do not match the format are
// labelled as unreadable.
//
// Memory: a compressed block is decompressed once, if its checksum matches.
#pragma once

#include <cstdint>
#include <string_view>

#include "format/dump_line.h"
#include "sstable/table_format.h"

namespace beachdb {

// Prints an annotated hex dump of the block at file offset `offset`, including the block's trailer.
// `seed` is the file's IdentityChecksum. If the block is compressed, the function then prints a
// line labelled "contents" and a second hex dump of the decompressed bytes, with offsets counted
// from 0.
void LabelStoredBlock(const DumpSink& out, std::uint64_t offset, std::string_view stored,
                      BlockType type, std::uint32_t seed);

// Prints an annotated hex dump of `footer`, the last kFooterSize bytes of a table file. `offset` is
// the footer's position in the file.
void LabelFooter(const DumpSink& out, std::uint64_t offset, std::string_view footer,
                 std::uint32_t seed);

}  // namespace beachdb
