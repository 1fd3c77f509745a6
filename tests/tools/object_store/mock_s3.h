// A small S3 server on loopback, with the one bucket "tidepool". It verifies every signature with
// its own code. It can also imitate Google Cloud Storage, or stand in for another HTTP service.
// A test can queue faults, which replace the replies to the next requests.
//
// The class is thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "net/network.h"
#include "net/tls.h"
#include "objects/aws/aws_settings.h"

namespace beachdb::objects {

struct MockRequest {
  std::string method;
  std::string target;                          // the path and the query, as they were sent
  std::map<std::string, std::string> headers;  // with names in lower case
  std::string body;

  // Returns the value of a header, or an empty string.
  std::string Header(const std::string& name) const;
};

struct MockFault {
  enum class Act : std::uint8_t {
    kReplies,            // sends `reply` instead of performing the request
    kRepliesAndCloses,   // sends `reply`, which may be incomplete or empty, and closes
    kRepliesAndHangs,    // sends `reply`, and then nothing more
    kPerformsAndCloses,  // performs the request, but closes the connection without a reply
    kDamagesUpload,      // changes a byte of the body before it performs the request
  };
  std::string reply;
  Act act = Act::kReplies;
};

// Return the bytes of a reply. Each line of `headers` ends in "\r\n".
std::string HttpBytes(int status, std::string_view body, std::string_view headers = "");
std::string ErrorBytes(int status, std::string_view code, std::string_view message = "It failed.",
                       std::string_view headers = "");

class MockS3 {
 public:
  static constexpr char kRegion[] = "eu-north-1";
  // A page of a listing has at most this many keys, so that small tests need several pages.
  static constexpr std::size_t kPageKeys = 7;

  explicit MockS3(std::optional<net::TlsContext> tls = std::nullopt);
  ~MockS3();

  std::uint16_t port() const { return listener_->address().port; }
  std::string endpoint() const;
  // Returns the variables that lead a store to this server, with its present credentials.
  AwsVariables Variables() const;
  void SetCredentials(const AwsCredentials& credentials);
  // Applies the rules of Google's XML API from now on. It accepts both kinds of signature, refuses
  // a mix of x-amz and x-goog headers, ignores If-None-Match in an upload, and answers the deletion
  // of a missing object with 404.
  void ImitateGoogle();
  // Lets `service` return the bytes of each reply, in place of S3 and its check of the signature.
  void ServeInstead(std::function<std::string(const MockRequest&)> service);

  void Queue(const std::vector<MockFault>& faults);
  void Put(const std::string& key, const std::string& bytes);
  // Returns the requests so far, without their bodies.
  std::vector<MockRequest> Requests() const;
  void AwaitRequests(std::size_t count) const;
  std::size_t connections() const { return connections_; }

 private:
  class Peer;

  void AcceptConnections();
  void Serve(std::unique_ptr<net::Stream> stream);
  // Returns what to do about a request.
  MockFault Answer(MockRequest request);
  // These methods return the bytes of a reply. They need `mu_`.
  std::optional<std::string> Refusal(const MockRequest& request) const;
  std::string Perform(const MockRequest& request);
  std::string PutObject(const std::string& key, const MockRequest& request);
  std::string GetObject(const std::string& key, const MockRequest& request) const;
  std::string ListObjects(std::map<std::string, std::string> query) const;

  const std::optional<net::TlsContext> tls_;
  const std::unique_ptr<net::Listener> listener_;
  std::atomic<bool> stopping_ = false;
  std::atomic<std::size_t> connections_ = 0;

  mutable std::mutex mu_;  // guards the six members after `arrived_`
  mutable std::condition_variable arrived_;
  AwsCredentials credentials_{"MOCKKEYID", "mock/secret+key", ""};
  std::map<std::string, std::string> objects_;
  bool is_google_ = false;
  std::function<std::string(const MockRequest&)> service_;
  std::deque<MockFault> faults_;
  std::vector<MockRequest> requests_;

  std::thread acceptor_;
};

}  // namespace beachdb::objects
