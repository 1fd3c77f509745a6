// Finds the certificate authorities (CAs) that the operating system trusts.
//
// A distribution's OpenSSL and libcurl know where these are. The copies in the release's tarball do
// not, because they run on every distribution.
#pragma once

#include <unistd.h>

#include <string>

namespace beachdb {

// Returns the path of the PEM file with the CAs of the system in the folder `root`, or an empty
// string if no such file is readable.
inline std::string FindSystemAuthorities(const std::string& root = "") {
  for (const char* file : {
           "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu and Arch
           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL, Fedora and Amazon Linux
           "/etc/pki/tls/certs/ca-bundle.crt",                   // the older name on those systems
           "/etc/ssl/ca-bundle.pem",                             // SUSE
           "/etc/ssl/cert.pem",
       }) {
    std::string path = root + file;
    if (::access(path.c_str(), R_OK) == 0) return path;
  }
  return "";
}

}  // namespace beachdb
