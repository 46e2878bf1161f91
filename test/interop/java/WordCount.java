import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.Stores;

/**
 * Kafka Streams' word count with exactly_once_v2: WordCount BROKERS IN OUT STATE_DIR PROTOCOL. Every count of a word goes to OUT, since
 * nothing is cached. Prints "running" when it works, and ends with standard input. With an application id as a sixth argument, it keeps
 * the counts in RocksDB, so that the state directory outlasts the process. A seventh argument is a properties file with a login.
 */
public final class WordCount {
    public static void main(String[] args) throws Exception {
        boolean isPersistent = args.length > 5;
        Properties p = new Properties();
        if (args.length > 6) {
            p.load(new StringReader(Files.readString(Path.of(args[6]))));
        }
        p.put(StreamsConfig.APPLICATION_ID_CONFIG, isPersistent ? args[5] : "word-count");
        p.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        p.put(StreamsConfig.STATE_DIR_CONFIG, args[3]);
        p.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        p.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 100);
        p.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        p.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
        p.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, -1);
        p.put(StreamsConfig.GROUP_PROTOCOL_CONFIG, args[4]);
        if (args[4].equals("classic")) {
            p.put("consumer.session.timeout.ms", 6000);
            p.put("consumer.heartbeat.interval.ms", 1000);
        }
        p.put("consumer.auto.offset.reset", "earliest");
        p.put("producer.transaction.timeout.ms", 10000);
        p.put("topology.optimization", "all");
        var store = isPersistent ? Stores.persistentKeyValueStore("counts") : Stores.inMemoryKeyValueStore("counts");
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(args[1], Consumed.with(Serdes.String(), Serdes.String()))
            .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split("\\W+")))
            .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
            .count(Materialized.<String, Long>as(store).withKeySerde(Serdes.String()).withValueSerde(Serdes.Long()))
            .toStream()
            .mapValues(n -> Long.toString(n))
            .to(args[2], Produced.with(Serdes.String(), Serdes.String()));
        KafkaStreams streams = new KafkaStreams(builder.build(), p);
        streams.setUncaughtExceptionHandler(e -> {
            System.out.println("exception " + e);
            return org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.setStateListener((now, before) -> System.out.println(now.toString().toLowerCase(Locale.ROOT)));
        streams.setGlobalStateRestoreListener(new StateRestoreListener() {
            public void onRestoreStart(TopicPartition partition, String name, long from, long to) {}

            public void onBatchRestored(TopicPartition partition, String name, long offset, long records) {}

            public void onRestoreEnd(TopicPartition partition, String name, long records) {
                System.out.println("restored " + records);
            }
        });
        streams.start();
        while (System.in.read() >= 0) {
            // until it is closed
        }
        streams.close(Duration.ofSeconds(20));
    }
}
