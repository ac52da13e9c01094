// A part of GET /tables/NAME: what the table takes of the members' disks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dynamo::admin {

struct TableDisk {
  struct Part {
    std::string part;  // "items", "index", "stream" or "replica".
    std::string index;
    uint64_t bytes = 0;      // On all members together.
    uint64_t bytes_max = 0;  // On the member that has most.

    void Visit(auto& v) { v("part", part), v("index", index), v("bytes", bytes), v("bytesMax", bytes_max); }
  };
  std::vector<Part> parts;
  std::vector<std::string> unanswered = {};  // The names of members.

  void Visit(auto& v) { v("parts", parts), v("unanswered", unanswered); }
};

}  // namespace dynamo::admin
