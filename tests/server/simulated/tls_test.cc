// Tests each kind of client certificate on the main port and the HTTP port, including the reason
// given for each rejection.
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include <fmt/format.h>

#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test::tls_test {
namespace {

// Creates test certificates in a temporary directory, using the openssl program.
class Pki {
 public:
  Pki() {
    std::filesystem::create_directories(directory_);
    Issue("root", "root", "", kCa);
    Issue("other", "other", "", kCa);
    Issue("team", "team", "root", kCa);
    Issue("server", "localhost", "root");
    Issue("ops", "ops\\+eu", "team");
  }
  ~Pki() { std::filesystem::remove_all(directory_); }

  // Creates a certificate. Its file holds the certificate, followed by the issuer's certificate.
  void Issue(const std::string& file, const std::string& name, const std::string& issuer,
             const std::string& extension = "basicConstraints=CA:FALSE", int days = 2) const {
    const std::string signer = issuer.empty() ? "-key " + file + ".key"
                                              : fmt::format("-CA {0}.crt -CAkey {0}.key", issuer);
    const std::string command = fmt::format(
        "cd '{0}' && openssl req -new -newkey ed25519 -nodes -subj '/CN={2}' -addext {3} -keyout "
        "{1}.key "
        "-out {1}.csr 2>{1}.log && openssl x509 -req -in {1}.csr -copy_extensions copy -days {4} "
        "{5} -out {1}.crt 2>>{1}.log && cat {1}.crt {6}.crt >{1}.pem",
        directory_, file, name, extension, days, signer, issuer.empty() ? file : issuer);
    ASSERT_EQ(std::system(command.c_str()), 0) << command;
  }
  net::TlsFiles Files(const std::string& own, const std::string& ca) const {
    const auto path = [this](const std::string& name, const char* suffix) {
      return name.empty() ? name : directory_ + "/" + name + suffix;
    };
    return {path(own, ".pem"), path(own, ".key"), path(ca, ".crt")};
  }
  net::TlsContext Client(const std::string& own, const std::string& ca = "root") const {
    return *net::TlsContext::ForClient(Files(own, ca));
  }
  void Serve(SimServer& sim, const std::string& own, const std::string& ca) const {
    const net::TlsContext next = *net::TlsContext::ForServer(Files(own, ca));
    if (!sim.access.tls)
      sim.access.tls = next;  // Both ports keep using the first context, which later calls update.
    sim.server->ReplaceAccess({sim.access.users, next});
  }

 private:
  static constexpr const char* kCa = "basicConstraints=critical,CA:TRUE";
  const std::string directory_ = testing::TempDir() + "beachd_pki_" + std::to_string(::getpid());
};

std::string Ping(WireClient& client) { return client.Send("PING\r\n").ReadUntil("\r\n"); }

SIM_TEST(TlsTest, BothPortsJudgeEveryClientCertificateAlike) {
  const Pki pki;
  pki.Issue("nameless", "nobody", "team");
  pki.Issue("foreign", "ops\\+eu", "other");
  pki.Issue("expired", "ops\\+eu", "team", "basicConstraints=CA:FALSE", -1);
  pki.Issue("for-servers", "ops\\+eu", "team", "extendedKeyUsage=serverAuth");
  pki.Serve(*this, "server", "root");
  SimHttp http(*this);
  const std::pair<std::string, std::string> refusals[] = {{"ops", ""},
                                                          {"nameless", ""},
                                                          {"", "(no|not return a) certificate"},
                                                          {"foreign", "self-signed"},
                                                          {"expired", "has expired"},
                                                          {"for-servers", "certificate purpose"}};
  for (const bool has_users : {false, true}) {
    for (const char* ca : {"root", "team"}) {
      if (has_users) access.users = {{.name = "ops+eu", .admin = true}};
      pki.Serve(*this, "server", ca);
      for (const auto& [certificate, reason] : refusals) {
        SCOPED_TRACE(fmt::format("certificate={} ca={} users={}", certificate, ca, has_users));
        const net::TlsContext tls = pki.Client(certificate);
        logged.clear();
        WireClient client(*this, settings.port, &tls), web = http.Connect(&tls);
        const std::string pong = Ping(client), status = web.Get("/status");
        EXPECT_EQ(web.Get("/ready"), "200 ready\n");
        const bool known = !has_users || certificate == "ops";
        if (reason.empty()) {
          EXPECT_THAT(pong, StartsWith(known ? "+PONG" : "-NOAUTH"));
          EXPECT_THAT(status, StartsWith(known ? "200" : "401"));
        } else {
          EXPECT_THAT(pong, testing::Not(testing::ContainsRegex("PONG|NOAUTH")));
          EXPECT_THAT(logged, testing::ContainsRegex(reason));
          EXPECT_THAT(status, testing::ContainsRegex("^403.*" + reason));
        }
      }
    }
  }
}

SIM_TEST(TlsTest, AClientJudgesTheServerOnBothPorts) {
  const Pki pki;
  pki.Issue("expired", "localhost", "root", "basicConstraints=CA:FALSE", -1);
  pki.Serve(*this, "server", "");
  SimHttp http(*this);
  const net::TlsContext trusting = pki.Client(""), distrusting = pki.Client("", "other");
  for (const std::uint64_t port : {settings.port, settings.http_port}) {
    pki.Serve(*this, "server", "");
    EXPECT_THAT(WireClient(*this, port, &distrusting).ReadUntil("\n"), HasSubstr("self-signed"));
    EXPECT_THAT(WireClient(*this, port, &trusting, "elsewhere").ReadUntil("\n"),
                HasSubstr("hostname mismatch"));
    logged.clear();
    WireClient(*this, port).Get("/health");
    EXPECT_THAT(logged, HasSubstr("does not use TLS"));
    pki.Serve(*this, "expired", "");
    EXPECT_THAT(WireClient(*this, port, &trusting).ReadUntil("\n"), HasSubstr("has expired"));
  }
}

SIM_TEST(TlsTest, AReloadRevokesExactlyTheCertificatesThatAreNoLongerTrusted) {
  const Pki pki;
  access.users = {{.name = "ops+eu", .admin = true}};
  pki.Serve(*this, "server", "root");
  SimHttp http(*this);
  const net::TlsContext tls = pki.Client("ops");
  for (const char* revoking_ca : {"other", ""}) {
    pki.Serve(*this, "server", "root");
    WireClient client(*this, settings.port, &tls), web = http.Connect(&tls);
    pki.Serve(*this, "server", "team");
    EXPECT_EQ(Ping(client), "+PONG");
    EXPECT_THAT(web.Get("/status"), StartsWith("200"));
    pki.Serve(*this, "server", revoking_ca);
    logged.clear();
    EXPECT_NE(Ping(client), "+PONG");
    EXPECT_THAT(logged, HasSubstr("tls-client-ca no longer admits"));
    EXPECT_THAT(web.Get("/status"), StartsWith("403"));
  }
}

SIM_TEST(TlsTest, AStopEndsConnectionsWithCloseNotify) {
  const Pki pki;
  pki.Serve(*this, "server", "");
  SimHttp http(*this);
  const net::TlsContext tls = pki.Client("");
  WireClient client(*this, settings.port, &tls), web = http.Connect(&tls);
  EXPECT_EQ(Ping(client), "+PONG");
  EXPECT_EQ(web.Get("/health"), "200 alive\n");
  EXPECT_TRUE(server->Stop([&] { http.server.Stop(); }).ok());
  EXPECT_THAT(client.ReadUntil("\n"), HasSubstr("the peer has ended TLS"));
  EXPECT_THAT(web.ReadUntil("\n"), HasSubstr("the peer has ended TLS"));
}

SIM_TEST(TlsTest, AHandshakeLargerThanTheSocketBufferFinishes) {
  const Pki pki;
  pki.Issue("large", "localhost", "root", "nsComment=" + std::string(80'000, 'x'));
  pki.Serve(*this, "large", "root");
  SimHttp http(*this);
  const net::TlsContext tls = pki.Client("large");
  WireClient client(*this, settings.port, &tls);
  EXPECT_EQ(Ping(client), "+PONG");
  EXPECT_THAT(http.Connect(&tls).Get("/status"), StartsWith("200"));
}

SIM_TEST(TlsTest, AClientSendsTheServerNameUnlessItIsAnAddress) {
  const net::TlsContext tls = *net::TlsContext::ForClient({});
  const auto listener = *network.Listen({"sim", 7});
  for (const std::string host : {"db.example", "127.0.0.1"}) {
    const auto client = *tls.Connect(*network.Connect({host, 7}, 0), host);
    std::string hello(net::Stream::kReadMin, '\0');
    do {
      ASSERT_TRUE(client->Read(hello).ok());
    } while (client->handshake_wants_to_write());
    const auto accepted = *listener->Accept();
    for (std::size_t size = 0, got = 1; got > 0; size += got)
      got = *accepted->Read(std::span(hello).subspan(size));
    EXPECT_EQ(hello.find(host) != std::string::npos, host == "db.example");
  }
}

}  // namespace
}  // namespace beachdb::server_test::tls_test

// The tests below cover the limits and reloads that apply to TLS connections.
namespace beachdb::server_test::tls_test {
namespace {

SIM_TEST(TlsTest, AnUnfinishedHandshakeIsCountedAndFreesItsPlace) {
  const Pki pki;
  pki.Serve(*this, "server", "");
  const net::TlsContext tls = pki.Client("");
  settings.max_connections = 1;
  settings.stall_timeout = service::kSecond;
  for (const char* bytes : {"", "\x16\x03\x01"}) {
    RespClient stalled = Connect();
    stalled.SendBytes(bytes);
    Pass();
    EXPECT_EQ(Connect().Read(), "(closed)") << "a TLS port sends no plain text, even when full";
    EXPECT_EQ(stalled.Read(), "(closed)");
  }
  EXPECT_EQ(service().metrics.dropped_stalled, 2u);
  EXPECT_EQ(service().metrics.protocol_errors, 0u);
  WireClient(*this, settings.port).Send("SET plain 1\r\n").ReadUntil("+OK");
  EXPECT_EQ(service().metrics.protocol_errors, 1u);
  WireClient client(*this, settings.port, &tls);
  EXPECT_EQ(client.Send("EXISTS plain\r\n").ReadUntil("\r\n"), ":0");
  Pass(3000);
  EXPECT_EQ(Ping(client), "+PONG") << "the timeout ends with the handshake";
}

SIM_TEST(TlsTest, ARevocationReachesWaitingRequestsAndTheCppClient) {
  const Pki pki;
  pki.Serve(*this, "server", "root");
  SimHttp http(*this);
  const net::TlsFiles files = pki.Files("ops", "root");
  const auto& [certificate, key, ca, key_password] = files;
  const ClientOptions options{.retries = 0,
                              .tls = true,
                              .tls_ca = ca,
                              .tls_cert = certificate,
                              .tls_key = key,
                              .network = &network};
  Result<Client> client = Client::Connect("localhost", options);
  ASSERT_TRUE(client.ok() && client->Put("a", "1").ok());
  const net::TlsContext tls = pki.Client("ops");
  WireClient web = http.Connect(&tls);
  log.HoldBarriers();
  web.SendGet("/v1/keys/a");
  Pass();
  pki.Serve(*this, "server", "other");
  log.Release();
  EXPECT_THAT(web.ReadResponse(), StartsWith("403"));
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(client->Put("a", "2").ok());
  pki.Serve(*this, "server", "root");
  EXPECT_EQ(*client->Get("a"), "1");
}

}  // namespace
}  // namespace beachdb::server_test::tls_test
