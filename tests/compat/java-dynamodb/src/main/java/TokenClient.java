import java.util.Map;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;

/** Writes and reads an item until it fails, with nothing but the environment for a configuration. */
public class TokenClient {
  public static void main(String[] arguments) throws InterruptedException {
    var id = AttributeValue.fromS("java");
    try (var client = DynamoDbClient.create()) {
      for (int number = 0; ; number++) {
        var item = Map.of("id", id, "number", AttributeValue.fromN(Integer.toString(number)));
        client.putItem(put -> put.tableName("orders").item(item));
        var read = client.getItem(get -> get.tableName("orders").key(Map.of("id", id)).consistentRead(true));
        if (!read.item().equals(item)) throw new AssertionError(read);
        System.out.println("ok");
        Thread.sleep(50);
      }
    }
  }
}
