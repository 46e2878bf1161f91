import java.util.Map;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/**
 * Streams the new committed records of the topic "in" to "stream", and ends.
 * Arguments: the brokers, the checkpoint's directory, and optionally a timestamp from which on it also copies "in" to "batch".
 */
public class SparkCopy {
    public static void main(String[] args) throws Exception {
        System.clearProperty("log4j2.loggerContextFactory"); // Spark needs the full Log4j.
        var spark = SparkSession.builder()
            .master("local[2]")
            .config("spark.ui.enabled", false)
            .config("spark.driver.host", "127.0.0.1")
            .config("spark.driver.bindAddress", "127.0.0.1")
            .config("spark.log.level", "WARN")
            .getOrCreate();
        var brokers = Map.of("kafka.bootstrap.servers", args[0]);
        var input = Map.of("subscribe", "in", "kafka.isolation.level", "read_committed");

        spark.readStream().format("kafka").options(brokers).options(input)
            .option("startingOffsets", "earliest")
            .option("maxOffsetsPerTrigger", 2500)
            .load()
            .select("value")
            .writeStream().format("kafka").options(brokers)
            .option("topic", "stream")
            .option("checkpointLocation", args[1])
            .trigger(Trigger.AvailableNow())
            .start()
            .awaitTermination();

        if (args.length > 2) {
            spark.read().format("kafka").options(brokers).options(input)
                .option("startingTimestamp", args[2])
                .load()
                .select("value")
                .write().format("kafka").options(brokers)
                .option("topic", "batch")
                .save();
        }
        spark.stop();
    }
}
