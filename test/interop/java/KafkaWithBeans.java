import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import javax.management.JMException;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanServer;
import javax.management.ObjectName;

/**
 * Runs Apache Kafka. Whenever the file beans.wanted appears next to the properties, it writes the
 * JMX metrics to beans.tsv: the bean, the attribute and the value.
 *
 * Usage: KafkaWithBeans PROPERTIES
 */
public class KafkaWithBeans {
    public static void main(String[] args) throws Exception {
        new Thread(() -> kafka.Kafka.main(args)).start();
        Path wanted = Path.of(args[0]).resolveSibling("beans.wanted");
        while (true) {
            if (Files.exists(wanted)) {
                Files.writeString(wanted, beans());
                Files.move(wanted, wanted.resolveSibling("beans.tsv"), StandardCopyOption.ATOMIC_MOVE);
            }
            Thread.sleep(200);
        }
    }

    private static String beans() throws JMException {
        MBeanServer server = ManagementFactory.getPlatformMBeanServer();
        StringBuilder lines = new StringBuilder();
        for (ObjectName bean : server.queryNames(new ObjectName("kafka.*:*"), null)) {
            try {
                for (MBeanAttributeInfo attribute : server.getMBeanInfo(bean).getAttributes()) {
                    lines.append(bean + "\t" + attribute.getName() + "\t" + server.getAttribute(bean, attribute.getName()) + "\n");
                }
            } catch (JMException | RuntimeException e) {
                System.err.println("cannot read " + bean + ": " + e);
            }
        }
        return lines.toString();
    }
}
