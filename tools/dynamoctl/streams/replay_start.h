// Finds the positions from which the replay of a stream makes a copy of its table current. Records have whole items, so
// a position may be too early, but never too late. Each position names a sequence number, and so a reader notices if
// records after it expire.
#pragma once

#include "tools/dynamoctl/streams/stream_client.h"

namespace dynamo::ctl {

// Waits until the stream records all changes. kNotFound: the table has no stream; the message names the cure.
Result<StreamListing> ListEnabledStream(StreamClient* client, Retries* retries);

// For a copy that begins after this call. It compares no clocks.
Result<ShardPositions> PositionsBeforeNow(StreamClient* client, const StreamListing& stream, Retries* retries);

// For a copy of the table as it was at a time of the source's clock. kConflict: the stream may lack later changes.
Result<ShardPositions> PositionsBefore(WallMicros time_us, WallMicros table_created_us, StreamClient* client,
                                       const StreamListing& stream, Retries* retries);

}  // namespace dynamo::ctl
