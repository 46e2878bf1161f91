package example;

import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** Writes three orders to the topic "orders", and reads that topic in the group "billing". */
@SpringBootApplication
public class OrdersApplication {
    private static final Map<String, String> ORDERS = Map.of("ann", "2 coffees", "bob", "1 tea", "eve", "3 cakes");

    public static void main(String[] args) {
        SpringApplication.run(OrdersApplication.class, args);
    }

    @Bean
    ApplicationRunner produce(KafkaTemplate<String, String> kafka) {
        return args -> ORDERS.forEach((customer, order) -> {
            // join() waits for the broker's answer, and throws if the record cannot be delivered.
            var result = kafka.send("orders", customer, order).join().getRecordMetadata();
            System.out.println("wrote " + customer + " to partition " + result.partition() + " at offset " + result.offset());
        });
    }

    // Spring commits a record's offset only after this method has returned.
    @KafkaListener(topics = "orders", groupId = "billing")
    void consume(ConsumerRecord<String, String> record) {
        System.out.println("read " + record.key() + ": " + record.value());
    }
}
