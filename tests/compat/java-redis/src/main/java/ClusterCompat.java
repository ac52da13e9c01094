// The cluster client of Lettuce: ClusterCompat HOST PORT PREFIX. It runs the steps of tests/compat/redis_cluster.py.
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisAdvancedClusterCommands;
import java.time.Duration;
import java.util.Scanner;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

public class ClusterCompat {
  static final String SCRIPT = "return redis.call('GET', KEYS[1])";

  static void equal(Object found, Object wanted) {
    if (!wanted.equals(found)) throw new AssertionError(found + " instead of " + wanted);
  }

  static void write(RedisAdvancedClusterCommands<String, String> commands, String[] keys, String value) {
    for (String key : keys) {
      commands.set(key, value);
      equal(commands.eval(SCRIPT, ScriptOutputType.VALUE, key), value);
    }
    commands.mget(keys).forEach(found -> equal(found.getValueOrElse(null), value));
  }

  static void everywhere(RedisAdvancedClusterCommands<String, String> commands, String[] keys, String pattern) {
    var found = ScanIterator.scan(commands, ScanArgs.Builder.matches(pattern));
    equal(found.stream().collect(Collectors.toSet()), Set.of(keys));
    equal(commands.scriptLoad(SCRIPT), commands.digest(SCRIPT));
  }

  public static void main(String[] arguments) {
    String prefix = arguments[2];
    String[] keys = IntStream.range(0, 50).mapToObj(number -> prefix + "-" + number).toArray(String[]::new);
    var client = RedisClusterClient.create(RedisURI.create(arguments[0], Integer.parseInt(arguments[1])));
    var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(2)).build();
    client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh).build());
    var commands = client.connect().sync();
    for (Scanner words = new Scanner(System.in); words.hasNext(); ) {
      String step = words.next(), argument = words.next();
      try {
        switch (step) {
          case "write" -> write(commands, keys, argument);
          case "everywhere" -> everywhere(commands, keys, prefix + "-*");
          case "refresh" -> client.refreshPartitions();
          default -> throw new IllegalArgumentException(step);
        }
        System.out.println("ok");
      } catch (AssertionError error) {
        System.out.println("WRONG " + error.getMessage());
      } catch (RedisException error) {
        System.out.println("FAIL " + error.toString().replace('\n', ' '));
      }
    }
    client.shutdown();
  }
}
