package tutorial

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

// This file tests failures that the tutorial does not describe, but that a reader might try. It
// stops and restarts each component in turn.

func (t *tutorial) endConsumer(ctx context.Context) error {
	n := t.consumers[2]
	t.consumers = t.consumers[:2]
	if err := t.interrupt(ctx, n); err != nil {
		return err
	}
	if err := t.awaitShared(ctx); err != nil {
		return err
	}
	if _, err := t.describedGroup(ctx); err != nil {
		return err
	}
	if err := t.draw(ctx, groupName); err != nil {
		return err
	}
	return t.checkTraffic(ctx)
}

// checkTraffic checks that producing and consuming still work, and that nothing is lost.
func (t *tutorial) checkTraffic(ctx context.Context) error {
	from := len(t.sent)
	if err := t.send(topicPartitions); err != nil {
		return err
	}
	if err := t.awaitPrinted(ctx, outcomeTimeout, t.sent[from:], t.consumers...); err != nil {
		return err
	}
	_, err := t.partitionOf(ctx)
	return err
}

func (t *tutorial) endBroker(ctx context.Context) error {
	f, err := askFacts(ctx, t.client, topicName, "")
	if err != nil {
		return missing(t.servers(), "%v", err)
	}
	// Choose a broker that is not the controller. killController covers that case.
	id := 1
	if f.controller == 1 {
		id = 2
	}
	return t.withoutBroker(ctx, id, os.Interrupt)
}

func (t *tutorial) killController(ctx context.Context) error {
	f, err := askFacts(ctx, t.client, topicName, "")
	if err != nil || f.controller < 0 || f.controller >= brokerCount {
		return missing(t.servers(), "the controller is %d (%v), not one of the brokers", f.controller, err)
	}
	return t.withoutBroker(ctx, int(f.controller), os.Kill)
}

// withoutBroker stops a broker, checks that the cluster works without it, and restarts it.
func (t *tutorial) withoutBroker(ctx context.Context, id int, signal os.Signal) error {
	n := t.brokers[id]
	var err error
	if signal == os.Kill {
		n.hush()
		t.say.text("kill -9 of %s, process %d", n.name, n.Cmd.Process.Pid)
		err = t.end(ctx, n, signal)
	} else {
		err = t.interrupt(ctx, n)
	}
	if err != nil {
		return err
	}
	gone := int32(id)
	err = t.awaitFacts(ctx, topicName, "", func(f clusterFacts) error {
		if slices.Contains(f.brokers, gone) || f.controller == gone || f.controller < 0 {
			return missing(t.servers(), "broker %d has ended, and brokers %s serve with controller %d",
				id, tool.Join(f.brokers, ","), f.controller)
		}
		for _, p := range f.partitions {
			if p.leader < 0 || p.leader == gone || slices.Contains(p.isr, gone) {
				return missing(t.servers(), "broker %d has ended, and partition %d has leader %d and ISR %s",
					id, p.id, p.leader, tool.Join(p.isr, ","))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if signal == os.Kill {
		if err := t.showController(ctx, gone); err != nil {
			return err
		}
	}
	if err := t.draw(ctx, ""); err != nil {
		return err
	}
	if err := t.checkTraffic(ctx); err != nil {
		return err
	}
	if err := t.startBroker(id); err != nil {
		return err
	}
	if err := t.awaitBrokers(ctx); err != nil {
		return err
	}
	if err := t.awaitInSync(ctx, firstTopicName, topicName); err != nil {
		return err
	}
	if err := t.checkTraffic(ctx); err != nil {
		return err
	}
	return t.draw(ctx, "")
}

// showController waits until ZooKeeper and the brokers agree on a new controller, and prints the
// znode /controller. It takes the id of the previous controller.
//
// Each attempt asks the brokers again, because their answer can change. A broker reports itself as
// the controller until it learns the election's result, and another election may follow.
func (t *tutorial) showController(ctx context.Context, gone int32) error {
	return t.showZnode(ctx, "get", "/controller", func(ctx context.Context) (string, error) {
		f, err := askFacts(ctx, t.client, topicName, "")
		if err != nil {
			return "", missing(t.servers(), "the brokers do not name their controller: %v", err)
		}
		if f.controller == gone {
			return "", missing(t.servers(), "broker %d has ended, and is still named as the controller", gone)
		}
		return fmt.Sprintf(`"brokerid":%d,`, f.controller), nil
	})
}

func (t *tutorial) endCoordinator(ctx context.Context) error {
	if err := t.interrupt(ctx, t.coordinator); err != nil {
		return err
	}
	if err := t.checkTraffic(ctx); err != nil {
		return err
	}
	if err := t.startCoordinator(ctx); err != nil {
		return err
	}
	// Creating a topic requires ZooKeeper, so its success shows that ZooKeeper is back.
	if _, err := t.mustRun(ctx, "kafka-topics.sh", "--create", "--bootstrap-server", t.stage.broker(2),
		"--topic", "after_the_coordinator", "--partitions", "3", "--replication-factor", "3"); err != nil {
		return err
	}
	if err := t.awaitInSync(ctx, firstTopicName, topicName, "after_the_coordinator"); err != nil {
		return err
	}
	return t.checkTraffic(ctx)
}

func (t *tutorial) endEverything(ctx context.Context) error {
	before, err := t.listTopics(ctx)
	if err != nil {
		return err
	}
	for _, n := range append(slices.Clone(t.consumers), t.producer) {
		if err := t.interrupt(ctx, n); err != nil {
			return err
		}
	}
	t.consumers, t.producer = nil, nil
	committed, err := t.committed(ctx)
	if err != nil {
		return err
	}
	for _, n := range t.brokers {
		if err := t.interrupt(ctx, n); err != nil {
			return err
		}
	}
	if t.coordinator != nil {
		if err := t.interrupt(ctx, t.coordinator); err != nil {
			return err
		}
	}
	t.say.text("Nothing runs now.")
	if err := t.startServers(ctx); err != nil {
		return err
	}
	if err := t.awaitInSync(ctx, firstTopicName, topicName); err != nil {
		return err
	}
	if after, err := t.listTopics(ctx); err != nil || after != before {
		return missing(t.servers(), "the topics are %q, and were %q (%v)", after, before, err)
	}
	if err := t.consume(ctx); err != nil {
		return err
	}
	if _, err := t.partitionOf(ctx); err != nil {
		return err
	}
	if after, err := t.committed(ctx); err != nil || after != committed {
		return missing(t.servers(), "the committed offsets are %s, and were %s (%v)", after, committed, err)
	}
	return t.draw(ctx, "")
}

func (t *tutorial) listTopics(ctx context.Context) (string, error) {
	o, err := t.mustRun(ctx, "kafka-topics.sh", "--list", "--bootstrap-server", t.stage.broker(2))
	return strings.Join(strings.Fields(o.text), " "), err
}

// committed returns the offsets that the group has committed, as kafka-consumer-groups shows them.
func (t *tutorial) committed(ctx context.Context) (string, error) {
	o, err := t.describedGroup(ctx)
	if err != nil {
		return "", err
	}
	var offsets []string
	for _, line := range describedMember.FindAllStringSubmatch(o.text, -1) {
		offsets = append(offsets, fmt.Sprintf("%s:%s", line[1], line[2]))
	}
	slices.Sort(offsets)
	if len(offsets) != topicPartitions || strings.Contains(strings.Join(offsets, " "), ":-") {
		return "", missing(t.servers(), "group %s has committed %v, not an offset of each partition", groupName, offsets)
	}
	return strings.Join(offsets, " "), nil
}
