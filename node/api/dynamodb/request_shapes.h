// The shapes of the requests, by AWS's API reference. tests/compat/dynamodb_model.py compares them with botocore's
// model.
#pragma once

#include <algorithm>
#include <array>

#include "node/api/dynamodb/shape.h"

namespace dynamo::dynamodb::shapes {

using enum Shape::Kind;
using enum Shape::Wording;
inline constexpr bool kRequired = true;

constexpr Shape Choice(std::string_view choices, std::string_view if_invalid = {}) {
  return {.choices = choices, .if_invalid = if_invalid};
}
constexpr Shape ListOf(const Shape& element, int64_t min = 0, int64_t max = INT64_MAX) {
  return {kList, min, max, {}, &element};
}
constexpr Shape MapOf(const Shape& element, int64_t min = 0) { return {kMap, min, INT64_MAX, {}, &element}; }
constexpr Shape Structure(std::string_view name, std::span<const ShapeMember> members) {
  return {.kind = kStructure, .name = name, .members = members};
}
constexpr Shape OnlyPath(Shape shape) {
  shape.wording = kOnlyPath;
  return shape;
}

inline constexpr Shape kText{}, kFlag{kBoolean}, kNumber{kLong}, kRefused{kNotOffered};
inline constexpr Shape kIndexName{kName, 3, 255}, kTableName{kTable, 3, 255};

// ---- Items

inline constexpr Shape kAttributeValue{.kind = kValue, .name = "AttributeValue"};
inline constexpr Shape kAttributes = MapOf(kAttributeValue), kValueList = ListOf(kAttributeValue),
                       kNames = MapOf(kText);
inline constexpr Shape kAttributesToGet = ListOf(kText, 1);
inline constexpr Shape kCapacity = Choice("INDEXES, TOTAL, NONE"), kMetrics = Choice("SIZE, NONE"),
                       kOnFailure = Choice("ALL_OLD, NONE");
inline constexpr Shape kSelect = Choice("SPECIFIC_ATTRIBUTES, COUNT, ALL_ATTRIBUTES, ALL_PROJECTED_ATTRIBUTES");
inline constexpr Shape kReturnValues =
    Choice("ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATED_NEW, NONE",
           "1 validation error detected: Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, "
           "UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]");
inline constexpr Shape kJoin = Choice("AND, OR"), kAction = Choice("ADD, DELETE, PUT");
inline constexpr Shape kLimit = OnlyPath({kInteger, 1}), kSegment = OnlyPath({kInteger, 0, 999'999}),
                       kSegments = OnlyPath({kInteger, 1, 1'000'000});

inline constexpr ShapeMember kOfExpected[] = {{"Value", &kAttributeValue},
                                              {"Exists", &kFlag},
                                              {"ComparisonOperator", &kText},
                                              {"AttributeValueList", &kValueList}};
inline constexpr ShapeMember kOfCondition[] = {{"AttributeValueList", &kValueList},
                                               {"ComparisonOperator", &kText, kRequired}};
inline constexpr ShapeMember kOfUpdate[] = {{"Value", &kAttributeValue}, {"Action", &kAction}};
inline constexpr Shape kExpectation = Structure("ExpectedAttributeValue", kOfExpected), kExpected = MapOf(kExpectation);
inline constexpr Shape kCondition = Structure("Condition", kOfCondition), kConditions = MapOf(kCondition);
inline constexpr Shape kUpdate = Structure("AttributeValueUpdate", kOfUpdate), kUpdates = MapOf(kUpdate);

template <size_t kFirst, size_t kSecond>
constexpr auto Joined(const ShapeMember (&first)[kFirst], const ShapeMember (&second)[kSecond]) {
  std::array<ShapeMember, kFirst + kSecond> all{};
  std::ranges::copy(second, std::ranges::copy(first, all.begin()).out);
  return all;
}

inline constexpr ShapeMember kOfWrites[] = {{"TableName", &kTableName, kRequired},
                                            {"Expected", &kExpected},
                                            {"ConditionalOperator", &kJoin},
                                            {"ReturnValues", &kReturnValues},
                                            {"ReturnConsumedCapacity", &kCapacity},
                                            {"ReturnItemCollectionMetrics", &kMetrics},
                                            {"ConditionExpression", &kText},
                                            {"ExpressionAttributeNames", &kNames},
                                            {"ExpressionAttributeValues", &kAttributes},
                                            {"ReturnValuesOnConditionCheckFailure", &kOnFailure}};
inline constexpr ShapeMember kOfPut[] = {{"Item", &kAttributes, kRequired}},
                             kOfDelete[] = {{"Key", &kAttributes, kRequired}};
inline constexpr auto kPutItem = Joined(kOfWrites, kOfPut), kDeleteItem = Joined(kOfWrites, kOfDelete);
inline constexpr auto kUpdateItem =
    Joined(kOfWrites, {kOfDelete[0], {"AttributeUpdates", &kUpdates}, {"UpdateExpression", &kText}});

inline constexpr ShapeMember kOfReads[] = {{"AttributesToGet", &kAttributesToGet},
                                           {"ConsistentRead", &kFlag},
                                           {"ProjectionExpression", &kText},
                                           {"ExpressionAttributeNames", &kNames}};
inline constexpr auto kGetItem =
    Joined({{"TableName", &kTableName, kRequired}, kOfDelete[0], {"ReturnConsumedCapacity", &kCapacity}}, kOfReads);

inline constexpr ShapeMember kOfPages[] = {{"TableName", &kTableName, kRequired},
                                           {"IndexName", &kText},
                                           {"Select", &kSelect},
                                           {"Limit", &kLimit},
                                           {"ConditionalOperator", &kJoin},
                                           {"ExclusiveStartKey", &kAttributes},
                                           {"ReturnConsumedCapacity", &kCapacity},
                                           {"FilterExpression", &kText},
                                           {"ExpressionAttributeValues", &kAttributes},
                                           kOfReads[0],
                                           kOfReads[1],
                                           kOfReads[2],
                                           kOfReads[3]};
inline constexpr auto kQuery = Joined(kOfPages, {{"KeyConditions", &kConditions},
                                                 {"QueryFilter", &kConditions},
                                                 {"ScanIndexForward", &kFlag},
                                                 {"KeyConditionExpression", &kText}});
inline constexpr auto kScan =
    Joined(kOfPages, {{"ScanFilter", &kConditions}, {"TotalSegments", &kSegments}, {"Segment", &kSegment}});

inline constexpr Shape kKeys = OnlyPath(ListOf(kAttributes, 1, 100));
inline constexpr auto kOfTableReads = Joined({{"Keys", &kKeys, kRequired}}, kOfReads);
inline constexpr Shape kTableReads = Structure("KeysAndAttributes", kOfTableReads),
                       kBatchReads = OnlyPath(MapOf(kTableReads, 1));
inline constexpr ShapeMember kBatchGetItem[] = {{"RequestItems", &kBatchReads, kRequired},
                                                {"ReturnConsumedCapacity", &kCapacity}};

inline constexpr Shape kPutRequest = Structure("PutRequest", kOfPut),
                       kDeleteRequest = Structure("DeleteRequest", kOfDelete);
inline constexpr ShapeMember kOfWriteRequest[] = {{"PutRequest", &kPutRequest}, {"DeleteRequest", &kDeleteRequest}};
inline constexpr Shape kWriteRequest = Structure("WriteRequest", kOfWriteRequest),
                       kTableWrites = OnlyPath(ListOf(kWriteRequest, 1, 25));
inline constexpr Shape kBatchWrites{.kind = kMap,
                                    .min = 1,
                                    .element = &kTableWrites,
                                    .if_invalid = "The requestItems parameter is required for BatchWriteItem"};
inline constexpr ShapeMember kBatchWriteItem[] = {{"RequestItems", &kBatchWrites, kRequired},
                                                  {"ReturnConsumedCapacity", &kCapacity},
                                                  {"ReturnItemCollectionMetrics", &kMetrics}};

// ---- Transactions

inline constexpr ShapeMember kOfActions[] = {{"TableName", &kTableName, kRequired},
                                             {"ExpressionAttributeNames", &kNames},
                                             {"ExpressionAttributeValues", &kAttributes},
                                             {"ReturnValuesOnConditionCheckFailure", &kOnFailure}};
inline constexpr ShapeMember kActionCondition{"ConditionExpression", &kText};
inline constexpr auto kOfCheckAction = Joined({kOfDelete[0], {"ConditionExpression", &kText, kRequired}}, kOfActions);
inline constexpr auto kOfPutAction = Joined({kOfPut[0], kActionCondition}, kOfActions);
inline constexpr auto kOfDeleteAction = Joined({kOfDelete[0], kActionCondition}, kOfActions);
inline constexpr auto kOfUpdateAction =
    Joined({kOfDelete[0], {"UpdateExpression", &kText, kRequired}, kActionCondition}, kOfActions);
inline constexpr Shape kCheckAction = Structure("ConditionCheck", kOfCheckAction),
                       kPutAction = Structure("Put", kOfPutAction),
                       kDeleteAction = Structure("Delete", kOfDeleteAction),
                       kUpdateAction = Structure("Update", kOfUpdateAction);
inline constexpr ShapeMember kOfTransactWrite[] = {
    {"ConditionCheck", &kCheckAction}, {"Put", &kPutAction}, {"Delete", &kDeleteAction}, {"Update", &kUpdateAction}};
inline constexpr Shape kTransactWrite = Structure("TransactWriteItem", kOfTransactWrite),
                       kTransactWrites = ListOf(kTransactWrite, 1, 100), kRequestToken{kString, 1, 36};
inline constexpr ShapeMember kTransactWriteItems[] = {{"TransactItems", &kTransactWrites, kRequired},
                                                      {"ReturnConsumedCapacity", &kCapacity},
                                                      {"ReturnItemCollectionMetrics", &kMetrics},
                                                      {"ClientRequestToken", &kRequestToken}};

inline constexpr ShapeMember kOfGet[] = {kOfDelete[0],
                                         {"TableName", &kTableName, kRequired},
                                         {"ProjectionExpression", &kText},
                                         {"ExpressionAttributeNames", &kNames}};
inline constexpr Shape kGet = Structure("Get", kOfGet);
inline constexpr ShapeMember kOfTransactGet[] = {{"Get", &kGet, kRequired}};
inline constexpr Shape kTransactGet = Structure("TransactGetItem", kOfTransactGet),
                       kTransactGets = ListOf(kTransactGet, 1, 100);
inline constexpr ShapeMember kTransactGetItems[] = {{"TransactItems", &kTransactGets, kRequired},
                                                    {"ReturnConsumedCapacity", &kCapacity}};

// ---- PartiQL

inline constexpr Shape kStatementText{kString, 1, 8192}, kParameters = ListOf(kAttributeValue, 1),
                                                         kNextToken{kString, 1, 32'768}, kPositive{kInteger, 1};
inline constexpr ShapeMember kOfStatement[] = {{"Statement", &kStatementText, kRequired},
                                               {"Parameters", &kParameters},
                                               {"ReturnValuesOnConditionCheckFailure", &kOnFailure}};
inline constexpr auto kExecuteStatement = Joined(kOfStatement, {{"ConsistentRead", &kFlag},
                                                                {"NextToken", &kNextToken},
                                                                {"ReturnConsumedCapacity", &kCapacity},
                                                                {"Limit", &kPositive}});
inline constexpr auto kOfBatchStatement = Joined(kOfStatement, {{"ConsistentRead", &kFlag}});
inline constexpr Shape kBatchStatement = Structure("BatchStatementRequest", kOfBatchStatement),
                       kBatchStatements = ListOf(kBatchStatement, 1, 25);
inline constexpr ShapeMember kBatchExecuteStatement[] = {{"Statements", &kBatchStatements, kRequired},
                                                         {"ReturnConsumedCapacity", &kCapacity}};
inline constexpr Shape kStatement = Structure("ParameterizedStatement", kOfStatement),
                       kStatements = ListOf(kStatement, 1, 100);
inline constexpr ShapeMember kExecuteTransaction[] = {{"TransactStatements", &kStatements, kRequired},
                                                      {"ClientRequestToken", &kRequestToken},
                                                      {"ReturnConsumedCapacity", &kCapacity}};

// ---- Streams

inline constexpr Shape kStreamArn{kString, 37, 1024}, kShardId{kString, 28, 65}, kSequenceNumber{kString, 21, 40},
    kIterator{kString, 1, 2048}, kRecordsLimit{kInteger, 1, 1000};
inline constexpr Shape kIteratorType =
                           Choice("AFTER_SEQUENCE_NUMBER, LATEST, AT_SEQUENCE_NUMBER, TRIM_HORIZON, AT_TIMESTAMP"),
                       kFilterType = Choice("CHILD_SHARDS"),
                       kViewType = Choice("OLD_IMAGE, KEYS_ONLY, NEW_AND_OLD_IMAGES, NEW_IMAGE");
inline constexpr ShapeMember kOfShardFilter[] = {{"Type", &kFilterType, kRequired}, {"ShardId", &kShardId, kRequired}};
inline constexpr Shape kShardFilter = Structure("ShardFilter", kOfShardFilter);
inline constexpr ShapeMember kListStreams[] = {
    {"TableName", &kTableName}, {"Limit", &kPositive}, {"ExclusiveStartStreamArn", &kStreamArn}};
inline constexpr ShapeMember kDescribeStream[] = {{"StreamArn", &kStreamArn, kRequired},
                                                  {"Limit", &kPositive},
                                                  {"ExclusiveStartShardId", &kShardId},
                                                  {"ShardFilter", &kShardFilter}};
inline constexpr ShapeMember kGetShardIterator[] = {{"StreamArn", &kStreamArn, kRequired},
                                                    {"ShardId", &kShardId, kRequired},
                                                    {"ShardIteratorType", &kIteratorType, kRequired},
                                                    {"SequenceNumber", &kSequenceNumber},
                                                    {"Timestamp", &kNumber}};
inline constexpr ShapeMember kGetRecords[] = {{"ShardIterator", &kIterator, kRequired}, {"Limit", &kRecordsLimit}};

// ---- Tables

inline constexpr Shape kNewTable{
    .kind = kTable,
    .min = 3,
    .max = 255,
    .if_absent = "The parameter 'TableName' is required but was not present in the request"};
inline constexpr Shape kManagedTable{
    .kind = kTable,
    .min = 3,
    .max = 255,
    .if_absent = kNewTable.if_absent,
    .if_invalid = "TableName must be at least 3 characters long and at most 255 characters long"};
inline constexpr Shape kAttributeName{kString, 1, 255}, kUnits{kLong, 1}, kIncluded = ListOf(kAttributeName, 1, 20);
inline constexpr Shape kScalarType = Choice("B, N, S"), kKeyType = Choice("HASH, RANGE"),
                       kProjectionType = Choice("ALL, INCLUDE, KEYS_ONLY");
inline constexpr Shape kBillingMode = Choice("PROVISIONED, PAY_PER_REQUEST"),
                       kTableClass = Choice("STANDARD, STANDARD_INFREQUENT_ACCESS");
inline constexpr Shape kTagKey{
    .min = 1,
    .max = 128,
    .if_invalid = "One or more parameter values were invalid: Tag key must be between 1 and 128 characters"};
inline constexpr Shape kTagValue{kString, 0, 256}, kResource{.if_absent = "Invalid TableArn"};

inline constexpr ShapeMember kOfDefinition[] = {{"AttributeName", &kAttributeName, kRequired},
                                                {"AttributeType", &kScalarType, kRequired}};
inline constexpr ShapeMember kOfKeyElement[] = {{"AttributeName", &kAttributeName, kRequired},
                                                {"KeyType", &kKeyType, kRequired}};
inline constexpr ShapeMember kOfProjection[] = {{"ProjectionType", &kProjectionType}, {"NonKeyAttributes", &kIncluded}};
inline constexpr ShapeMember kOfProvisioned[] = {{"WriteCapacityUnits", &kUnits, kRequired},
                                                 {"ReadCapacityUnits", &kUnits, kRequired}};
inline constexpr ShapeMember kOfOnDemand[] = {{"MaxReadRequestUnits", &kNumber}, {"MaxWriteRequestUnits", &kNumber}};
inline constexpr ShapeMember kOfWarm[] = {{"ReadUnitsPerSecond", &kNumber}, {"WriteUnitsPerSecond", &kNumber}};
inline constexpr ShapeMember kOfStream[] = {{"StreamEnabled", &kFlag, kRequired}, {"StreamViewType", &kViewType}};
inline constexpr ShapeMember kOfEncryption[] = {{"Enabled", &kFlag}, {"SSEType", &kText}, {"KMSMasterKeyId", &kText}};
inline constexpr ShapeMember kOfTag[] = {{"Key", &kTagKey, kRequired}, {"Value", &kTagValue, kRequired}};
inline constexpr Shape kDefinition = Structure("AttributeDefinition", kOfDefinition),
                       kDefinitions = ListOf(kDefinition);
inline constexpr Shape kKeyElement = Structure("KeySchemaElement", kOfKeyElement), kKey = ListOf(kKeyElement, 1, 2),
                       kGlobalKey = ListOf(kKeyElement, 1, 8);
inline constexpr Shape kProjection = Structure("Projection", kOfProjection),
                       kProvisioned = Structure("ProvisionedThroughput", kOfProvisioned);
inline constexpr Shape kOnDemand = Structure("OnDemandThroughput", kOfOnDemand),
                       kWarm = Structure("WarmThroughput", kOfWarm);
inline constexpr Shape kStream = Structure("StreamSpecification", kOfStream),
                       kEncryption = Structure("SSESpecification", kOfEncryption);
inline constexpr Shape kTag = Structure("Tag", kOfTag), kTags = ListOf(kTag), kTagKeys = ListOf(kText);

inline constexpr ShapeMember kThroughputs[] = {
    {"ProvisionedThroughput", &kProvisioned}, {"OnDemandThroughput", &kOnDemand}, {"WarmThroughput", &kWarm}};
inline constexpr ShapeMember kOfIndexDeletion[] = {{"IndexName", &kIndexName, kRequired}};
inline constexpr auto kOfLocalIndex =
    Joined(kOfIndexDeletion, {{"KeySchema", &kKey, kRequired}, {"Projection", &kProjection, kRequired}});
inline constexpr auto kOfGlobalIndex =
    Joined({{"KeySchema", &kGlobalKey, kRequired}, {"Projection", &kProjection, kRequired}, kOfIndexDeletion[0]},
           kThroughputs);
inline constexpr auto kOfIndexUpdate = Joined(kOfIndexDeletion, kThroughputs);
inline constexpr Shape kLocalIndex = Structure("LocalSecondaryIndex", kOfLocalIndex),
                       kLocalIndexes = ListOf(kLocalIndex);
inline constexpr Shape kGlobalIndex = Structure("GlobalSecondaryIndex", kOfGlobalIndex),
                       kGlobalIndexes = ListOf(kGlobalIndex);
inline constexpr Shape kIndexCreation = Structure("CreateGlobalSecondaryIndexAction", kOfGlobalIndex);
inline constexpr Shape kIndexUpdate = Structure("UpdateGlobalSecondaryIndexAction", kOfIndexUpdate);
inline constexpr Shape kIndexDeletion = Structure("DeleteGlobalSecondaryIndexAction", kOfIndexDeletion);
inline constexpr ShapeMember kOfIndexChange[] = {
    {"Update", &kIndexUpdate}, {"Create", &kIndexCreation}, {"Delete", &kIndexDeletion}};
inline constexpr Shape kIndexChange = Structure("GlobalSecondaryIndexUpdate", kOfIndexChange),
                       kIndexChanges = ListOf(kIndexChange);

inline constexpr Shape kRegionName{kString, 1, 255};
inline constexpr ShapeMember kOfReplicaDeletion[] = {{"RegionName", &kRegionName, kRequired}};
inline constexpr auto kOfReplica = Joined(kOfReplicaDeletion, {{"KMSMasterKeyId", &kRefused},
                                                               {"ProvisionedThroughputOverride", &kRefused},
                                                               {"OnDemandThroughputOverride", &kRefused},
                                                               {"GlobalSecondaryIndexes", &kRefused},
                                                               {"TableClassOverride", &kRefused}});
inline constexpr Shape kReplicaCreation = Structure("CreateReplicationGroupMemberAction", kOfReplica),
                       kReplicaDeletion = Structure("DeleteReplicationGroupMemberAction", kOfReplicaDeletion);
inline constexpr ShapeMember kOfReplicaChange[] = {
    {"Create", &kReplicaCreation}, {"Update", &kRefused}, {"Delete", &kReplicaDeletion}};
inline constexpr Shape kReplicaChange = Structure("ReplicationGroupUpdate", kOfReplicaChange),
                       kReplicaChanges = ListOf(kReplicaChange, 1), kConsistency = Choice("EVENTUAL, STRONG");

inline constexpr ShapeMember kOfSettings[] = {{"BillingMode", &kBillingMode},
                                              kThroughputs[0],
                                              kThroughputs[1],
                                              kThroughputs[2],
                                              {"StreamSpecification", &kStream},
                                              {"SSESpecification", &kEncryption},
                                              {"TableClass", &kTableClass},
                                              {"DeletionProtectionEnabled", &kFlag},
                                              {"GlobalTableSettingsReplicationMode", &kRefused}};
inline constexpr auto kCreateTable = Joined({{"TableName", &kNewTable, kRequired},
                                             {"AttributeDefinitions", &kDefinitions, kRequired},
                                             {"KeySchema", &kKey, kRequired},
                                             {"LocalSecondaryIndexes", &kLocalIndexes},
                                             {"GlobalSecondaryIndexes", &kGlobalIndexes},
                                             {"Tags", &kTags},
                                             {"ResourcePolicy", &kRefused},
                                             {"GlobalTableSourceArn", &kRefused},
                                             {"VectorIndexes", &kRefused}},
                                            kOfSettings);
inline constexpr auto kUpdateTable = Joined({{"TableName", &kManagedTable, kRequired},
                                             {"AttributeDefinitions", &kDefinitions},
                                             {"GlobalSecondaryIndexUpdates", &kIndexChanges},
                                             {"ReplicaUpdates", &kReplicaChanges},
                                             {"MultiRegionConsistency", &kConsistency},
                                             {"GlobalTableWitnessUpdates", &kRefused},
                                             {"DisassociationProtectionEnabled", &kRefused},
                                             {"VectorIndexUpdates", &kRefused}},
                                            kOfSettings);
inline constexpr ShapeMember kOnlyTable[] = {{"TableName", &kManagedTable, kRequired}};

inline constexpr Shape kListedTables{kInteger, 1, 100};
inline constexpr ShapeMember kListTables[] = {{"ExclusiveStartTableName", &kIndexName}, {"Limit", &kListedTables}};
inline constexpr ShapeMember kOfTtl[] = {{"Enabled", &kFlag, kRequired}, {"AttributeName", &kAttributeName, kRequired}};
inline constexpr Shape kTtl = Structure("TimeToLiveSpecification", kOfTtl);
inline constexpr ShapeMember kUpdateTimeToLive[] = {{"TableName", &kNewTable, kRequired},
                                                    {"TimeToLiveSpecification", &kTtl, kRequired}};
inline constexpr ShapeMember kTagResource[] = {{"ResourceArn", &kResource, kRequired}, {"Tags", &kTags}};
inline constexpr ShapeMember kUntagResource[] = {{"ResourceArn", &kResource, kRequired}, {"TagKeys", &kTagKeys}};
inline constexpr ShapeMember kListTagsOfResource[] = {{"ResourceArn", &kResource, kRequired}, {"NextToken", &kText}};

// ---- Backups and point-in-time recovery

inline constexpr Shape kRecoveryDays{kInteger, 1, 35}, kDate{kTime}, kPlainName{kName, 3, 255},
    kBackupArn{kString, 37, 1024}, kListedBackups{kInteger, 1, 100};
inline constexpr Shape kBackupType = Choice("USER, SYSTEM, AWS_BACKUP, ALL");
inline constexpr ShapeMember kOfRecovery[] = {{"PointInTimeRecoveryEnabled", &kFlag, kRequired},
                                              {"RecoveryPeriodInDays", &kRecoveryDays}};
inline constexpr Shape kRecovery = Structure("PointInTimeRecoverySpecification", kOfRecovery);
inline constexpr ShapeMember kUpdateContinuousBackups[] = {kOnlyTable[0],
                                                           {"PointInTimeRecoverySpecification", &kRecovery, kRequired}};
inline constexpr ShapeMember kCreateBackup[] = {kOnlyTable[0], {"BackupName", &kPlainName, kRequired}};
inline constexpr ShapeMember kOnlyBackup[] = {{"BackupArn", &kBackupArn, kRequired}};
inline constexpr ShapeMember kListBackups[] = {{"TableName", &kTableName},
                                               {"Limit", &kListedBackups},
                                               {"TimeRangeLowerBound", &kDate},
                                               {"TimeRangeUpperBound", &kDate},
                                               {"ExclusiveStartBackupArn", &kBackupArn},
                                               {"BackupType", &kBackupType}};
inline constexpr ShapeMember kOfRestores[] = {
    {"TargetTableName", &kPlainName, kRequired},       {"BillingModeOverride", &kBillingMode},
    {"GlobalSecondaryIndexOverride", &kGlobalIndexes}, {"LocalSecondaryIndexOverride", &kLocalIndexes},
    {"ProvisionedThroughputOverride", &kProvisioned},  {"OnDemandThroughputOverride", &kOnDemand},
    {"SSESpecificationOverride", &kEncryption},        {"VectorIndexOverride", &kRefused}};
inline constexpr auto kRestoreTableFromBackup = Joined(kOnlyBackup, kOfRestores);
inline constexpr auto kRestoreTableToPointInTime = Joined({{"SourceTableArn", &kTableName},
                                                           {"SourceTableName", &kPlainName},
                                                           {"UseLatestRestorableTime", &kFlag},
                                                           {"RestoreDateTime", &kDate}},
                                                          kOfRestores);

// ---- Exports

inline constexpr Shape kExportArn{kString, 37, 1024}, kBucketName{kString, 0, 255}, kBucketPrefix{kString, 0, 1024},
    kKmsKey{kString, 1, 2048}, kExportToken{kString, 1, 1024}, kListedExports{kInteger, 1, 25};
inline constexpr Shape kSseAlgorithm = Choice("AES256, KMS"), kExportFormat = Choice("DYNAMODB_JSON, ION"),
                       kExportType = Choice("FULL_EXPORT, INCREMENTAL_EXPORT"),
                       kExportView = Choice("NEW_IMAGE, NEW_AND_OLD_IMAGES");
inline constexpr ShapeMember kOfIncrement[] = {
    {"ExportFromTime", &kDate}, {"ExportToTime", &kDate}, {"ExportViewType", &kExportView}};
inline constexpr Shape kIncrement = Structure("IncrementalExportSpecification", kOfIncrement);
inline constexpr ShapeMember kExportTable[] = {{"TableArn", &kTableName, kRequired},
                                               {"ExportTime", &kDate},
                                               {"ClientToken", &kExportToken},
                                               {"S3Bucket", &kBucketName, kRequired},
                                               {"S3BucketOwner", &kText},
                                               {"S3Prefix", &kBucketPrefix},
                                               {"S3SseAlgorithm", &kSseAlgorithm},
                                               {"S3SseKmsKeyId", &kKmsKey},
                                               {"ExportFormat", &kExportFormat},
                                               {"ExportType", &kExportType},
                                               {"IncrementalExportSpecification", &kIncrement},
                                               {"FilterSpecification", &kRefused}};
inline constexpr ShapeMember kOnlyExport[] = {{"ExportArn", &kExportArn, kRequired}};
inline constexpr ShapeMember kListExports[] = {
    {"TableArn", &kTableName}, {"MaxResults", &kListedExports}, {"NextToken", &kText}};

// ---- Features that are off

inline constexpr Shape kInsightsAction = Choice("ENABLE, DISABLE");
inline constexpr ShapeMember kDescribeContributorInsights[] = {kOnlyTable[0], {"IndexName", &kIndexName}};
inline constexpr auto kUpdateContributorInsights =
    Joined(kDescribeContributorInsights,
           {{"ContributorInsightsAction", &kInsightsAction, kRequired}, {"ContributorInsightsMode", &kText}});
inline constexpr ShapeMember kGetResourcePolicy[] = {{"ResourceArn", &kResource, kRequired}};
inline constexpr ShapeMember kDeleteResourcePolicy[] = {kGetResourcePolicy[0], {"ExpectedRevisionId", &kText}};
inline constexpr ShapeMember kOnlyImport[] = {{"ImportArn", &kText, kRequired}},
                             kOnlyGlobalTable[] = {{"GlobalTableName", &kIndexName, kRequired}};

}  // namespace dynamo::dynamodb::shapes
