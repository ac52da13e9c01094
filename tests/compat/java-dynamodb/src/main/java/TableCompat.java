import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromN;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromS;

import com.amazonaws.services.dynamodbv2.AcquireLockOptions;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBLockClient;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBLockClientOptions;
import com.amazonaws.services.dynamodbv2.CreateDynamoDBTableOptions;
import com.amazonaws.services.dynamodbv2.model.LockCurrentlyUnavailableException;
import java.net.URI;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.ConditionalCheckFailedException;
import software.amazon.awssdk.services.dynamodb.model.ProvisionedThroughput;

/**
 * The SDKs for Java, and Amazon's lock client:
 * TableCompat awssdk|aws-java-sdk-dynamodb|dynamodb-lock-client ENDPOINT TABLE.
 */
public final class TableCompat {
  interface Step {
    void run() throws Exception;
  }

  static void run(String name, Step step) {
    try {
      step.run();
    } catch (Exception | AssertionError error) {
      System.out.println(name + " FAIL " + error.toString().replace('\n', ' '));
      System.exit(1);
    }
    System.out.println(name + " ok");
  }

  static void equal(Object found, Object wanted) {
    if (!wanted.equals(found)) throw new AssertionError(found + " instead of " + wanted);
  }

  static void fails(Class<?> wanted, Step step) throws Exception {
    try {
      step.run();
    } catch (RuntimeException error) {
      if (wanted.isInstance(error)) return;
      throw error;
    }
    throw new AssertionError("no " + wanted);
  }

  private static void sdk(DynamoDbClient client, String table) {
    var key = Map.of("id", fromS("é"));
    var item = Map.of("id", fromS("é"), "n", fromN("2.5"));
    run("table", () -> {
      client.createTable(r -> r.tableName(table).billingMode("PAY_PER_REQUEST")
          .keySchema(k -> k.attributeName("id").keyType("HASH"))
          .attributeDefinitions(a -> a.attributeName("id").attributeType("S")));
      client.waiter().waitUntilTableExists(r -> r.tableName(table));
    });
    run("item", () -> {
      client.putItem(r -> r.tableName(table).item(item));
      equal(client.getItem(r -> r.tableName(table).key(key)).item(), item);
    });
    run("condition", () -> fails(ConditionalCheckFailedException.class,
        () -> client.putItem(r -> r.tableName(table).item(key).conditionExpression("attribute_not_exists(id)"))));
    run("query", () -> equal(client.queryPaginator(r -> r.tableName(table).limit(1).keyConditionExpression("id = :i")
        .expressionAttributeValues(Map.of(":i", fromS("é")))).items().stream().toList(), List.of(item)));
  }

  private static AmazonDynamoDBLockClient owner(DynamoDbClient client, String table, String name) {
    return new AmazonDynamoDBLockClient(AmazonDynamoDBLockClientOptions.builder(client, table).withOwnerName(name)
        .withCreateHeartbeatBackgroundThread(false).build());
  }

  private static void locks(DynamoDbClient client, String table) {
    var throughput = ProvisionedThroughput.builder().readCapacityUnits(5L).writeCapacityUnits(5L).build();
    run("table", () -> AmazonDynamoDBLockClient.createLockTableInDynamoDB(
        CreateDynamoDBTableOptions.builder(client, throughput, table).build()));
    run("condition", () -> {
      var options = AcquireLockOptions.builder("job").withShouldSkipBlockingWait(true).build();
      try (var ann = owner(client, table, "ann"); var bob = owner(client, table, "bob")) {
        var lock = ann.acquireLock(options);
        ann.sendHeartbeat(lock);
        fails(LockCurrentlyUnavailableException.class, () -> bob.acquireLock(options));
        equal(ann.releaseLock(lock), true);
        equal(bob.acquireLock(options).getOwnerName(), "bob");
      }
    });
  }

  public static void main(String[] arguments) {
    if (arguments[0].equals("aws-java-sdk-dynamodb")) {
      MapperCompat.run(arguments[1], arguments[2]);
      return;
    }
    try (var client = DynamoDbClient.builder().endpointOverride(URI.create(arguments[1])).build()) {
      if (arguments[0].equals("awssdk")) sdk(client, arguments[2]);
      else locks(client, arguments[2]);
    }
  }
}
