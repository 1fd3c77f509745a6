// Calls the inspector's routes in a simulated server, and finds fields in their replies.
#pragma once

#include <string>
#include <string_view>

#include "base/base64.h"
#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test {

// Returns the text of the first field `name` in `json`, without its quotes. The field must be a
// number, null, or a string without a comma.
inline std::string JsonField(const std::string& json, const std::string& name) {
  const std::size_t found = json.find('"' + name + "\":");
  if (found == std::string::npos) return "no field " + name + " in " + json;
  const std::size_t begin = found + name.size() + 3;
  std::string text = json.substr(begin, json.find_first_of(",}", begin) - begin);
  std::erase(text, '"');
  return text;
}

inline int Occurrences(const std::string& text, std::string_view part) {
  int count = 0;
  for (std::size_t at = 0; (at = text.find(part, at)) != std::string::npos; ++at) ++count;
  return count;
}

struct InspectorClient {
  explicit InspectorClient(SimServer& sim) : http(sim) {}

  // Returns "STATUS BODY". `login` is empty or "USER:PASSWORD".
  std::string operator()(const std::string& route, const std::string& login = "") {
    return http.Get("/inspector/api/" + route,
                    login.empty() ? "" : "Authorization: Basic " + Base64Encode(login) + "\r\n");
  }
  // Returns the replies of all pages of a route that already has a parameter.
  std::string AllPages(const std::string& route, const std::string& login = "") {
    std::string all, cursor;
    for (int pages = 0; cursor != "null" && pages < 100; ++pages) {
      const std::string page = (*this)(route + "&cursor=" + cursor, login);
      EXPECT_THAT(page, StartsWith("200 "));
      all += page;
      cursor = page.starts_with("200 ") ? JsonField(page, "next") : "null";
    }
    return all;
  }

  SimHttp http;
};

}  // namespace beachdb::server_test
