// Jobs in the forms that the queue libraries push, and the writes with which workers record them.
#pragma once

#include <string>
#include <vector>

namespace beachdb::job_samples {

using Words = std::vector<std::string>;

inline std::string CeleryTask(const std::string& tag, const std::string& body = "W10=") {
  return R"({"body": ")" + body +
         R"(", "headers": {"task": "shop.send"}, "properties": {"reply_to": "", )"
         R"("delivery_info": {"exchange": "", "routing_key": "mail"}, "delivery_tag": ")" +
         tag + R"("}})";
}
inline Words CeleryRecord(const std::string& tag, const std::string& key = "unacked") {
  return {"HSET", key, tag, "[" + CeleryTask(tag) + R"(, "", "mail"])"};
}

inline Words RqRecord(const std::string& id, const std::string& prefix = "") {
  return {"HSET", prefix + "rq:job:" + id, "started_at", "2027", "status", "started"};
}

inline std::string SidekiqJob(const std::string& args = "1") {
  return R"({"retry":true,"args":[)" + args + R"(],"class":"Send","jid":"5f1d"})";
}

inline std::string ResqueJob(const std::string& args = "1") {
  return R"({"class":"Send","args":[)" + args + "]}";
}
inline Words ResqueRecord(const std::string& job, const std::string& prefix = "resque:") {
  return {"SET", prefix + "worker:host:7:mail",
          R"({"queue":"mail","run_at":"2027-01-01T00:00:00Z","payload":)" + job + "}"};
}

inline std::string Message(const std::string& text = "a") { return R"({"text":")" + text + "\"}"; }

}  // namespace beachdb::job_samples
