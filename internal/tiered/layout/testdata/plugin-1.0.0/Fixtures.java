import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

import io.aiven.kafka.tieredstorage.RemoteStorageManager;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;

public class Fixtures {
    static final Path LOG = Path.of("../../../../storage/log/testdata/kafka-4.3.0/golden-0");

    public static void main(String[] args) throws Exception {
        var partition = new TopicIdPartition(new Uuid(1, 2), 3, "golden-topic");
        var id = new RemoteLogSegmentId(partition, new Uuid(-4, -5));
        var segment = new RemoteLogSegmentMetadata(id, 45, 57, 1700000000000L, 6, 1700000000007L, 728, Map.of(0, 45L));
        for (String kind : List.of("plain", "compressed", "encrypted", "compressed-encrypted")) {
            Map<String, Object> settings = new HashMap<>();
            settings.put("storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage");
            settings.put("storage.root", "bucket");
            settings.put("key.prefix", kind + "/");
            settings.put("chunk.size", "200");
            settings.put("custom.metadata.fields.include", "REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY");
            settings.put("compression.enabled", kind.contains("compressed"));
            if (kind.contains("encrypted")) {
                settings.put("encryption.enabled", true);
                settings.put("encryption.key.pair.id", "first");
                settings.put("encryption.key.pairs", "first");
                settings.put("encryption.key.pairs.first.public.key.file", "public.pem");
                settings.put("encryption.key.pairs.first.private.key.file", "private.pem");
            }
            var plugin = new RemoteStorageManager();
            plugin.configure(settings);
            var epochs = ByteBuffer.wrap(Files.readAllBytes(LOG.resolve("leader-epoch-checkpoint")));
            var files = new LogSegmentData(file("45.log"), file("45.index"), file("45.timeindex"), Optional.of(file("45.txnindex")),
                file("58.snapshot"), epochs);
            Files.write(Path.of("bucket", kind, "custom"), plugin.copyLogSegmentData(segment, files).orElseThrow().value());
        }
        System.exit(0);
    }

    static Path file(String end) {
        return LOG.resolve("000000000000000000" + end);
    }
}
