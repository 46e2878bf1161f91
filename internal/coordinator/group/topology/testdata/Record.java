import java.lang.reflect.Proxy;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.coordinator.common.runtime.CoordinatorMetadataImage;
import org.apache.kafka.coordinator.group.generated.StreamsGroupTopologyValue;
import org.apache.kafka.coordinator.group.generated.StreamsGroupTopologyValue.*;
import org.apache.kafka.coordinator.group.streams.StreamsTopology;
import org.apache.kafka.coordinator.group.streams.topics.*;
import org.slf4j.helpers.NOPLogger;

// Prints random topologies with what Apache Kafka's coordinator makes of them. kafka_test.go explains the lines.
//
//   java -cp 'KAFKA/libs/*' Record.java SEED TOPOLOGIES MOST-SUBTOPOLOGIES
public class Record {
    static Random random;

    public static void main(String[] args) {
        random = new Random(Long.parseLong(args[0]));
        for (int i = Integer.parseInt(args[1]); i > 0; i--) {
            Map<String, Integer> existing = new TreeMap<>();
            int most = oneIn(2) ? 5 : Integer.parseInt(args[2]);
            List<Subtopology> subs = topology(1 + random.nextInt(most), existing);
            Map<String, Integer> created = record(subs, existing);
            if (created.isEmpty()) {
                continue;
            }
            // Again, after all or some internal topics were created, and perhaps one topic has got another size.
            boolean all = oneIn(2);
            created.forEach((name, size) -> {
                if (all || oneIn(2)) {
                    existing.put(name, size);
                }
            });
            if (oneIn(2)) {
                existing.put(pick(new ArrayList<>(existing.keySet())), size());
            }
            record(subs, existing);
        }
    }

    static boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }

    static int size() {
        return 1 + random.nextInt(9);
    }

    static <T> T pick(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    static List<Subtopology> topology(int count, Map<String, Integer> existing) {
        List<Subtopology> subs = new ArrayList<>();
        boolean withFixedSizes = oneIn(3);
        int rarely = 4 * count;
        int names = 0;
        for (int i = 0; i < count; i++) {
            Subtopology s = new Subtopology().setSubtopologyId(String.valueOf(i));
            subs.add(s);
            int size = size();
            for (int k = i == 0 || oneIn(2) ? 1 + random.nextInt(2) : 0; k > 0; k--) {
                s.sourceTopics().add("s" + names);
                existing.put("s" + names++, oneIn(rarely) ? size() : size);
            }
            for (int k = (s.sourceTopics().isEmpty() ? 1 : 0) + random.nextInt(2); k > 0; k--) {
                s.repartitionSourceTopics().add(new TopicInfo().setName("r" + names++).setPartitions(withFixedSizes && oneIn(count) ? size() : 0));
            }
            if (oneIn(2)) {
                boolean isSource = !s.sourceTopics().isEmpty() && oneIn(rarely);
                s.stateChangelogTopics().add(new TopicInfo().setName(isSource ? s.sourceTopics().get(0) : "c" + (oneIn(rarely) ? "" : names++)));
            }
            for (int k = oneIn(3) ? 1 + random.nextInt(2) : 0; k > 0; k--) {
                s.copartitionGroups().add(new CopartitionGroup()
                    .setSourceTopics(someIndexes(s.sourceTopics())).setRepartitionSourceTopics(someIndexes(s.repartitionSourceTopics())));
            }
        }
        // Most topics are written by an earlier subtopology. Some have no writer, two writers, or close a cycle.
        for (int i = 0; i < count; i++) {
            for (TopicInfo topic : subs.get(i).repartitionSourceTopics()) {
                for (int k = oneIn(4 * rarely) ? 0 : oneIn(6) ? 2 : 1; k > 0; k--) {
                    pick(i == 0 || oneIn(8) ? subs : subs.subList(0, i)).repartitionSinkTopics().add(topic.name());
                }
            }
        }
        if (oneIn(50)) {
            existing.remove("s0");
        }
        if (oneIn(3)) {
            Collections.shuffle(subs, random);
        } else {
            subs.sort(Comparator.comparing(Subtopology::subtopologyId));
        }
        if (oneIn(5)) {
            subs.forEach(s -> s.setSubtopologyId(Long.toString(random.nextLong() >>> 28, 36)));
        }
        return subs;
    }

    static List<Short> someIndexes(List<?> list) {
        return IntStream.range(0, list.size()).filter(i -> !oneIn(3)).mapToObj(i -> (short) i).toList();
    }

    static String join(Collection<?> list) {
        return list.stream().map(String::valueOf).collect(Collectors.joining(","));
    }

    static String show(Subtopology s) {
        return String.join(":", s.subtopologyId(), join(s.sourceTopics()),
            join(s.repartitionSourceTopics().stream().map(t -> t.name() + (t.partitions() == 0 ? "" : "=" + t.partitions())).toList()),
            join(s.repartitionSinkTopics()), join(s.stateChangelogTopics().stream().map(TopicInfo::name).toList()),
            s.copartitionGroups().stream().map(g -> join(g.sourceTopics()) + "+" + join(g.repartitionSourceTopics())).collect(Collectors.joining("/")));
    }

    // record prints one line, and returns the topics that Kafka would create.
    static Map<String, Integer> record(List<Subtopology> subs, Map<String, Integer> existing) {
        Map<String, Integer> created = new TreeMap<>();
        String outcome;
        try {
            ConfiguredTopology result = InternalTopicManager.configureTopics(NOPLogger.NOP_LOGGER, "g", "m", 0,
                StreamsTopology.fromRecord(new StreamsGroupTopologyValue().setSubtopologies(subs)), image(existing), Time.SYSTEM);
            if (result.subtopologies().isEmpty()) {
                outcome = "status " + result.topicConfigurationException().get().status().code();
            } else {
                result.internalTopicsToBeCreated().forEach((name, topic) -> created.put(name, topic.numPartitions()));
                outcome = "tasks " + join(subs.stream().map(s -> result.subtopologies().get().get(s.subtopologyId()).numberOfTasks()).toList())
                    + " create " + join(created.entrySet());
            }
        } catch (org.apache.kafka.common.errors.StreamsInvalidTopologyException e) {
            outcome = "invalid";
        }
        System.out.println(subs.stream().map(Record::show).collect(Collectors.joining(" ")) + "|" + join(existing.entrySet()) + "|" + outcome.strip());
        return created;
    }

    // Kafka asks an image only for topicMetadata, and a topic only for its partitionCount.
    static CoordinatorMetadataImage image(Map<String, Integer> existing) {
        ClassLoader loader = CoordinatorMetadataImage.class.getClassLoader();
        return (CoordinatorMetadataImage) Proxy.newProxyInstance(loader, new Class<?>[] {CoordinatorMetadataImage.class}, (image, method, args) ->
            Optional.ofNullable(existing.get(args[0])).map(size ->
                Proxy.newProxyInstance(loader, new Class<?>[] {CoordinatorMetadataImage.TopicMetadata.class}, (topic, count, none) -> size)));
    }
}
