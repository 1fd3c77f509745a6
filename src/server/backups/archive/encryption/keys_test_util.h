// Opens clients of a simulated bucket with key files.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "archive/encryption/encrypted_store.h"
#include "archive/restore/site_test_util.h"

namespace beachdb::archive {

// Each hex digit stands for the key that consists of it.
inline KeyFile KeysOf(std::string_view digits) {
  std::string text;
  for (const char digit : digits) text += std::string(64, digit) + "\n";
  return ParseKeyFile(text, "key").value();
}

inline std::unique_ptr<objects::ObjectStore> OpenWith(RestoreSite& site, const std::string& digits,
                                                      const StoreFaults& faults = {},
                                                      SimStore::Hook before = {}) {
  auto store = std::make_unique<SimStore>(site.bucket, site.world);
  store->SetFaults(faults);
  store->BeforeRequest(std::move(before));
  KeySource keys;
  if (!digits.empty()) keys = [file = KeysOf(digits)] { return file; };
  return WithArchiveKeys(std::move(store), keys, site.world.clock());
}

// Returns what a new client reads, or its error.
inline std::string ReadWith(RestoreSite& site, const std::string& digits, const std::string& name) {
  const auto read = OpenWith(site, digits)->Read(name, objects::ObjectStore::kWholeObject);
  return read.ok() ? read->value_or("(missing)") : read.error().ToString();
}

}  // namespace beachdb::archive
