// Checks the condition of a put against the object that a read returned.
#pragma once

#include <string_view>

#include "node/core/version/context.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// kConflict: the detail is a FailedCondition. kBadContext: the context of kUnmodified is invalid.
Status CheckPutCondition(const PutCondition& condition, const Object& found, const ContextSigner& signer,
                         std::string_view storage_key);

}  // namespace dynamo
