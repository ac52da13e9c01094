// Names, amounts and tables as text for people.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/types.h"
#include "common/base/bytes_text.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {

// Writes a backslash as \\, and control characters and bytes that are not UTF-8 as \n, \r, \t or \xHH, which
// `printf %b` reverses. Control characters include C1 and those that change the direction of the text.
std::string LineText(std::string_view name);
// TYPE/BUCKET/KEY of a stored name, as people give it.
std::string LineText(const ObjectName& name);
// As LineText, for an error or a warning with texts of users or servers. Backslashes stay, so nothing is escaped twice.
// A line break stays only before two spaces, so no text can pose as a message of its own.
std::string MessageText(std::string_view message);
// Prints that text on a line, after the program's name.
void PrintMessage(std::ostream& err, std::string_view message);

// "59s", "2m10s", "3h05m".
std::string SecondsText(int64_t seconds);
// ", 1.0 GiB of about 4.0 GiB copied at 30.0 MiB/s, about 1m42s left". Unknown parts are
// omitted; empty if nothing is known.
std::string CopyText(const admin::Operation& operation);

using Row = std::vector<std::string>;

// Prints left-aligned columns, two spaces apart, below their headings.
void PrintTable(std::ostream& out, const Row& heads, const std::vector<Row>& rows);

}  // namespace dynamo::ctl
