import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;

/** The Jedis client of cluster_clients_test.sh: Failover.java sentinel|cluster ADDRESSES. */
public class Failover {
  static UnifiedJedis connect(String mode, String addresses) {
    Set<HostAndPort> nodes = new LinkedHashSet<>();
    for (String address : addresses.split(",")) nodes.add(HostAndPort.from(address));
    return mode.equals("sentinel")
        ? RedisSentinelClient.builder().masterName("mymaster").sentinels(nodes).build()
        : RedisClusterClient.create(nodes);
  }

  public static void main(String[] arguments) throws InterruptedException {
    try (UnifiedJedis client = connect(arguments[0], arguments[1])) {
      List<String> keys = new ArrayList<>();
      int errors = 0;
      long longestGap = 0;
      long last = System.nanoTime();
      for (int afterKill = 0; afterKill < 200; Thread.sleep(10)) {
        boolean killed = Files.exists(Path.of("killed"));
        String key = "jedis:" + (keys.size() + errors);
        try {
          client.set(key, key);
        } catch (JedisException error) {
          errors++;
          afterKill = 0;
          System.out.println(error);
          continue;
        }
        keys.add(key);
        if (killed) afterKill++;
        longestGap = Math.max(longestGap, System.nanoTime() - last);
        last = System.nanoTime();
        if (keys.size() == 20) System.out.println("writing");
      }
      for (String key : keys) {
        if (!key.equals(client.get(key))) throw new AssertionError("the acknowledged key " + key + " is lost");
      }
      System.out.printf("verified %d keys; %d errors; longest gap %d ms%n", keys.size(), errors, longestGap / 1_000_000);
    }
  }
}
