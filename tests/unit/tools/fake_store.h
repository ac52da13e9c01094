// A node with a store in memory, and the part of Riak's HTTP API that export and import need.
#pragma once

#include <httplib.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tests/unit/tools/scripted_node.h"

namespace dynamo::ctl {

// Its bucket types: default, siblings, counters, sets, and maps without any. Contexts cover all values.
class FakeStore {
 public:
  using Key = std::tuple<std::string, std::string, std::string>;  // Type, bucket, key.
  struct Sibling {
    std::string content_type, data;
    std::map<std::string, std::string> metadata;

    friend auto operator<=>(const Sibling&, const Sibling&) = default;
  };

  FakeStore() {
    const auto handle = [this](const httplib::Request& request, httplib::Response& response) {
      const std::lock_guard lock(mutex_);
      Answer(request, response);
    };
    node_.server.set_keep_alive_max_count(1000);
    const std::string any = "[\\s\\S]*";  // A dot does not match line ends, which a key may have.
    node_.server.Get(any, handle).Put(any, handle).Post(any, handle).Delete(any, handle);
  }

  std::string endpoint() const { return node_.endpoint(); }

  std::map<Key, std::multiset<Sibling>> objects;  // Without siblings: listed, but gone.
  std::map<Key, boost::json::value> data;         // Counters and sets.
  std::map<std::string, bool> allow_mult;         // By TYPE/BUCKET; others as their type.
  std::map<std::string, int> status;              // Of requests with this path.
  int unavailable = 0;                            // How many requests get the next status.
  int unavailable_status = 503;
  int writes = 0;
  int n_val = 3;
  std::set<std::string> missing_types{"unknown"};
  std::set<std::string> listing_timeouts;  // Of the requests for lists.
  bool no_majority = false;                // Of listings.
  bool majority_has_tombstones = false;    // Only one owner has the objects.
  bool synced = false;                     // All types have the durability sync.
  bool is_riak = false;                    // Riak ignores percent_encoded_names=true.
  std::string node_id;                     // Of the only member; empty: not told.
  std::set<std::string> consistent_types{"seats", "redis-consistent"};
  bool contexts_are_outdated = false;  // As if a client wrote after each read.
  std::string failure_text = "out of order\n";

 private:
  static constexpr size_t kConnections = 140;

  void Answer(const httplib::Request& request, httplib::Response& response) {
    if (request.path == "/ping") return response.set_content("OK", "text/plain");
    if (!node_id.empty()) response.set_header("X-Dynamo-Coordinator", node_id);
    const auto failing = status.find(request.path);
    if (unavailable > 0 || failing != status.end()) {
      response.status = failing != status.end() ? failing->second : unavailable_status;
      unavailable = std::max(unavailable - 1, 0);
      return response.set_content(failure_text, "text/plain");
    }
    if (request.path.starts_with("/redis/")) return ChangeRedisKey(request, response);
    if (request.path == "/topology") {
      std::string topology = R"({"epoch":1,"types":[{"name":"counters"},{"name":"default"},{"name":"siblings"}],)";
      topology += R"("members":[{"id":")" + node_id + R"("}]})";
      return response.set_content(topology, "application/json");
    }
    const std::string encoded = request.target.substr(0, request.target.find('?'));
    std::string path = encoded.starts_with("/types/") ? encoded.substr(7) : "default" + encoded;
    std::vector<std::string> parts;  // Type, "buckets", bucket, "keys", key.
    while (parts.size() < 4 && path.find('/') != std::string::npos) {
      parts.push_back(path.substr(0, path.find('/')));
      path.erase(0, path.find('/') + 1);
    }
    parts.push_back(path);
    for (std::string& part : parts) part = PercentDecode(part, /*plus_is_space=*/false);
    if (missing_types.contains(parts[0])) {
      response.status = 404;
      return response.set_content("Unknown bucket type: " + parts[0] + "\n", "text/plain");
    }
    if (parts.back() == "props") return AnswerProperties(parts, request, response);
    if (parts.size() < 5) {
      listing_timeouts.insert(request.get_param_value("timeout"));
      return List(parts, request, response);
    }
    const Key key{parts[0], parts[2], parts[4]};
    if (request.method != "GET") ++writes;
    if (parts[3] == "datatypes") return AnswerData(key, request, response);
    if (request.method == "GET" && majority_has_tombstones && request.get_param_value("r") != "all") {
      response.status = 404;
      response.set_header("X-Riak-Vclock", "old");
      response.set_header("X-Riak-Deleted", "true");
      return response.set_content("not found\n", "text/plain");
    }
    if (request.method == "GET") return Get(key, response);
    if (request.method == "PUT") return Put(key, request, response);
    objects.erase(key);
    response.status = 204;
  }

  // Of /redis/DATABASE/keys?name=NAME, only DEL and SET.
  void ChangeRedisKey(const httplib::Request& request, httplib::Response& response) {
    if (request.method != "PUT" && request.method != "DELETE") {
      response.status = 405;
      return;
    }
    const int database = std::stoi(request.path.substr(std::string_view("/redis/").size()));
    const ObjectKey stored = redis::ObjectOf(database, request.get_param_value("name"));
    const Key key{stored.type, stored.bucket, stored.key};
    ++writes;
    if (!request.has_header("If-None-Match")) objects.erase(key);
    if (request.method == "PUT") return Put(key, request, response);
    response.status = 204;
  }

  bool KeepsSiblings(const std::string& type, const std::string& bucket) const {
    const auto own = allow_mult.find(type + "/" + bucket);
    return own != allow_mult.end() ? own->second : type != "default" && !consistent_types.contains(type);
  }

  void AnswerProperties(const std::vector<std::string>& parts, const httplib::Request& request,
                        httplib::Response& response) {
    const std::string bucket = parts.size() > 2 ? parts[2] : "";
    if (request.method == "PUT") {
      allow_mult[parts[0] + "/" + bucket] = boost::json::parse(request.body).at("props").at("allow_mult").as_bool();
      response.status = 204;
      return;
    }
    boost::json::object props{{"name", bucket}, {"allow_mult", KeepsSiblings(parts[0], bucket)}, {"n_val", n_val}};
    if (consistent_types.contains(parts[0])) props["consistent"] = true;
    if (synced) props["dw"] = "quorum";
    if (parts[0] == "counters" || parts[0] == "sets" || parts[0] == "maps") {
      props["datatype"] = parts[0].substr(0, parts[0].size() - 1);
    }
    response.set_content(boost::json::serialize(boost::json::object{{"props", props}}), "application/json");
  }

  void List(const std::vector<std::string>& parts, const httplib::Request& request, httplib::Response& response) const {
    const bool buckets = parts.size() == 2;
    std::set<std::string> names;
    const auto add = [&](const Key& key) {
      if (std::get<0>(key) != parts[0]) return;
      if (buckets) names.insert(std::get<1>(key));
      if (!buckets && std::get<1>(key) == parts[2]) names.insert(std::get<2>(key));
    };
    for (const auto& [key, siblings] : objects) add(key);
    for (const auto& [key, value] : data) add(key);
    std::string body;
    const char* field = buckets ? "buckets" : "keys";
    const bool encoded = !is_riak && request.has_param("percent_encoded_names");
    boost::json::object document;
    if (encoded) document["percent_encoded_names"] = true;
    for (const std::string& name : names) {
      document[field] = boost::json::array{boost::json::string(encoded ? PercentEncode(name) : name)};
      body += boost::json::serialize(document);
    }
    document[field] = boost::json::array();
    if (no_majority) document["no_majority"] = true;
    body += boost::json::serialize(document);
    response.set_content(body, "application/json");
  }

  void Get(const Key& key, httplib::Response& response) const {
    const auto found = objects.find(key);
    if (found == objects.end() || found->second.empty()) {
      response.status = 404;
      return response.set_content("not found\n", "text/plain");
    }
    response.set_header("X-Riak-Vclock", "all");
    const std::multiset<Sibling>& siblings = found->second;
    if (siblings.size() == 1) {
      // The server has decoded the values of the request's headers. A '*' in the name marks an encoded one.
      for (const auto& [name, value] : siblings.begin()->metadata)
        response.set_header(name, name.starts_with("X-Riak-Meta-*") ? PercentEncode(value) : value);
      return response.set_content(siblings.begin()->data, siblings.begin()->content_type);
    }
    std::string body;
    for (const Sibling& sibling : siblings) {
      body += "\r\n--B\r\nContent-Type: " + sibling.content_type + "\r\n";
      for (const auto& [name, value] : sibling.metadata) body += name + ": " + value + "\r\n";
      body += "\r\n" + sibling.data;
    }
    response.status = 300;
    response.set_content(body + "\r\n--B--\r\n", "multipart/mixed; boundary=B");
  }

  void Put(const Key& key, const httplib::Request& request, httplib::Response& response) {
    std::multiset<Sibling>& siblings = objects[key];
    const bool outdated =
        contexts_are_outdated && request.has_header("X-Riak-Vclock") && consistent_types.contains(std::get<0>(key));
    if (outdated || (request.has_header("If-None-Match") && !siblings.empty())) {
      response.status = 412;
      return;
    }
    if (request.has_header("X-Riak-Vclock") || !KeepsSiblings(std::get<0>(key), std::get<1>(key))) siblings.clear();
    Sibling sibling{request.get_header_value("Content-Type"), request.body, {}};
    for (const auto& [name, value] : request.headers) {
      if (name.starts_with("X-Riak-Meta-")) sibling.metadata.emplace(name, value);
    }
    siblings.insert(std::move(sibling));
    response.status = 204;
  }

  void AnswerData(const Key& key, const httplib::Request& request, httplib::Response& response) {
    if (request.method == "GET") {
      const auto found = data.find(key);
      if (found == data.end()) response.status = 404;
      boost::json::object body{{"type", "any"}, {"context", "all"}};
      if (found != data.end()) body["value"] = found->second;
      return response.set_content(boost::json::serialize(body), "application/json");
    }
    const boost::json::object change = boost::json::parse(request.body).as_object();
    response.status = 204;
    if (const boost::json::value* by = change.if_contains("increment")) {
      const int64_t now = data.contains(key) ? data[key].as_int64() : 0;
      data[key] = now + by->as_int64();
      return;
    }
    if (!data.contains(key)) data[key] = boost::json::array();
    boost::json::array& elements = data[key].as_array();
    if (const boost::json::value* add = change.if_contains("add_all")) {
      for (const boost::json::value& one : add->as_array()) elements.push_back(one);
    }
    if (const boost::json::value* remove = change.if_contains("remove_all")) {
      for (const boost::json::value& one : remove->as_array()) {
        elements.erase(std::remove(elements.begin(), elements.end(), one), elements.end());
      }
    }
  }

  std::mutex mutex_;
  ScriptedNode node_{kConnections};
};

}  // namespace dynamo::ctl
