// Keeps the continuous backup of one server or shard: it uploads segments and bases, and prunes old
// ones.
//
//   Archiver archiver(source, store, environment, network, logger, options);
//   RETURN_IF_ERROR(archiver.Start());  // before the server accepts writes
//   ...
//   archiver.Stop();  // after the last write, while the source still works
//
// Thread safety: only the owner calls Start, Stop and BeginStop. Any thread may call the other
// methods.
//
// Lifetime: all arguments of the constructor but the options must outlive the archiver. Stop and
// the destructor cancel the store, so nothing else may use it afterwards.
//
// Errors: the archiver retries every failure without end. It logs a problem once, shows it in the
// status while it lasts, and logs its end.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/archiver_options.h"
#include "archive/log_source.h"
#include "archive/writer_state.h"
#include "base/logger.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/object_store.h"
#include "server_base/archive_view.h"

namespace beachdb::archive {

class Archiver final : public ArchiveView {
 public:
  Archiver(LogSource& source, objects::ObjectStore& store, Environment& environment,
           net::Network& network, const Logger& logger, ArchiverOptions options);
  // Cancels the requests and joins the threads. It waits only for running calls of the source.
  ~Archiver() override;
  Archiver(const Archiver&) = delete;
  Archiver& operator=(const Archiver&) = delete;

  // Starts the threads, and waits neither for the store nor for the log of a cluster. It fails only
  // if a thread cannot be started.
  Status Start();
  // Tries for up to three seconds to archive the writes so far, on a follower too, and then ends
  // the threads. It logs a warning if writes are left. It may be called again, or without Start.
  // The limit applies to the store. Like the rest of a shutdown, Stop waits for a stalled disk.
  void Stop();
  // Starts those three seconds without waiting, so that many archivers can stop at the same time.
  void BeginStop();

  // Returns whether the source's shard is sealed, and the archive needs nothing more from it.
  bool is_finished() const;
  ArchiveStatus status() const override;
  bool RequestCompleteBase() override;

 private:
  // Waits until the writes so far can be restored, and returns false if that takes too long.
  Result<bool> Drain();
  void EndSteps();

  const ArchiverOptions options_;
  const std::string url_;
  ArchiverThreads own_threads_;
  WriterState state_;
  const WriterContext context_;
  const std::uint64_t start_nanos_;
  bool runs_ = false;
  std::optional<std::uint64_t> deadline_nanos_;  // of the last uploads
};

}  // namespace beachdb::archive
