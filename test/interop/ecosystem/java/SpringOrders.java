import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/** Listens to the topic "orders" until it is killed. Orders that end in 7 fail. Arguments: the brokers and group.protocol. */
@Configuration
@EnableKafka
public class SpringOrders {
    static String brokers;
    static String protocol;

    public static void main(String[] args) {
        brokers = args[0];
        protocol = args[1];
        new AnnotationConfigApplicationContext(SpringOrders.class);
    }

    public static class Listeners {
        final KafkaTemplate<String, String> results;
        final Set<String> rolledBack = ConcurrentHashMap.newKeySet();

        Listeners(KafkaTemplate<String, String> results) {
            this.results = results;
        }

        @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 100, multiplier = 2), numPartitions = "3", kafkaTemplate = "plain")
        @KafkaListener(topics = "orders", groupId = "retrying")
        public void retry(String order) {
            System.out.print("tried " + order + "\n");
            if (order.endsWith("7")) {
                throw new IllegalStateException("this order always fails");
            }
        }

        @KafkaListener(topicPattern = "orders", groupId = "transacting", containerFactory = "transactingContainers")
        public void transact(String order) {
            results.send("results", order, order).join(); // The rollback must find the record in the log.
            if (order.endsWith("7") && rolledBack.add(order)) {
                System.out.print("rolled back " + order + "\n");
                throw new IllegalStateException("this order fails once");
            }
        }
    }

    @Bean
    Listeners listeners() {
        return new Listeners(transacting());
    }

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(Map.of("bootstrap.servers", brokers));
    }

    @Bean
    ThreadPoolTaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }

    @Bean
    KafkaTemplate<String, String> plain() {
        return new KafkaTemplate<>(producers());
    }

    @Bean
    KafkaTemplate<String, String> transacting() {
        var producers = producers();
        producers.setTransactionIdPrefix("orders-");
        return new KafkaTemplate<>(producers);
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        return containers();
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> transactingContainers() {
        var containers = containers();
        var transactions = new KafkaTransactionManager<>(transacting().getProducerFactory());
        containers.getContainerProperties().setKafkaAwareTransactionManager(transactions);
        return containers;
    }

    static DefaultKafkaProducerFactory<String, String> producers() {
        return new DefaultKafkaProducerFactory<>(Map.of("bootstrap.servers", brokers), new StringSerializer(), new StringSerializer());
    }

    static ConcurrentKafkaListenerContainerFactory<String, String> containers() {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "group.protocol", protocol, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
        containers.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer()));
        return containers;
    }
}
