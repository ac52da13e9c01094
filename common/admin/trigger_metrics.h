// The gauges of dynamoctl trigger that the operator copies into the status of a DynamoTrigger.
#pragma once

namespace dynamo::admin {

inline constexpr char kTriggerAgeMetric[] = "dynamo_trigger_iterator_age_seconds";
inline constexpr char kTriggerFailedMetric[] = "dynamo_trigger_failed_records";
inline constexpr char kTriggerGapMetric[] = "dynamo_trigger_last_gap_timestamp_seconds";

}  // namespace dynamo::admin
