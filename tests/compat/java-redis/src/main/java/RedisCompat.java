import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;
import redis.clients.jedis.RedisClient;

/**
 * Clients and frameworks of Redis: RedisCompat jedis|spring-cache|spring-session HOST PORT PREFIX. Spring uses lettuce.
 * Prints `step ok` or `step FAIL why`.
 */
public final class RedisCompat {
  private RedisCompat() {}

  private static Void equal(Object found, Object wanted) {
    if (!Objects.equals(found, wanted)) {
      throw new AssertionError(found + " instead of " + wanted);
    }
    return null;
  }

  private static Map<String, Callable<Void>> jedis(String host, int port, String prefix) {
    RedisClient client = RedisClient.create(host, port);
    Map<String, Callable<Void>> steps = new LinkedHashMap<>();
    steps.put(
        "value",
        () -> {
          client.set(prefix + "-a", "hello");
          return equal(client.mget(prefix + "-a", prefix + "-b"), java.util.Arrays.asList("hello", null));
        });
    steps.put(
        "count",
        () -> {
          try (var pipeline = client.pipelined()) {
            var one = pipeline.incr(prefix + "-n");
            var two = pipeline.incr(prefix + "-n");
            pipeline.sync();
            return equal(List.of(one.get(), two.get()), List.of(1L, 2L));
          }
        });
    steps.put(
        "multi",
        () -> {
          try (var transaction = client.multi()) {
            transaction.incr(prefix + "-m");
            transaction.expire(prefix + "-m", 60);
            return equal(transaction.exec(), List.of(1L, 1L));
          }
        });
    steps.put(
        "hash",
        () -> {
          client.hset(prefix + "-h", Map.of("name", "ann"));
          client.sadd(prefix + "-s", "x", "y");
          equal(client.smembers(prefix + "-s"), Set.of("x", "y"));
          return equal(client.hgetAll(prefix + "-h"), Map.of("name", "ann"));
        });
    return steps;
  }

  private static LettuceConnectionFactory spring(String host, int port) {
    LettuceConnectionFactory factory = new LettuceConnectionFactory(host, port);
    factory.afterPropertiesSet();
    factory.start();
    return factory;
  }

  private static Map<String, Callable<Void>> cache(String host, int port, String prefix) {
    // By default, put and evict return before the reply, so a get can overtake them.
    var writer = RedisCacheWriter.create(spring(host, port), options -> options.immediateWrites());
    RedisCacheManager manager =
        RedisCacheManager.builder(writer)
            .cacheDefaults(RedisCacheConfiguration.defaultCacheConfig().entryTtl(Duration.ofSeconds(5)))
            .build();
    manager.afterPropertiesSet();
    var cache = Objects.requireNonNull(manager.getCache(prefix));
    Map<String, Callable<Void>> steps = new LinkedHashMap<>();
    steps.put(
        "value",
        () -> {
          cache.put("k", "v");
          equal(cache.get("k", String.class), "v");
          equal(cache.get("made", () -> "new"), "new");
          cache.putIfAbsent("k", "w");
          equal(cache.get("k", String.class), "v");
          cache.evict("k");
          return equal(cache.get("k"), null);
        });
    return steps;
  }

  private static <S extends Session> Void useSession(SessionRepository<S> sessions) {
    S session = sessions.createSession();
    session.setAttribute("user", "ann");
    sessions.save(session);
    S found = sessions.findById(session.getId());
    equal(found.getAttribute("user"), "ann");
    found.changeSessionId();
    sessions.save(found);
    equal(sessions.findById(session.getId()) == null, true);
    equal(sessions.findById(found.getId()).getAttribute("user"), "ann");
    sessions.deleteById(found.getId());
    return equal(sessions.findById(found.getId()) == null, true);
  }

  private static Map<String, Callable<Void>> sessions(String host, int port) {
    RedisTemplate<String, Object> template = new RedisTemplate<>();
    template.setConnectionFactory(spring(host, port));
    template.setKeySerializer(RedisSerializer.string());
    template.setHashKeySerializer(RedisSerializer.string());
    template.afterPropertiesSet();
    Map<String, Callable<Void>> steps = new LinkedHashMap<>();
    steps.put("hash", () -> useSession(new RedisSessionRepository(template)));
    return steps;
  }

  public static void main(String[] arguments) {
    String host = arguments[1];
    int port = Integer.parseInt(arguments[2]);
    Map<String, Callable<Void>> steps =
        switch (arguments[0]) {
          case "jedis" -> jedis(host, port, arguments[3]);
          case "spring-cache" -> cache(host, port, arguments[3]);
          default -> sessions(host, port);
        };
    for (var step : steps.entrySet()) {
      try {
        step.getValue().call();
      } catch (Throwable failure) {
        System.out.println(step.getKey() + " FAIL " + failure.toString().replace('\n', ' '));
        System.exit(1);
      }
      System.out.println(step.getKey() + " ok");
    }
    System.exit(0);
  }
}
