import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** Consumer groups of KIP-848, share groups and telemetry with Kafka's clients: NewGroups BROKERS. Prints "all groups work" at the end. */
public final class NewGroups {
    static final Duration POLL = Duration.ofMillis(50);
    static String brokers;
    static short replicas;
    static Admin admin;
    static Producer<String, String> producer;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        brokers = args[0];
        if (args.length > 1) {
            takeAndCrash(args[1]);
        }
        admin = Admin.create(settings());
        configure(ConfigResource.Type.CLIENT_METRICS, "all", "metrics=*", "interval.ms=500");
        producer = new KafkaProducer<>(settings(), new StringSerializer(), new StringSerializer());
        replicas = (short) brokers.split(",").length;
        rebalance("uniform", true);
        rebalance("range", false);
        staticMember();
        migration("RangeAssignor");
        migration("CooperativeStickyAssignor");
        share("implicit");
        share("explicit");
        check(producer.clientInstanceId(Duration.ofSeconds(30)) != null, "the producer has no instance id");
        System.out.println("all groups work");
        Runtime.getRuntime().halt(0);
    }

    /** A group whose members check that no partition has two owners. */
    static final class Group {
        final String name;
        final Map<TopicPartition, Member> owners = new ConcurrentHashMap<>();
        final Set<String> read = ConcurrentHashMap.newKeySet();
        final List<Member> members = new CopyOnWriteArrayList<>();
        int partitions, written;

        Group(String name) throws Exception {
            this.name = name;
            addTopic(name);
        }

        void addTopic(String topic) throws Exception {
            admin.createTopics(List.of(new NewTopic(topic, 6, replicas))).all().get();
            partitions += 6;
        }

        void write(int count) {
            for (int i = 0; i < count; i++, written++) {
                producer.send(new ProducerRecord<>(name, written % 6, null, "" + written));
            }
            producer.flush();
        }

        /** Waits until all members have equal parts, and all records are read. */
        void settle(GroupType type) throws Exception {
            write(60);
            until(name + " settles as " + type, () -> members.stream().allMatch(m -> Collections.frequency(owners.values(), m) == partitions / members.size())
                && read.size() == written && describe().type() == type && describe().groupState() == GroupState.STABLE);
        }

        ConsumerGroupDescription describe() throws Exception {
            return admin.describeConsumerGroups(List.of(name)).all().get().get(name);
        }
    }

    static final class Member extends Thread implements ConsumerRebalanceListener {
        final Group group;
        final Consumer<String, String> consumer;
        volatile boolean leaving;

        Member(Group group, boolean byRegex, String... pairs) {
            this.group = group;
            Map<String, Object> all = settings(pairs);
            all.putAll(settings("group.id=" + group.name, "auto.offset.reset=earliest", "fetch.max.wait.ms=50"));
            consumer = new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
            if (byRegex) {
                consumer.subscribe(new SubscriptionPattern(group.name + ".*"), this);
            } else {
                consumer.subscribe(List.of(group.name), this);
            }
            group.members.add(this);
            start();
        }

        public void run() {
            while (!leaving) {
                consumer.poll(POLL).forEach(r -> group.read.add(r.value()));
            }
            consumer.close();
        }

        void leave() throws Exception {
            leaving = true;
            join();
            group.members.remove(this);
        }

        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> check(group.owners.put(p, this) == null, p + " has two owners"));
        }

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> group.owners.remove(p, this));
        }
    }

    static void rebalance(String assignor, boolean byRegex) throws Exception {
        Group g = new Group(assignor);
        for (int i = 0; i < 3; i++) {
            new Member(g, byRegex, "group.protocol=consumer", "group.remote.assignor=" + assignor);
            g.settle(GroupType.CONSUMER);
        }
        check(g.describe().partitionAssignor().equals(assignor), "wrong assignor");
        if (byRegex) {
            g.addTopic(assignor + "-later");
        }
        while (!g.members.isEmpty()) {
            g.settle(GroupType.CONSUMER);
            g.members.get(0).leave();
        }
        long committed = admin.listConsumerGroupOffsets(g.name).partitionsToOffsetAndMetadata().get().values().stream().mapToLong(OffsetAndMetadata::offset).sum();
        check(committed == g.written, committed + " records are committed");
    }

    static void staticMember() throws Exception {
        Group g = new Group("static");
        Member other = new Member(g, false, "group.protocol=consumer");
        Set<Integer> epochs = new HashSet<>();
        for (int i = 0; i < 2; i++) {
            Member m = new Member(g, false, "group.protocol=consumer", "group.instance.id=i");
            g.settle(GroupType.CONSUMER);
            epochs.add(g.describe().groupEpoch().get());
            m.leave();
        }
        check(epochs.size() == 1, "the restart of a static member changed the epoch: " + epochs);
        other.leave();
    }

    /** Replaces one member after the other, to the consumer protocol and back. */
    static void migration(String assignor) throws Exception {
        Group g = new Group(assignor);
        String[] classic = {"heartbeat.interval.ms=100", "partition.assignment.strategy=org.apache.kafka.clients.consumer." + assignor};
        new Member(g, false, classic);
        new Member(g, false, classic);
        g.settle(GroupType.CLASSIC);
        for (int i = 0; i < 4; i++) {
            g.members.get(0).leave();
            new Member(g, false, i < 2 ? new String[] {"group.protocol=consumer"} : classic);
            g.settle(i < 3 ? GroupType.CONSUMER : GroupType.CLASSIC);
        }
        for (Member m : g.members) {
            m.leave();
        }
    }

    static ShareConsumer<String, String> sharer(String mode) {
        ShareConsumer<String, String> c = new KafkaShareConsumer<>(settings("group.id=" + mode, "share.acknowledgement.mode=" + mode, "fetch.max.wait.ms=50"),
            new StringDeserializer(), new StringDeserializer());
        c.subscribe(List.of(mode));
        return c;
    }

    static void takeAndCrash(String mode) throws Exception {
        ShareConsumer<String, String> c = sharer(mode);
        until("records", () -> !c.poll(POLL).isEmpty());
        Runtime.getRuntime().halt(9);
    }

    /** Another process takes records and dies. Then two consumers must get each record once. */
    static void share(String mode) throws Exception {
        configure(ConfigResource.Type.GROUP, mode, "share.auto.offset.reset=earliest");
        Group g = new Group(mode);
        g.write(600);
        Process victim = new ProcessBuilder("java", "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), "NewGroups", brokers, mode)
            .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
        check(victim.waitFor() == 9, "the first consumer got no records");
        List<ShareConsumer<String, String>> consumers = List.of(sharer(mode), sharer(mode));
        Set<String> seen = new HashSet<>(), inherited = new HashSet<>();
        until(mode + " records", () -> {
            for (ShareConsumer<String, String> c : consumers) {
                for (ConsumerRecord<String, String> r : c.poll(POLL)) {
                    boolean first = seen.add(r.value());
                    if (first && r.deliveryCount().get() > 1) {
                        inherited.add(r.value());
                    }
                    AcknowledgeType type = first && mode.equals("explicit") ? AcknowledgeType.values()[(int) r.offset() % 3] : AcknowledgeType.ACCEPT;
                    if (mode.equals("explicit")) {
                        c.acknowledge(r, type);
                    }
                    check(type == AcknowledgeType.RELEASE || g.read.add(r.value()), r + " came after its end");
                }
                c.commitSync().forEach((p, error) -> check(error.isEmpty(), p + ": " + error));
            }
            return g.read.size() == g.written;
        });
        consumers.get(1).close();
        if (mode.equals("explicit")) {
            g.write(1);
            renew(consumers.get(0));
        }
        consumers.get(0).close();
        check(!inherited.isEmpty(), "the records of the dead consumer were not counted as delivered");
        admin.listShareGroupOffsets(Map.of(mode, new ListShareGroupOffsetsSpec())).all().get().get(mode).forEach((p, o) -> check(o.lag().get() == 0, p + ": " + o));
    }

    /** Renews one record alone. The client of 4.4.0 can hang if a commit renews at one broker and not at another. */
    static void renew(ShareConsumer<String, String> c) throws Exception {
        for (AcknowledgeType type : List.of(AcknowledgeType.RENEW, AcknowledgeType.ACCEPT)) {
            until("the record to " + type, () -> {
                ConsumerRecords<String, String> records = c.poll(POLL);
                records.forEach(r -> c.acknowledge(r, type));
                return !records.isEmpty();
            });
            c.commitSync().forEach((p, error) -> check(error.isEmpty(), p + ": " + error));
        }
    }

    static Map<String, Object> settings(String... pairs) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", brokers));
        Arrays.stream(pairs).map(p -> p.split("=")).forEach(p -> all.put(p[0], p[1]));
        return all;
    }

    static void configure(ConfigResource.Type type, String name, String... pairs) throws Exception {
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name),
            Arrays.stream(pairs).map(p -> p.split("=")).map(p -> new AlterConfigOp(new ConfigEntry(p[0], p[1]), AlterConfigOp.OpType.SET)).toList())).all().get();
    }

    static void until(String what, Callable<Boolean> done) throws Exception {
        for (long end = System.currentTimeMillis() + 60_000; !done.call(); Thread.sleep(20)) {
            check(System.currentTimeMillis() < end, "waited in vain: " + what);
        }
    }

    static void check(boolean ok, String otherwise) {
        if (!ok) {
            throw new AssertionError(otherwise);
        }
    }
}
