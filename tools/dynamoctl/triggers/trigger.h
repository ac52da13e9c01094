// Runs a trigger: posts the changes of a table to a URL, and serves its metrics.
#pragma once

#include "tools/dynamoctl/streams/stream_reader.h"
#include "tools/dynamoctl/triggers/lanes.h"

namespace dynamo::ctl {

struct Trigger {
  std::string name;
  StreamReader::Options stream;
  TableAddress state_table;  // It exists.
  TriggerRules rules;
  std::string metrics_address;
  int metrics_port = 0;  // 0: none.
};

// Returns after SIGTERM or SIGINT, once the requests that are under way have their answers. Errors as
// StreamReader::Run.
Status RunTrigger(const Trigger& trigger, std::ostream* log);

}  // namespace dynamo::ctl
