package tutorial

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/tool"
)

// tutorialStep is one step of the tutorial. Its title states the expected outcome.
type tutorialStep struct {
	number, title string
	skip          string // the reason for skipping the step, if any
	play          func(context.Context) error
}

func (t *tutorial) steps() []tutorialStep {
	long, own := "", ""
	if t.short {
		long = "--short leaves it out"
	}
	if !t.stage.ours {
		own = "the tutorial did not start the ZooKeeper server, so it does not stop it"
	}
	return []tutorialStep{
		{"1", "The coordinator and three brokers serve; server0 typed twice is refused", "", t.startCluster},
		{"2", "Two topics: each broker leads one partition of each, every ISR has three members", "", t.createTopics},
		{"3", "Three lines typed: one message in each partition", "", t.produce},
		{"4", "One consumer reads them all", "", t.consume},
		{"5", "Three consumers of one group, each in a terminal of its own", "", t.consumeAsGroup},
		{"6", "The group, described: three members, three consumer ids, one partition each", "", t.describeGroup},
		{"7", "The producer sends again: each consumer prints its own partition's messages and no other", "", t.produceAgain},
		{"8a", "One consumer ends: its partition moves to another", long, t.endConsumer},
		{"8b", "One broker ends: its partition has a new leader, nothing is lost; it comes back: its ISR fills up", "", t.endBroker},
		{"8c", "The broker that is the controller is killed: another takes over, nothing is lost", long, t.killController},
		{"8d", "The coordinator ends: the brokers go on; it starts again: nothing is lost", own, t.endCoordinator},
		{"8e", "Everything ends and starts again: topics, messages and committed offsets are all there", "", t.endEverything},
	}
}

// missing returns the error for a tutorial step whose expected result did not appear. The first
// argument lists the terminals whose output may show why.
func missing(look []*terminal, format string, args ...any) error {
	look = slices.DeleteFunc(slices.Clone(look), func(n *terminal) bool { return n == nil })
	return &finding{wrong: fmt.Sprintf(format, args...), look: look}
}

// servers returns the terminals that run ZooKeeper and the brokers.
func (t *tutorial) servers() []*terminal { return append([]*terminal{t.coordinator}, t.brokers[:]...) }

func (t *tutorial) startCluster(ctx context.Context) error {
	if err := t.startServers(ctx); err != nil {
		return err
	}
	allBrokers := func(context.Context) (string, error) { return "[0, 1, 2]", nil }
	if err := t.showZnode(ctx, "ls", "/brokers/ids", allBrokers); err != nil {
		return err
	}
	t.say.text("The tutorial starts server0 twice by mistake:")
	o, err := t.run(ctx, "kafka-server-start.sh", "config/server0.properties")
	switch {
	case err != nil:
		return err
	case o.code == 0:
		return missing(t.brokers[:1], "a second broker with the port and the directory of broker 0 starts")
	case !strings.Contains(o.text, t.stage.broker(0)):
		return missing(t.brokers[:1], "the broker that is refused does not say that %s is in use", t.stage.broker(0))
	case runtime.GOOS == "linux" && !strings.Contains(o.text, strconv.Itoa(t.brokers[0].Cmd.Process.Pid)):
		return missing(t.brokers[:1], "the broker that is refused does not say that process %d is in its way", t.brokers[0].Cmd.Process.Pid)
	}
	return t.awaitBrokers(ctx) // Check that the running brokers were not affected.
}

// showZnode waits until a ZooKeeper shell command prints the expected text, and then shows the
// command. The wait is needed because the znodes are updated slightly after the metadata log.
func (t *tutorial) showZnode(ctx context.Context, command, node string, expected func(context.Context) (string, error)) error {
	err := t.until(ctx, func(ctx context.Context) error {
		want, err := expected(ctx)
		if err != nil {
			return err
		}
		o, err := t.ask(ctx, "zookeeper-shell.sh", t.stage.zookeeper, command, node)
		if err == nil && !strings.Contains(o.text, want) {
			err = missing(t.servers(), "%s prints no %s", o.command, want)
		}
		return err
	})
	if err == nil {
		_, err = t.mustRun(ctx, "zookeeper-shell.sh", t.stage.zookeeper, command, node)
	}
	return err
}

func (t *tutorial) startCoordinator(ctx context.Context) (err error) {
	if !t.stage.ours {
		t.say.text("ZooKeeper runs already, at %s.", t.stage.zookeeper)
		return nil
	}
	t.coordinator, err = t.openServer("zookeeper", "zookeeper-server-start.sh", "config/zookeeper.properties")
	if err != nil {
		return err
	}
	return t.until(ctx, func(context.Context) error {
		if !t.coordinator.says("ZooKeeper server started") {
			return missing([]*terminal{t.coordinator}, "the ZooKeeper server does not say that it is ready")
		}
		t.coordinator.hush()
		return nil
	})
}

func (t *tutorial) startBroker(id int) (err error) {
	t.brokers[id], err = t.openServer(fmt.Sprintf("broker %d", id), "kafka-server-start.sh", fmt.Sprintf("config/server%d.properties", id))
	return err
}

// startServers starts ZooKeeper and all brokers, and waits until they accept requests.
func (t *tutorial) startServers(ctx context.Context) error {
	if err := t.startCoordinator(ctx); err != nil {
		return err
	}
	for id := range t.brokers {
		if err := t.startBroker(id); err != nil {
			return err
		}
	}
	return t.awaitBrokers(ctx)
}

// awaitInSync waits until all replicas of the given topics are in sync.
func (t *tutorial) awaitInSync(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if err := t.awaitFacts(ctx, topic, "", clusterFacts.inSync); err != nil {
			return err
		}
	}
	return nil
}

// awaitBrokers waits until all brokers serve.
func (t *tutorial) awaitBrokers(ctx context.Context) error {
	return t.until(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, factsTimeout)
		defer cancel()
		var m clusterFacts
		if err := m.askMetadata(ctx, t.client); err != nil {
			return missing(t.servers(), "no broker answers: %v", err)
		}
		if len(m.brokers) != brokerCount {
			return missing(t.servers(), "brokers %s serve, not all %d", tool.Join(m.brokers, ","), brokerCount)
		}
		for _, b := range t.brokers {
			if !b.says(" started ") {
				return missing([]*terminal{b}, "%s does not say that it has started", b.name)
			}
			b.hush()
		}
		return nil
	})
}

// describedPartition matches a partition line of kafka-topics --describe.
var describedPartition = regexp.MustCompile(`Partition: (\d+)\s+Leader: (\S+)\s+Replicas: (\S+)\s+Isr: (\S+)`)

func (t *tutorial) createTopics(ctx context.Context) error {
	at := t.stage.broker(2)
	for _, topic := range []string{firstTopicName, topicName} {
		if _, err := t.mustRun(ctx, "kafka-topics.sh", "--create", "--bootstrap-server", at,
			"--topic", topic, "--partitions", "3", "--replication-factor", "3"); err != nil {
			return err
		}
		if err := t.awaitFacts(ctx, topic, "", clusterFacts.balanced); err != nil {
			return err
		}
		o, err := t.mustRun(ctx, "kafka-topics.sh", "--describe", "--bootstrap-server", at, "--topic", topic)
		if err != nil {
			return err
		}
		leaders := map[string]bool{}
		lines := describedPartition.FindAllStringSubmatch(o.text, -1)
		for _, line := range lines {
			leaders[line[2]] = true
			if n := len(strings.Split(line[4], ",")); n != brokerCount {
				return missing(t.servers(), "the ISR of partition %s of %s has %d members, not %d", line[1], topic, n, brokerCount)
			}
		}
		if len(lines) != topicPartitions || len(leaders) != brokerCount {
			return missing(t.servers(), "%s describes %d partitions with %d leaders, not 3 with 3", o.command, len(lines), len(leaders))
		}
	}
	return t.draw(ctx, "")
}

func (t *tutorial) produce(ctx context.Context) (err error) {
	if err := t.openProducer(); err != nil {
		return err
	}
	if err := t.send(3); err != nil {
		return err
	}
	err = t.awaitFacts(ctx, topicName, "", func(f clusterFacts) error {
		for _, p := range f.partitions {
			if p.end != 1 {
				return missing([]*terminal{t.producer}, "partition %d of %s holds %d messages, not 1", p.id, topicName, p.end)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	o, err := t.mustRun(ctx, "kafka-get-offsets.sh", "--bootstrap-server", t.stage.broker(2), "--topic", topicName)
	for p := 0; err == nil && p < topicPartitions; p++ {
		if line := fmt.Sprintf("%s:%d:1\n", topicName, p); !strings.Contains(o.text, line) {
			err = missing(nil, "%s does not print %q", o.command, line)
		}
	}
	return err
}

func (t *tutorial) openProducer() (err error) {
	t.producer, err = t.open("producer", "kafka-console-producer.sh", "--bootstrap-server", t.stage.broker(2), "--topic", topicName)
	return err
}

// send types n unique lines into the console producer.
func (t *tutorial) send(n int) error {
	for range n {
		line := fmt.Sprintf("message %d", len(t.sent)+1)
		if err := t.typed(t.producer, line); err != nil {
			return err
		}
		t.sent = append(t.sent, line)
	}
	return nil
}

func (t *tutorial) consume(ctx context.Context) error {
	n, err := t.open("consumer", "kafka-console-consumer.sh",
		"--bootstrap-server", t.stage.broker(2), "--topic", topicName, "--from-beginning")
	if err != nil {
		return err
	}
	if err := t.awaitPrinted(ctx, outcomeTimeout, t.sent, n); err != nil {
		return err
	}
	if got := t.messagesOf(n); len(got) != len(t.sent) {
		return missing([]*terminal{n}, "the consumer prints %d messages, not %d", len(got), len(t.sent))
	}
	return t.interrupt(ctx, n)
}

// messagesOf returns the messages that a consumer has printed, without its diagnostic output.
func (t *tutorial) messagesOf(n *terminal) []string {
	return slices.DeleteFunc(n.printed(0), func(line string) bool { return !slices.Contains(t.sent, line) })
}

// awaitPrinted waits until each message is printed by one of the consumers.
func (t *tutorial) awaitPrinted(ctx context.Context, timeout time.Duration, messages []string, by ...*terminal) error {
	return t.untilWithin(ctx, timeout, func(context.Context) error {
		var all []string
		for _, n := range by {
			all = append(all, t.messagesOf(n)...)
		}
		for _, m := range messages {
			if !slices.Contains(all, m) {
				return missing(append(slices.Clone(by), t.producer), "%q is printed by no consumer", m)
			}
		}
		return nil
	})
}

func (t *tutorial) consumeAsGroup(ctx context.Context) error {
	for i := range 3 {
		n, err := t.open(fmt.Sprintf("consumer %d", i+1), "kafka-console-consumer.sh",
			"--bootstrap-server", t.stage.broker(2), "--topic", topicName, "--group", groupName)
		if err != nil {
			return err
		}
		t.consumers = append(t.consumers, n)
	}
	return t.awaitShared(ctx)
}

// awaitShared waits until the topic's partitions are divided evenly among the running consumers.
func (t *tutorial) awaitShared(ctx context.Context) error {
	return t.awaitFacts(ctx, topicName, groupName, func(f clusterFacts) error {
		if err := f.shared(len(t.consumers)); err != nil {
			return missing(append(slices.Clone(t.consumers), t.brokers[:]...), "%v", err)
		}
		return nil
	})
}

// describedMember matches a line of kafka-consumer-groups --describe, and captures the partition,
// committed offset and consumer id.
var describedMember = regexp.MustCompile(`(?m)^` + groupName + `\s+` + topicName + `\s+(\d+)\s+(\S+)\s+\S+\s+\S+\s+(\S+)`)

func (t *tutorial) describeGroup(ctx context.Context) error {
	o, err := t.describedGroup(ctx)
	if err != nil {
		return err
	}
	ids := map[string]bool{}
	lines := describedMember.FindAllStringSubmatch(o.text, -1)
	for _, line := range lines {
		ids[line[3]] = true
	}
	if len(lines) != topicPartitions || len(ids) != topicPartitions {
		return missing(t.consumers, "%s shows %d partitions and %d consumer ids, not 3 and 3", o.command, len(lines), len(ids))
	}
	return t.draw(ctx, groupName)
}

func (t *tutorial) describedGroup(ctx context.Context) (outcome, error) {
	return t.mustRun(ctx, "kafka-consumer-groups.sh", "--bootstrap-server", t.stage.broker(2), "--describe", "--group", groupName)
}

// produceAgain sends messages until each consumer prints the messages of its partition. A new group
// starts at the log end offset, so it misses messages sent before it has resolved that offset.
// Several rounds may therefore be needed.
func (t *tutorial) produceAgain(ctx context.Context) error {
	const rounds, timeout = 6, 4 * time.Second
	var err error
	for range rounds {
		from := len(t.sent)
		if err = t.send(topicPartitions); err != nil {
			return err
		}
		if err = t.awaitPrinted(ctx, timeout, t.sent[from:], t.consumers...); err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		return err
	}
	where, err := t.partitionOf(ctx)
	if err != nil {
		return err
	}
	taken := map[int32]string{}
	for _, n := range t.consumers {
		messages := t.messagesOf(n)
		if len(messages) == 0 {
			return missing([]*terminal{n}, "%s prints nothing", n.name)
		}
		p := where[messages[0]]
		for _, m := range messages {
			if where[m] != p {
				return missing([]*terminal{n}, "%s prints %q of partition %d, and %q of partition %d", n.name, messages[0], p, m, where[m])
			}
		}
		if other := taken[p]; other != "" {
			return missing(t.consumers, "%s and %s both print messages of partition %d", other, n.name, p)
		}
		taken[p] = n.name
		t.say.text("%s prints the messages of partition %d, and of no other.", n.name, p)
	}
	return nil
}

// partitionOf reads the topic, and returns the partition of each message. It checks that each
// message occurs exactly once.
func (t *tutorial) partitionOf(ctx context.Context) (map[string]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	all, err := readTopic(ctx, t.stage.brokers(), topicName)
	if err != nil {
		return nil, missing(t.servers(), "%s cannot be read: %v", topicName, err)
	}
	where := map[string]int32{}
	for _, r := range all {
		if _, twice := where[r.value]; twice {
			return nil, missing(t.servers(), "%q is in %s twice", r.value, topicName)
		}
		where[r.value] = r.partition
	}
	for _, m := range t.sent {
		if _, ok := where[m]; !ok {
			return nil, missing(t.servers(), "%q is lost: it is not in %s", m, topicName)
		}
	}
	return where, nil
}

// awaitFacts polls the state of a topic and a group until the callback returns nil for it.
func (t *tutorial) awaitFacts(ctx context.Context, topic, group string, hold func(clusterFacts) error) error {
	return t.until(ctx, func(ctx context.Context) error {
		f, err := askFacts(ctx, t.client, topic, group)
		if err == nil {
			err = hold(f)
		}
		if _, ok := err.(*finding); err != nil && !ok {
			err = missing(t.servers(), "%v", err)
		}
		return err
	})
}

// draw prints a diagram of the cluster's current state.
func (t *tutorial) draw(ctx context.Context, group string) error {
	var f clusterFacts
	err := t.until(ctx, func(ctx context.Context) (err error) {
		f, err = askFacts(ctx, t.client, topicName, group)
		return err
	})
	if err != nil {
		return missing(t.servers(), "the cluster does not tell how it stands: %v", err)
	}
	f.zookeeper = t.stage.zookeeper
	t.say.picture(f.draw())
	return nil
}
