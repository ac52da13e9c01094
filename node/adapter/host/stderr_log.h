// The log of the process: one line of key=value pairs per event, on standard error.
#pragma once

#include <string>
#include <string_view>

#include "common/base/log.h"

namespace dynamo {

// Example: time=2026-01-31T12:00:00.000Z level=info event=member_up id=... Thread-safe.
Logger MakeStderrLog(LogLevel least);

// Writes whole lines as they are, and no line of that log between them. False: some bytes are lost. Thread-safe.
bool WriteToStderr(std::string_view lines);

// Replaces control characters with \xNN, so that untrusted text cannot fake a log line.
std::string OneLine(std::string_view text);

}  // namespace dynamo
