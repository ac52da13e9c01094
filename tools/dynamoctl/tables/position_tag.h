// Keeps the position of a table's imports in a tag of that table, so that it ends with the table.
#pragma once

#include <iosfwd>
#include <variant>

#include "tools/dynamoctl/tables/export_chain.h"

namespace dynamo::ctl {

// A user may lack dynamodb.manage, and a table may have no room for a tag. That is one warning and no error.
class PositionTag {
 public:
  // `description`: the table's, from DescribeTable. `notes` outlives it.
  PositionTag(TableClient client, const boost::json::value& description, std::ostream* notes);

  // What the tag says in place of a position.
  enum class NoPosition : uint8_t {
    kUnknown,  // Also without the tag, which a tool may have removed.
    kBegun,    // The first import has begun, and is not complete.
  };
  using Note = std::variant<NoPosition, ImportPosition>;

  Result<Note> Read();
  Status Write(const Note& note);
  bool is_refused() const { return is_refused_; }

 private:
  Result<boost::json::value> Call(std::string_view operation, boost::json::object request);

  TableClient client_;
  std::string arn_;
  std::ostream* notes_;
  bool is_refused_ = false;
};

}  // namespace dynamo::ctl
