import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Mirrored BROKERS TOPIC KIND... runs a consumer of each kind, writes each line of standard input to the topic, and ends with that input.
 *
 * The kinds "classic" and "consumer" are members of the group TOPIC-KIND with that protocol, and "assigned" has no group. They print
 * "KIND OFFSET=VALUE" for each record. The producer prints "result of LINE: " and the offset or the error.
 */
public final class Mirrored {
    public static void main(String[] args) throws Exception {
        // With the check, the client 4.4 throws IllegalStateException if two connections find another cluster in the same poll.
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "metadata.cluster.check.enable", false);
        for (String kind : List.of(args).subList(2, args.length)) {
            new Thread(() -> consume(new HashMap<>(settings), args[1], kind)).start();
        }
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        for (var in = new Scanner(System.in); in.hasNextLine(); ) {
            String line = in.nextLine();
            System.out.println("result of " + line + ": " + produce(producer, args[1], line));
        }
        System.exit(0);
    }

    static String produce(KafkaProducer<String, String> producer, String topic, String value) throws InterruptedException {
        try {
            return "offset " + producer.send(new ProducerRecord<>(topic, value)).get().offset();
        } catch (ExecutionException e) {
            return (e.getCause() instanceof RetriableException ? "retriable " : "final ") + e.getCause();
        }
    }

    static void consume(Map<String, Object> settings, String topic, String kind) {
        settings.put("auto.offset.reset", "earliest");
        settings.put("auto.commit.interval.ms", 100);
        if (!kind.equals("assigned")) {
            settings.put("group.id", topic + "-" + kind);
            settings.put("group.protocol", kind);
        }
        if (kind.equals("classic")) {
            settings.put("heartbeat.interval.ms", 200);
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (kind.equals("assigned")) {
                consumer.assign(List.of(new TopicPartition(topic, 0)));
            } else {
                consumer.subscribe(List.of(topic));
            }
            while (true) {
                consumer.poll(Duration.ofMillis(100)).forEach(r -> System.out.println(kind + " " + r.offset() + "=" + r.value()));
            }
        }
    }
}
