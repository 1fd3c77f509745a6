// Sends the requests of a scan through this node's own router, in the name of a client's user. SYNC
// reads the shards of a sharded cluster in this way.
//
// Thread safety: none. Its calls block, so a reactor must not use it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "rdb_keys/remote_scan.h"
#include "service/auth/login.h"
#include "service/service.h"
#include "service/session/session.h"

namespace beachdb::server {

class RoutedScanConnection final : public rdb_keys::ScanConnection {
 public:
  RoutedScanConnection(service::Service& service, service::Login login, int database);

  Answer Call(const Client::Words& words) override;
  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override;

 private:
  service::Service& service_;
  const service::Login login_;
  const std::uint8_t database_;
  service::Session session_;
  const std::shared_ptr<service::OpenScans> scans_ = std::make_shared<service::OpenScans>();
};

}  // namespace beachdb::server
