// An error with its effect and detail as one text, such as "{w_val_unsatisfied,2,1} too few replicas answered; the
// write may still take effect". All releases send errors to each other in this format, and Redis clients get it, too.
#pragma once

#include <optional>
#include <string>

#include "node/core/replication/quorum.h"

namespace dynamo {

std::string FullText(const Error& error);
// The reverse, for the error of a peer.
Error ErrorOfText(Errc code, std::string_view text);

// The parts of the text before and after the message. The term is the error of Riak's Protocol Buffers API; nullopt:
// the error has no detail that has one.
std::optional<std::string> TermOf(const Error& error);
std::string_view TextOf(Effect effect);

}  // namespace dynamo
