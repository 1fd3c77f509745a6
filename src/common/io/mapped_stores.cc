#include "io/mapped_stores.h"

#include <linux/magic.h>
#include <sys/vfs.h>

namespace beachdb {

bool StoresMayNeedRoom(const std::string& path) {
  struct statfs info {};
  if (::statfs(path.c_str(), &info) != 0) return true;
  return info.f_type != EXT4_SUPER_MAGIC && info.f_type != TMPFS_MAGIC;
}

}  // namespace beachdb
