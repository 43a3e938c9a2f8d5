// SPDX-License-Identifier: Apache-2.0

import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.function.Function;
import java.util.stream.Collectors;
import redis.clients.jedis.ClusterCommandObjects;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisProtocol;

/** The cluster clients of Jedis, Lettuce and Spring, for driver.py. */
public final class Client {
    private Client() {
    }

    private static Map<String, Function<String, Object>> jedis(List<String> nodes, boolean readsReplicas) {
        var builder = redis.clients.jedis.RedisClusterClient.builder()
            .nodes(nodes.stream().map(HostAndPort::from).collect(Collectors.toSet()));
        if (readsReplicas) {
            builder.clientConfig(
                DefaultJedisClientConfig.builder().readOnlyForRedisClusterReplicas().build());
        }
        var db = builder.build();
        var commands = new ClusterCommandObjects(RedisProtocol.RESP3);
        return Map.of("set", key -> db.set(key, "v"), "flush", key -> db.flushDB(),
            "get", key -> readsReplicas ? db.executeCommandToReplica(commands.get(key)) : db.get(key),
            "list", key -> db.scanIteration(100, key).collect(new ArrayList<>()).size());
    }

    private static Map<String, Function<String, Object>> lettuce(List<String> nodes, boolean readsReplicas) {
        var connection = RedisClusterClient.create(
            nodes.stream().map(node -> RedisURI.create("redis://" + node)).toList()).connect();
        if (readsReplicas) {
            connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
        }
        var db = connection.sync();
        return Map.of("set", key -> db.set(key, "v"), "get", db::get, "flush", key -> db.flushdb(),
            "list", key -> ScanIterator.scan(db, ScanArgs.Builder.matches(key).limit(100)).stream().count());
    }

    public static void main(String[] args) {
        var replies = System.out;
        System.setOut(System.err); // the libraries log there
        var nodes = List.of(args).subList(2, args.length);
        var readsReplicas = args[1].equals("replicas");
        var verbs = args[0].equals("jedis") ? jedis(nodes, readsReplicas)
            : args[0].equals("spring") ? Application.start(nodes)
            : lettuce(nodes, readsReplicas);
        var words = new Scanner(System.in);
        while (words.hasNext()) {
            try {
                replies.println(verbs.get(words.next()).apply(words.next()));
            } catch (RuntimeException error) {
                replies.println("error " + error.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
