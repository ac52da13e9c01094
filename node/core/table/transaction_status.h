// The status of a transaction: the one record that says whether it has committed, and that answers for the client's
// token. These procedures begin, decide and forget it. docs/dev/tables.md has the rules.
//
// kCorrupt: a stored status is malformed.
#pragma once

#include "node/core/consistent/view.h"
#include "node/core/table/calls.h"

namespace dynamo::table {

// For so long, a committed transaction answers for its token.
inline constexpr WallMicros kTokenMicros = 600'000'000;

// Rules 18 and 23. Whether `there`, which the call's key `key` holds, stays in place of `next`. Replacing a pending
// status cancels its transaction.
bool Outlasts(const TransactionStatus& there, const TransactionStatus& next, const consistent::View& view, size_t key);

// The status is the first key of these two calls.
Result<TransactionStatus> BeginStatus(Begin begin, consistent::View* view);
Result<Decided> DecideStatus(const Decide& decide, consistent::View* view);

// Deletes the statuses in the view's page that no lock and no token needs any more.
Status ForgetStatuses(const Forget& forget, const Layout& layout, consistent::View* view);

}  // namespace dynamo::table
