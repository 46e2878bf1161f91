package example;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes three orders to the topic "orders", and reads them in the group "billing". */
public class Orders {
    private static final List<ProducerRecord<String, String>> ORDERS = List.of(
        new ProducerRecord<>("orders", "ann", "2 coffees"),
        new ProducerRecord<>("orders", "bob", "1 tea"),
        new ProducerRecord<>("orders", "eve", "3 cakes"));

    private record Position(int partition, long offset) {}

    /** The optional argument is a properties file with the address and the login. */
    public static void main(String[] args) throws Exception {
        var connection = new Properties();
        connection.put("bootstrap.servers", "localhost:9092");
        if (args.length > 0) {
            try (var file = Files.newBufferedReader(Path.of(args[0]))) {
                connection.load(file);
            }
        }
        try {
            consume(connection, produce(connection));
        } catch (ExecutionException e) {
            System.err.println("cannot write: " + e.getCause());
            System.exit(1);
        }
    }

    /** Writes the orders, and returns the position of each. */
    private static Set<Position> produce(Properties connection) throws ExecutionException, InterruptedException {
        var written = new HashSet<Position>();
        try (var producer = new KafkaProducer<>(connection, new StringSerializer(), new StringSerializer())) {
            for (var order : ORDERS) {
                // get() waits for the broker's answer, and throws if the record cannot be delivered.
                var result = producer.send(order).get();
                System.out.printf("wrote %s to partition %d at offset %d%n", order.key(), result.partition(), result.offset());
                written.add(new Position(result.partition(), result.offset()));
            }
        }
        return written;
    }

    /** Prints orders until it has seen all unread ones. A service would loop until it is stopped. */
    private static void consume(Properties connection, Set<Position> unread) {
        var settings = new Properties();
        settings.putAll(connection);
        settings.put("group.id", "billing");
        settings.put("auto.offset.reset", "earliest"); // a new group begins with the oldest record
        settings.put("enable.auto.commit", "false");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (!unread.isEmpty()) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.printf("read %s: %s%n", record.key(), record.value());
                    unread.remove(new Position(record.partition(), record.offset()));
                }
                consumer.commitSync(); // only after the records were handled
            }
        }
    }
}
