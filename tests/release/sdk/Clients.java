// SPDX-License-Identifier: Apache-2.0
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ObjIntConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;
import software.amazon.awssdk.services.dynamodb.model.ConditionalCheckFailedException;

/** Uses a cluster through the AWS SDK for Java or Lettuce. sdk_test.sh describes the arguments. */
final class Clients {
    private static final String TABLE = "java-orders";
    private static final String RAISE = "if (redis.call('GET', KEYS[1]) or '0') == ARGV[1] then "
            + "redis.call('INCR', KEYS[1]) end return redis.call('GET', KEYS[1])";

    /** Repeats a step that is safe to repeat until it succeeds. */
    private static <T> T retry(Supplier<T> step) {
        long deadline = System.currentTimeMillis() + 60_000;
        while (true) {
            try {
                return step.get();
            } catch (SdkException | RedisException error) {
                if (System.currentTimeMillis() > deadline) {
                    throw error;
                }
                System.err.println("retried: " + error);
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    private static void expect(String what, Object got, Object want) {
        if (!String.valueOf(got).equals(String.valueOf(want))) {
            throw new AssertionError(what + ": " + got + " instead of " + want);
        }
    }

    /** Runs the workers until the stop file exists, and returns how many rounds each has made. */
    private static Map<String, Integer> rounds(Path stop, ObjIntConsumer<String> round)
            throws InterruptedException {
        Map<String, Integer> made = new ConcurrentHashMap<>();
        var threads = Stream.of("java0", "java1", "java2").map(worker -> new Thread(() -> {
            for (int n = 1; !Files.exists(stop); n++) {
                round.accept(worker, n);
                made.put(worker, n);
                System.out.println(worker + " " + n);
                LockSupport.parkNanos(20_000_000);
            }
        })).toList();
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }
        return made;
    }

    private static Map<String, AttributeValue> key(String worker, int n) {
        return Map.of("p", AttributeValue.fromS(worker), "n", AttributeValue.fromN("" + n));
    }

    @SuppressWarnings("unchecked") // the SDK takes arrays of generic builders
    private static void useDynamo(String endpoint, Path stop) throws InterruptedException {
        var db = DynamoDbClient.builder().region(Region.US_EAST_1)
                .endpointOverride(URI.create("http://" + endpoint))
                .credentialsProvider(() -> AwsBasicCredentials.create("any", "any")).build();
        db.createTable(table -> table.tableName(TABLE).billingMode("PAY_PER_REQUEST")
                .attributeDefinitions(p -> p.attributeName("p").attributeType("S"),
                        n -> n.attributeName("n").attributeType("N"))
                .keySchema(p -> p.attributeName("p").keyType("HASH"),
                        n -> n.attributeName("n").keyType("RANGE")));
        db.waiter().waitUntilTableExists(table -> table.tableName(TABLE));

        rounds(stop, (worker, n) -> {
            retry(() -> db.transactWriteItems(all -> all.clientRequestToken(worker + "-" + n)
                    .transactItems(one -> one.put(put -> put.tableName(TABLE).item(key(worker, n))),
                            one -> one.update(add -> add.tableName(TABLE).key(key(worker, 0))
                                    .updateExpression("ADD orders :one").expressionAttributeValues(
                                            Map.of(":one", AttributeValue.fromN("1")))))));
            var total = retry(() -> db.getItem(
                    get -> get.tableName(TABLE).key(key(worker, 0)).consistentRead(true)));
            expect("the total", total.item().get("orders").n(), n);
        }).forEach((worker, n) -> {
            var pages = db.queryPaginator(query -> query.tableName(TABLE).limit(7)
                    .keyConditionExpression("p = :p")
                    .expressionAttributeValues(Map.of(":p", AttributeValue.fromS(worker))));
            expect("items", pages.items().stream().count(), n + 1);
            try {
                db.putItem(put -> put.tableName(TABLE).item(key(worker, 0))
                        .conditionExpression("attribute_not_exists(p)"));
                throw new AssertionError("the condition did not fail");
            } catch (ConditionalCheckFailedException failed) {
                expect("the status", failed.statusCode(), 400);
            }
        });
    }

    private static void useRedis(String endpoint, Path stop) throws InterruptedException {
        var db = RedisClient.create("redis://" + endpoint).connect().sync();

        rounds(stop, (worker, n) -> {
            retry(() -> db.set(worker + ":order:" + n, "" + n, SetArgs.Builder.ex(3600)));
            retry(() -> db.sadd(worker + ":set", "" + n));
            String[] total = {worker + ":total"};
            expect("the total",
                    retry(() -> db.<String>eval(RAISE, ScriptOutputType.VALUE, total, "" + (n - 1))), n);
        }).forEach((worker, n) -> {
            var keys = ScanIterator.scan(db, ScanArgs.Builder.matches(worker + ":order:*").limit(100));
            expect("keys", keys.stream().distinct().count(), n);
            expect("members", db.smembers(worker + ":set").size(), n);
        });
    }

    public static void main(String[] args) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        if (args[0].equals("dynamo")) {
            useDynamo(args[1], Path.of(args[2]));
        } else {
            useRedis(args[1], Path.of(args[2]));
        }
        System.exit(0);
    }
}
