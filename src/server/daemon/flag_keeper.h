// Brings the flags of this node into the stored options, by the rules of service/flag_rules.h.
//
// It stores the options first, and then remembers the flags, so a crash between the two steps
// repeats a change instead of losing it. It has a thread only while something remains to be done.
//
// Thread safety: none. The thread that starts and stops the server calls all methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/flag_file.h"
#include "net/network.h"
#include "service/flag_rules.h"
#include "service/service.h"

namespace beachdb::server {

class FlagKeeper {
 public:
  FlagKeeper(service::Service& service, net::Network& network);
  FlagKeeper(const FlagKeeper&) = delete;
  FlagKeeper& operator=(const FlagKeeper&) = delete;
  ~FlagKeeper() { Stop(); }

  // Puts the flags of a standalone server into force, even if its disk refuses them for now.
  // REQUIRES: the database is open, and no other thread uses it yet.
  void ApplyBeforeServing();
  // Does the remaining work in the background. REQUIRES: the server runs its commands.
  Status Start();
  // Replaces the flags. A change that needs no other node is normally in force on return.
  Status Reload(const service::Settings& settings);
  void Stop();

 private:
  using Updates = std::vector<service::OptionUpdate>;
  // Returns false if the stored values have changed meanwhile.
  using Store = Result<bool> (FlagKeeper::*)(const Updates&);

  // Makes one attempt, and logs its failure.
  void Advance(Store store);
  // Returns whether nothing remains to be done.
  Result<bool> Settle(Store store);
  Status ReadMemory();
  Status Remember(const service::OptionMap& flags);
  Result<bool> StoreDirectly(const Updates& updates);
  Result<bool> StoreByCommand(const Updates& updates);
  void LogOutcome(const service::FlagSituation& situation, const service::FlagPlan& plan);

  service::Service& service_;
  net::Network& network_;
  service::StoredOptions& options_ = service_.shard().stored_options;

  // The thread uses the next eight fields while it exists.
  bool is_settled_ = false;
  bool has_logged_ = false;            // the differences from the present flags
  bool has_unwritten_values_ = false;  // The values in force may differ from the records.
  bool is_file_outdated_ = false;
  std::uint64_t next_warning_at_ = 0;
  std::string database_;  // the UUID, or empty until the memory is read
  std::optional<service::OptionMap> remembered_;
  std::shared_ptr<FileSystem> view_;  // follows a rename of the directory

  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> timer_;
  std::unique_ptr<net::Thread> thread_;
};

}  // namespace beachdb::server
