import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies the topic "in" exactly once to a topic for each naming strategy, until it is killed.
 * Arguments: the brokers, the directory for checkpoints, and the checkpoint to restore or "".
 */
public class FlinkCopy {
    static final AtomicBoolean mustFail = new AtomicBoolean();

    public static void main(String[] args) throws Exception {
        String brokers = args[0];
        mustFail.set(args[2].isEmpty());
        var env = StreamExecutionEnvironment.createLocalEnvironment(2, settings(args[1], args[2]));
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(brokers)
            .setTopics("in")
            .setGroupId("flink")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var values = env.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in").map(FlinkCopy::pass);
        for (var naming : TransactionNamingStrategy.values()) {
            values.sinkTo(sink(brokers, naming)).uid(naming.name());
        }
        env.execute();
    }

    static String pass(String value) throws InterruptedException {
        Thread.sleep(5); // The test's faults must meet open transactions.
        if (value.equals("900") && mustFail.getAndSet(false)) {
            System.out.println("a task fails on purpose");
            throw new IllegalStateException(value);
        }
        return value;
    }

    static KafkaSink<String> sink(String brokers, TransactionNamingStrategy naming) {
        return KafkaSink.<String>builder()
            .setBootstrapServers(brokers)
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic(naming.name())
                .setValueSerializationSchema(new SimpleStringSchema())
                .build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(naming.name())
            .setTransactionNamingStrategy(naming)
            .setProperty("transaction.timeout.ms", "900000") // Flink's hour is above transaction.max.timeout.ms.
            .build();
    }

    static Configuration settings(String checkpoints, String restored) {
        var settings = new Configuration();
        for (String key : new String[] {
            "rest.address", "rest.bind-address", "jobmanager.rpc.address", "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host",
        }) {
            settings.setString(key, "127.0.0.1");
        }
        settings.setString("rest.bind-port", "0");
        settings.setString("pekko.ask.timeout", "2min");
        settings.setString("execution.checkpointing.interval", "1s");
        settings.setString("execution.checkpointing.min-pause", "500ms");
        settings.setString("execution.checkpointing.dir", "file://" + checkpoints);
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        if (!restored.isEmpty()) {
            settings.setString("execution.state-recovery.path", "file://" + restored);
        }
        return settings;
    }
}
