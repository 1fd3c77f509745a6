// Connects the option archive-keep of a node with the value that its archive stores (see
// archive/stored_keep.h). It keeps the setting equal to the value in force, and says when that
// differs from the configuration.
//
// Thread safety: one thread calls Start and Stop. Any thread may call the other functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/binding.h"
#include "archive/stored_keep.h"
#include "base/mutex.h"
#include "net/task_pool.h"
#include "service/service.h"

namespace beachdb::server {

// Returns the archive-keep that the configuration names, or nullopt if it names none.
std::optional<std::uint64_t> KeepFlagOf(const service::Settings& settings);

class KeepOption {
 public:
  // `root` must have the settings of the start. It and `network` must outlive the object.
  KeepOption(service::Shard& root, net::Network& network, archive::ClusterReader cluster);

  // Reads what the node remembers, and starts the thread that reads and stores the value. It must
  // succeed before the node serves clients or archives. The arguments must last until Stop.
  Status Start(objects::ObjectStore& store, archive::ArchiveBinding& binding);
  // Waits for the running request, which the caller should have cancelled.
  void Stop() { task_.Stop(); }

  void Set(std::uint64_t nanos);
  void SetFlag(std::optional<std::uint64_t> nanos);
  // Returns a sentence that says how the value differs from the configuration, or an empty string.
  std::string Notice() const;
  archive::StoredKeep& stored() { return stored_; }

 private:
  std::uint64_t Step();
  // Updates the setting, and logs a new notice.
  void Publish() EXCLUDES(mu_);

  service::Service& service_;
  archive::StoredKeep stored_;
  objects::ObjectStore* store_ = nullptr;
  archive::ArchiveBinding* binding_ = nullptr;
  bool has_failed_ = false;  // Only the step uses it.

  Mutex mu_;
  std::string logged_ GUARDED_BY(mu_);
  net::TaskPool pool_;
  net::PoolTask task_;
};

}  // namespace beachdb::server
