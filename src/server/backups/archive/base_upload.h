// Uploads a checkpoint as the next base of a log. The archiver and `beach backup create` use it.
//
//   RETURN_IF_ERROR(RegisterLog(store, description));  // admission.h
//   BaseUpload upload(store, description.id, environment, network);
//   RETURN_IF_ERROR(upload.Upload(files));
//   ASSIGN_OR_RETURN(const BaseRecord base, upload.Record({.position = 42, .time_ms = now_ms}));
//
// Thread safety: not thread-safe. Upload starts and joins the threads that send the pieces.
//
// Limits: the memory is that of kPiecesInFlight + 1 pieces, and of two lists of files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/base_record.h"
#include "archive/catalog.h"
#include "archive/checkpoint_files.h"
#include "archive/names.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "objects/object_store.h"

namespace beachdb::archive {

class PieceSender;

// The figures of one call of BaseUpload::Upload.
struct UploadProgress {
  std::uint64_t total_bytes = 0;     // the size of the checkpoint
  std::uint64_t reused_bytes = 0;    // in tables that the store already had
  std::uint64_t uploaded_bytes = 0;  // in pieces that the store has confirmed
  std::uint64_t uploaded_files = 0;  // the files that were sent and not reused
  std::uint64_t replaced_files = 0;  // of those, the tables whose stored copy failed its check
};

// The fields of a base's record that the caller chooses. The format page defines them.
struct BasePlace {
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t segment = 0;
};

class BaseUpload {
 public:
  static constexpr std::size_t kPiecesInFlight = 3;
  // Each reused table is read back from the store once in this many bases.
  static constexpr std::uint64_t kBasesPerCheck = 8;
  // Runs on the thread of Upload before each file and each piece. An error ends the upload.
  using Observer = std::function<Status(const UploadProgress&)>;

  BaseUpload(objects::ObjectStore& store, LogId log, Environment& environment,
             net::Network& network);

  // Uploads the files, except the tables that the newest base already has. Returns kCorruption if a
  // table differs from its checksum in the MANIFEST, and kNotSupported if the newest base has a
  // newer format. After any error, the call may be repeated with the same or a later checkpoint. It
  // then also skips the tables that this object has uploaded. A call that fails deletes all
  // other pieces of its attempts. If the store is full, it deletes those tables too, so that they
  // leave the space to the segments.
  Status Upload(CheckpointFiles& files, const Observer& observer = {});

  // Makes the next base a complete one, which shares no object with an earlier base.
  void RequireCompleteBase();

  // Creates the record, which makes the uploaded files a base, and returns it. Returns kConflict if
  // another writer has made a base since Upload began. After any other error, the record may exist,
  // and the call may be repeated. REQUIRES: the latest call of Upload has succeeded.
  Result<BaseRecord> Record(const BasePlace& place);

  // Returns the figures of the latest call of Upload.
  const UploadProgress& progress() const { return progress_; }
  // Returns the base on which that call has built, or nullopt if there is no readable one.
  const std::optional<BaseRecord>& previous() const { return previous_; }

 private:
  using FilesByName = std::map<std::string, BaseFile>;

  Status ReadPrevious();
  // Deletes the pieces in `unrecorded_`, except those of the tables in `sent_`.
  Status DeleteUselessPieces();
  // Returns the tables of the previous base and of earlier attempts whose pieces all exist.
  Result<FilesByName> FindReusable(const CheckpointSummary& summary) const;
  // Returns whether the stored table may stand for the checkpoint's file with its name and size.
  Result<bool> MayReuse(CheckpointFiles& files, const BaseFile& stored);
  Status UploadFiles(CheckpointFiles& files, const CheckpointSummary& summary, PieceSender& sender,
                     const Observer& observer);
  // Reads a file, checks it if `table` is not null, and passes its pieces to `sender`.
  Result<BaseFile> SendFile(CheckpointFiles& files, const CheckpointFile& file,
                            const CheckpointSummary::Table* table, PieceSender& sender,
                            const Observer& observer);
  Status Observe(const PieceSender& sender, const Observer& observer);

  const LogCatalog catalog_;
  Environment& environment_;
  net::Network& network_;

  std::optional<BaseRecord> previous_;
  bool is_complete_ = false;  // stays true until a base is recorded
  PieceFolder folder_;        // of the latest attempt
  // The tables that were sent or read back for the base `folder_.number`. Some of their pieces may
  // be missing.
  FilesByName sent_;
  std::set<PieceFolder> unrecorded_;  // the attempts since the latest call of Record
  std::vector<BaseFile> files_;       // of the latest attempt, sorted by name
  UploadProgress progress_;
};

}  // namespace beachdb::archive
