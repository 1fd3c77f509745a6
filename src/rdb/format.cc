#include "rdb/format.h"

#include <isa-l/crc64.h>

namespace beachdb::rdb {

// ISA-L inverts the bits of the CRC before and after its computation, but Redis does not. The two
// inversions here cancel those of ISA-L.
std::uint64_t ExtendChecksum(std::uint64_t checksum, std::string_view bytes) {
  if (bytes.empty()) return checksum;
  return ~crc64_jones_refl(~checksum, reinterpret_cast<const unsigned char*>(bytes.data()),
                           bytes.size());
}

}  // namespace beachdb::rdb
