import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Usage: OldClients TOPIC KEY=VALUE...
 * For each codec, writes ten records and reads them with a new member of one group.
 */
public class OldClients {
    public static void main(String[] args) throws Exception {
        String topic = args[0];
        Properties settings = new Properties();
        settings.put("group.id", topic);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        settings.put("fetch.max.wait.ms", "50");
        settings.put("linger.ms", "50");
        for (int i = 1; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            settings.put(pair[0], pair[1]);
        }
        List<String> codecs = List.of("none", "gzip", "snappy", "lz4");
        for (int codec = 0; codec < codecs.size(); codec++) {
            settings.put("compression.type", codecs.get(codec));
            List<String> written = write(settings, topic, codec);
            List<String> read = read(settings, topic, written.size());
            if (!read.equals(written)) {
                throw new AssertionError("read " + read + " instead of " + written);
            }
        }
    }

    static List<String> write(Properties settings, String topic, int codec) throws Exception {
        List<String> values = new ArrayList<>();
        List<Future<?>> results = new ArrayList<>();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < 10; i++) {
                values.add(codec + "-" + i);
                results.add(producer.send(new ProducerRecord<>(topic, values.get(i))));
            }
            for (Future<?> result : results) {
                result.get();
            }
        }
        return values;
    }

    static List<String> read(Properties settings, String topic, int count) {
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (values.size() < count) {
                consumer.poll(100).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
        return values;
    }
}
