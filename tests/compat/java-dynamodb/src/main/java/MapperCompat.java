import com.amazonaws.ClientConfiguration;
import com.amazonaws.auth.EnvironmentVariableCredentialsProvider;
import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBClientBuilder;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBHashKey;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBMapper;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBMapperConfig.TableNameOverride;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBQueryExpression;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBRangeKey;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBTable;
import com.amazonaws.services.dynamodbv2.datamodeling.DynamoDBVersionAttribute;
import com.amazonaws.services.dynamodbv2.model.AttributeValue;
import com.amazonaws.services.dynamodbv2.model.BillingMode;
import com.amazonaws.services.dynamodbv2.model.ConditionalCheckFailedException;
import java.util.List;
import java.util.Map;

/** The DynamoDBMapper of the SDK for Java 1. It sends a hash key as KeyConditions, also beside expressions. */
public final class MapperCompat {
  @DynamoDBTable(tableName = "overridden")
  public static final class Order {
    private String customer;
    private Integer placed;
    private String article;
    private Long version;

    @DynamoDBHashKey public String getCustomer() { return customer; }
    public void setCustomer(String value) { customer = value; }
    @DynamoDBRangeKey public Integer getPlaced() { return placed; }
    public void setPlaced(Integer value) { placed = value; }
    public String getArticle() { return article; }
    public void setArticle(String value) { article = value; }
    @DynamoDBVersionAttribute public Long getVersion() { return version; }
    public void setVersion(Long value) { version = value; }

    @Override public String toString() { return customer + " " + placed + " " + article; }
  }

  private static Order order(String customer, Integer placed, String article) {
    var order = new Order();
    order.setCustomer(customer);
    order.setPlaced(placed);
    order.setArticle(article);
    return order;
  }

  private static DynamoDBQueryExpression<Order> ofAnn() {
    return new DynamoDBQueryExpression<Order>().withHashKeyValues(order("ann", null, null));
  }

  private static DynamoDBQueryExpression<Order> teaOfAnn() {
    return ofAnn().withFilterExpression("article = :a").withExpressionAttributeValues(Map.of(":a", new AttributeValue("tea")));
  }

  private static void finds(DynamoDBMapper mapper, DynamoDBQueryExpression<Order> query, String... wanted) {
    TableCompat.equal(mapper.query(Order.class, query).stream().map(Order::toString).toList(), List.of(wanted));
  }

  static void run(String endpoint, String table) {
    var client = AmazonDynamoDBClientBuilder.standard()
        .withEndpointConfiguration(new EndpointConfiguration(endpoint, "us-east-1"))
        .withCredentials(new EnvironmentVariableCredentialsProvider())
        .withClientConfiguration(new ClientConfiguration().withMaxErrorRetry(0)).build();
    var mapper = new DynamoDBMapper(client, new TableNameOverride(table).config());
    TableCompat.run("table", () -> client.createTable(
        mapper.generateCreateTableRequest(Order.class).withBillingMode(BillingMode.PAY_PER_REQUEST)));
    TableCompat.run("item", () -> {
      List.of(order("ann", 1, "milk"), order("ann", 2, "tea"), order("bob", 1, "tea")).forEach(mapper::save);
      TableCompat.equal(mapper.load(Order.class, "ann", 1).toString(), "ann 1 milk");
    });
    TableCompat.run("condition", () -> TableCompat.fails(ConditionalCheckFailedException.class,
        () -> mapper.save(order("ann", 1, "without a version"))));
    TableCompat.run("query", () -> {
      finds(mapper, ofAnn(), "ann 1 milk", "ann 2 tea");
      finds(mapper, teaOfAnn(), "ann 2 tea");
      finds(mapper, ofAnn().withProjectionExpression("article"), "null null milk", "null null tea");
      finds(mapper, teaOfAnn().withProjectionExpression("placed").withLimit(1), "null 2 null");
    });
    client.shutdown();
  }
}
