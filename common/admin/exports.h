// PUT /exports and GET /exports/ID: the exports that the cluster makes from the log of tables.
#pragma once

#include <cstdint>
#include <string>

namespace dynamo::admin {

struct ExportOrder {
  std::string table;
  std::string url;       // s3://BUCKET/PREFIX or file:///FOLDER.
  uint64_t at_ms = 0;    // 0: now.
  uint64_t from_ms = 0;  // Not 0: only the changes since then.
  std::string token;     // Not empty: a repetition within eight hours starts no further export.

  void Visit(auto& v) { v("table", table), v("url", url), v("atMs", at_ms), v("fromMs", from_ms), v("token", token); }
};

struct Export {
  std::string id;
  std::string state;   // "running", "done" or "failed".
  std::string folder;  // The URL of the folder with its manifests.
  uint64_t at_ms = 0;
  uint64_t items = 0;  // Once it is done.
  std::string error;

  void Visit(auto& v) {
    v("id", id), v("state", state), v("folder", folder), v("atMs", at_ms), v("items", items), v("error", error);
  }
};

}  // namespace dynamo::admin
