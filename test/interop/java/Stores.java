import java.io.InputStream;
import java.io.PrintStream;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/**
 * Opens stores with Apache Kafka's own code. It prints Java's version and home, and then a verdict for each line of its input, which
 * has the first five columns of verdicts.tsv: path, use, type, password and key password.
 */
public class Stores {
    public static void main(String[] args) throws Exception {
        // Kafka puts each PEM key into a store in memory. Encrypting it there takes most of the time.
        System.setProperty("keystore.pkcs12.keyPbeIterationCount", "1");
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        out.println(Runtime.version().feature());
        out.println(System.getProperty("java.home"));
        Scanner in = new Scanner(System.in, StandardCharsets.UTF_8);
        while (in.hasNextLine()) {
            out.println(verdict(in.nextLine().split("\t")));
        }
    }

    static String verdict(String[] row) throws Exception {
        row[0] = row[0].replace("${java.home}", System.getProperty("java.home"));
        boolean keys = row[1].equals("keys");
        List<String> entries;
        try (DefaultSslEngineFactory factory = new DefaultSslEngineFactory()) {
            factory.configure(new ConfigDef().withClientSslSupport().parse(settings(row, keys ? "ssl.keystore." : "ssl.truststore.")));
            entries = keys ? chains(factory.keystore()) : trusted(factory.truststore());
        } catch (KafkaException e) {
            return "refused";
        }
        Collections.sort(entries);
        return entries.isEmpty() ? "nothing" : String.join(" ", entries);
    }

    static Map<String, String> settings(String[] row, String prefix) throws Exception {
        Map<String, String> settings = new HashMap<>();
        if (row[0].endsWith(".properties")) {
            Properties file = new Properties();
            try (InputStream in = Files.newInputStream(Path.of(row[0]))) {
                file.load(in);
            }
            for (String name : file.stringPropertyNames()) {
                if (name.startsWith(prefix)) {
                    settings.put(name, file.getProperty(name));
                }
            }
        } else {
            settings.put(prefix + "location", row[0]);
        }
        settings.put(prefix + "type", row[2]);
        putPassword(settings, prefix + "password", row[3]);
        putPassword(settings, "ssl.key.password", row[4]);
        return settings;
    }

    static void putPassword(Map<String, String> settings, String name, String column) {
        if (!column.equals("-")) {
            settings.put(name, column.equals("(empty)") ? "" : URLDecoder.decode(column, StandardCharsets.UTF_8));
        }
    }

    static List<String> chains(KeyStore store) throws Exception {
        List<String> chains = new ArrayList<>();
        for (String alias : Collections.list(store.aliases())) {
            Certificate[] chain = store.getCertificateChain(alias);
            if (chain != null) {
                chains.add(String.join("<", names(chain)));
            }
        }
        return chains;
    }

    static List<String> trusted(KeyStore store) throws Exception {
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        return names(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers());
    }

    static List<String> names(Certificate[] certificates) throws Exception {
        List<String> names = new ArrayList<>();
        for (Certificate certificate : certificates) {
            X509Certificate c = (X509Certificate) certificate;
            Object commonName = "";
            for (Rdn part : new LdapName(c.getSubjectX500Principal().getName()).getRdns()) {
                if (part.getType().equals("CN")) {
                    commonName = part.getValue();
                }
            }
            names.add(commonName + "#" + c.getSerialNumber());
        }
        return names;
    }
}
