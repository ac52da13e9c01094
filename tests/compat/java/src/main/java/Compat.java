import com.basho.riak.client.api.RiakClient;
import com.basho.riak.client.api.cap.VClock;
import com.basho.riak.client.api.commands.buckets.ListBuckets;
import com.basho.riak.client.api.commands.datatypes.Context;
import com.basho.riak.client.api.commands.datatypes.CounterUpdate;
import com.basho.riak.client.api.commands.datatypes.FetchCounter;
import com.basho.riak.client.api.commands.datatypes.FetchSet;
import com.basho.riak.client.api.commands.datatypes.SetUpdate;
import com.basho.riak.client.api.commands.datatypes.UpdateCounter;
import com.basho.riak.client.api.commands.datatypes.UpdateSet;
import com.basho.riak.client.api.commands.kv.DeleteValue;
import com.basho.riak.client.api.commands.kv.FetchValue;
import com.basho.riak.client.api.commands.kv.ListKeys;
import com.basho.riak.client.api.commands.kv.StoreValue;
import com.basho.riak.client.core.query.Location;
import com.basho.riak.client.core.query.Namespace;
import com.basho.riak.client.core.query.RiakObject;
import com.basho.riak.client.core.util.BinaryValue;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;

/**
 * Maven com.basho.riak:riak-client, over Protocol Buffers: put, get, make siblings, resolve them,
 * delete, list keys and buckets, count, and change a set. Prints `step ok` or `step FAIL why`; later steps need the earlier.
 */
public final class Compat {
  private final RiakClient client;

  private Compat(RiakClient client) {
    this.client = client;
  }

  private static Location at(String key) {
    return new Location(new Namespace("siblings", "compat"), key);
  }

  private void store(String key, String value, VClock vclock) throws Exception {
    RiakObject object =
        new RiakObject().setContentType("text/plain").setValue(BinaryValue.create(value));
    StoreValue.Builder builder = new StoreValue.Builder(object).withLocation(at(key));
    if (vclock != null) {
      builder.withVectorClock(vclock);
    }
    client.execute(builder.build());
  }

  private FetchValue.Response fetch(String key) throws Exception {
    return client.execute(new FetchValue.Builder(at(key)).build());
  }

  private Void expectValues(String key, String... wanted) throws Exception {
    List<String> values =
        fetch(key).getValues(RiakObject.class).stream()
            .map(object -> object.getValue().toString())
            .sorted()
            .toList();
    if (!values.equals(List.of(wanted))) {
      throw new IllegalStateException(values.toString());
    }
    return null;
  }

  private static void expect(boolean condition, Object what) {
    if (!condition) {
      throw new IllegalStateException(String.valueOf(what));
    }
  }

  private Void count(String key) throws Exception {
    Namespace counters = new Namespace("counters", "compat");
    Location visits = new Location(counters, key);
    UpdateCounter.Response five =
        client.execute(
            new UpdateCounter.Builder(visits, new CounterUpdate(5)).withReturnDatatype(true).build());
    expect(five.getDatatype().view() == 5, five.getDatatype());
    client.execute(new UpdateCounter.Builder(visits, new CounterUpdate(-2)).build());
    long three = client.execute(new FetchCounter.Builder(visits).build()).getDatatype().view();
    expect(three == 3, three);
    UpdateCounter.Response unnamed =
        client.execute(new UpdateCounter.Builder(counters, new CounterUpdate(1)).build());
    expect(unnamed.hasGeneratedKey(), "no key");
    return null;
  }

  private void updateSet(Location location, SetUpdate update, Context context) throws Exception {
    UpdateSet.Builder builder = new UpdateSet.Builder(location, update);
    if (context != null) {
      builder.withContext(context);
    }
    client.execute(builder.build());
  }

  private Void collect(String key) throws Exception {
    Location cart = new Location(new Namespace("sets", "compat"), key);
    updateSet(cart, new SetUpdate().add("milk").add("eggs"), null);
    FetchSet.Response both = client.execute(new FetchSet.Builder(cart).build());
    expect(both.getDatatype().view().size() == 2, both.getDatatype().view());
    // Removes only the addition that it has seen.
    updateSet(cart, new SetUpdate().add("milk"), null);
    updateSet(cart, new SetUpdate().remove("milk"), both.getContext());
    FetchSet.Response still = client.execute(new FetchSet.Builder(cart).build());
    expect(still.getDatatype().view().size() == 2, still.getDatatype().view());
    updateSet(cart, new SetUpdate().remove("milk"), still.getContext());
    FetchSet.Response one = client.execute(new FetchSet.Builder(cart).build());
    expect(one.getDatatype().view().equals(Set.of(BinaryValue.create("eggs"))), one.getDatatype().view());
    return null;
  }

  private Void list() throws Exception {
    ListKeys ofKeys = new ListKeys.Builder(new Namespace("siblings", "compat")).build();
    ListBuckets ofBuckets = new ListBuckets.Builder("siblings").build();
    for (boolean stream : new boolean[] {false, true}) {
      Set<String> keys = new HashSet<>();
      for (Location key : stream ? client.executeAsyncStreaming(ofKeys, 100).get() : client.execute(ofKeys)) {
        keys.add(key.getKeyAsString());
      }
      expect(keys.contains("ready {é}"), keys);
      Set<String> buckets = new HashSet<>();
      for (Namespace bucket :
          stream ? client.executeAsyncStreaming(ofBuckets, 100).get() : client.execute(ofBuckets)) {
        buckets.add(bucket.getBucketNameAsString());
      }
      expect(buckets.contains("compat"), buckets);
    }
    return null;
  }

  private Map<String, Callable<Void>> steps(String prefix) {
    String plain = prefix + "-plain";
    String conflict = prefix + "-conflict";
    Map<String, Callable<Void>> steps = new LinkedHashMap<>();
    steps.put("put", () -> {
      store(plain, "hello", null);
      return null;
    });
    steps.put("get", () -> expectValues(plain, "hello"));
    steps.put("siblings", () -> {
      store(conflict, "one", null);
      store(conflict, "two", null);
      return expectValues(conflict, "one", "two");
    });
    steps.put("resolve", () -> {
      store(conflict, "one and two", fetch(conflict).getVectorClock());
      return expectValues(conflict, "one and two");
    });
    steps.put("delete", () -> {
      client.execute(new DeleteValue.Builder(at(plain)).build());
      if (!fetch(plain).isNotFound()) {
        throw new IllegalStateException("still there");
      }
      return null;
    });
    steps.put("list", this::list);
    steps.put("counter", () -> count(prefix + "-counter"));
    steps.put("set", () -> collect(prefix + "-set"));
    return steps;
  }

  public static void main(String[] arguments) throws Exception {
    RiakClient client = RiakClient.newClient(Integer.parseInt(arguments[1]), arguments[0]);
    for (Map.Entry<String, Callable<Void>> step : new Compat(client).steps(arguments[2]).entrySet()) {
      try {
        step.getValue().call();
        System.out.println(step.getKey() + " ok");
      } catch (Exception error) {
        System.out.println(step.getKey() + " FAIL " + error.toString().replace('\n', ' '));
        System.exit(1);
      }
    }
    System.exit(0);
  }
}
