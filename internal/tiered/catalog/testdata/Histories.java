// Prints kafka.tsv: random records as Apache Kafka encodes, prints, places and applies them.
// Compile it with javac against the jars of Apache Kafka 4.4.0, and run it with them.
package org.apache.kafka.server.log.remote.metadata.storage;

import java.util.*;
import org.apache.kafka.common.*;
import org.apache.kafka.server.log.remote.metadata.storage.serialization.RemoteLogMetadataSerde;
import org.apache.kafka.server.log.remote.storage.*;

public class Histories {
    public static void main(String[] args) {
        Random random = new Random(1);
        RemoteLogMetadataSerde serde = new RemoteLogMetadataSerde();
        for (int history = 0; history < 12; history++) {
            TopicIdPartition p = new TopicIdPartition(new Uuid(random.nextLong(), random.nextLong()), random.nextInt(1000), "t" + history);
            RemotePartitionMetadataStore store = new RemotePartitionMetadataStore();
            store.maybeLoadPartition(p);
            store.markInitialized(p);
            for (int step = 0; step < 16; step++) {
                RemoteLogSegmentId id = new RemoteLogSegmentId(p, new Uuid(history + 7, random.nextInt(2)));
                Optional<RemoteLogSegmentMetadata.CustomMetadata> custom = Optional.empty();
                if (random.nextBoolean()) custom = Optional.of(new RemoteLogSegmentMetadata.CustomMetadata(new byte[random.nextInt(3)]));
                RemoteLogSegmentState state = RemoteLogSegmentState.forId((byte) random.nextInt(4));
                RemoteLogMetadata r = new RemoteLogSegmentMetadataUpdate(id, step, custom, state, random.nextInt(5));
                if (step < 2 || random.nextInt(4) == 0) {
                    long first = random.nextInt(100);
                    Map<Integer, Long> epochs = new HashMap<>(Map.of(3, first + random.nextInt(2)));
                    if (random.nextBoolean()) epochs.put(17, first + 5);
                    if (random.nextInt(5) > 0) state = RemoteLogSegmentState.COPY_SEGMENT_STARTED;
                    r = new RemoteLogSegmentMetadata(id, first, first + 9, 1000 + step, random.nextInt(5), step, random.nextInt(1 << 30), custom, state, epochs, random.nextBoolean());
                }
                if (step == 15) r = new RemotePartitionDeleteMetadata(p, RemotePartitionDeleteState.forId((byte) (history % 3)), step, 1);
                byte[] value = serde.serialize(r);
                try {
                    store.handleRemoteLogMetadata(serde.deserialize(value));
                } catch (IllegalArgumentException refused) {
                    // The state stays as it was.
                }
                List<String> segments = new ArrayList<>();
                try {
                    store.listRemoteLogSegments(p).forEachRemaining(s -> segments.add(s.toString()));
                } catch (RemoteStorageException deleted) {
                    // The partition has no segments.
                }
                Collections.sort(segments);
                // The value, its partition among 50, its text, and String.hashCode of the segments after it.
                System.out.printf("%s\t%d\t%s\t%d%n", HexFormat.of().formatHex(value), new RemoteLogMetadataTopicPartitioner(50).metadataPartition(p), r, String.join(" ", segments).hashCode());
            }
        }
    }
}
