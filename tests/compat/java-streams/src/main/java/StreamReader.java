import com.amazonaws.services.dynamodbv2.streamsadapter.AmazonDynamoDBStreamsAdapterClient;
import com.amazonaws.services.dynamodbv2.streamsadapter.StreamsSchedulerFactory;
import com.amazonaws.services.dynamodbv2.streamsadapter.model.DynamoDBStreamsProcessRecordsInput;
import com.amazonaws.services.dynamodbv2.streamsadapter.polling.DynamoDBStreamsPollingConfig;
import com.amazonaws.services.dynamodbv2.streamsadapter.processor.DynamoDBStreamsShardRecordProcessor;
import java.net.URI;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.cloudwatch.CloudWatchAsyncClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbAsyncClient;
import software.amazon.awssdk.services.dynamodb.streams.DynamoDbStreamsClient;
import software.amazon.kinesis.common.ConfigsBuilder;
import software.amazon.kinesis.common.InitialPositionInStream;
import software.amazon.kinesis.common.InitialPositionInStreamExtended;
import software.amazon.kinesis.exceptions.KinesisClientLibException;
import software.amazon.kinesis.lifecycle.events.InitializationInput;
import software.amazon.kinesis.lifecycle.events.LeaseLostInput;
import software.amazon.kinesis.lifecycle.events.ShardEndedInput;
import software.amazon.kinesis.lifecycle.events.ShutdownRequestedInput;
import software.amazon.kinesis.metrics.NullMetricsFactory;
import software.amazon.kinesis.processor.RecordProcessorCheckpointer;

/** Prints the id and the number of each record, and "end" for each shard that ends: StreamReader LIBRARY ENDPOINT STREAM. */
public final class StreamReader implements DynamoDBStreamsShardRecordProcessor {
  private static void checkpoint(RecordProcessorCheckpointer checkpointer) {
    try {
      checkpointer.checkpoint();
    } catch (KinesisClientLibException error) {
      System.out.println(error);
    }
  }

  @Override
  public void processRecords(DynamoDBStreamsProcessRecordsInput input) {
    for (var record : input.records()) {
      var item = record.getRecord().dynamodb().newImage();
      System.out.println(item.get("id").n() + " " + item.get("n").n());
    }
    checkpoint(input.checkpointer());
  }

  @Override
  public void shardEnded(ShardEndedInput input) {
    checkpoint(input.checkpointer());
    System.out.println("end");
  }

  @Override
  public void initialize(InitializationInput input) {}

  @Override
  public void leaseLost(LeaseLostInput input) {}

  @Override
  public void shutdownRequested(ShutdownRequestedInput input) {}

  public static void main(String[] arguments) {
    var endpoint = URI.create(arguments[1]);
    var adapter = new AmazonDynamoDBStreamsAdapterClient(DynamoDbStreamsClient.builder().endpointOverride(endpoint).build(), Region.US_EAST_1);
    var start = InitialPositionInStreamExtended.newInitialPosition(InitialPositionInStream.TRIM_HORIZON);
    var configs = new ConfigsBuilder(StreamsSchedulerFactory.createSingleStreamTracker(arguments[2], start), "reader", adapter,
        DynamoDbAsyncClient.builder().endpointOverride(endpoint).build(), CloudWatchAsyncClient.builder().endpointOverride(endpoint).build(),
        "worker", StreamReader::new);
    var leases = configs.leaseManagementConfig().failoverTimeMillis(5000);
    // Otherwise the library asks the metadata service of EC2, whatever the environment says.
    leases.workerUtilizationAwareAssignmentConfig().disableWorkerMetrics(true);
    StreamsSchedulerFactory.createScheduler(configs.checkpointConfig(), configs.coordinatorConfig(), leases, configs.lifecycleConfig(),
        configs.metricsConfig().metricsFactory(new NullMetricsFactory()), configs.processorConfig(),
        configs.retrievalConfig().retrievalSpecificConfig(new DynamoDBStreamsPollingConfig(adapter)), adapter).run();
  }
}
