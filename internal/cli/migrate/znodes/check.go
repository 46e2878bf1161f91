package znodes

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/cli/migrate/kafka3"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/node/standby"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/setup"
)

// check reports the obstacles to a migration that it finds in the znodes, and in one broker's
// settings and log directories.
func (r *run) check(ctx context.Context, clusterID string) (*conversion, error) {
	znodes, err := r.m.Read(ctx, nil)
	if err != nil {
		return nil, err
	}
	c := convert(znodes, r.settings, nil)
	for _, err := range standby.CheckDirs(vfs.OS{}, r.settings, clusterID) {
		c.problem("log.dirs", "%v", err)
	}
	r.checkTopicIDs(c)
	r.checkStore(c)
	static := r.settings.Static()
	for _, text := range kafka3.OfFile(static, r.warnings) {
		c.note(r.file, "%s", text)
	}
	// Require protocol version 2.8, which introduced topic ids. Moreover, leaders before 2.7 change
	// their ISRs without the controller, so fencing the controller would not freeze the ISRs.
	var major, minor int
	protocol := r.settings.String("inter.broker.protocol.version")
	if _, err := fmt.Sscanf(protocol, "%d.%d", &major, &minor); err == nil && slices.Compare([]int{major, minor}, []int{2, 8}) < 0 {
		c.problem(r.file, "inter.broker.protocol.version=%s is too old; restart Apache Kafka's brokers with 2.8 or later", protocol)
	}
	isSet := func(name string) bool {
		return static[name] != "" || c.image.Config(metadata.BrokerConfig, "")[name] != ""
	}
	c.notes = append(c.notes, kafka3.Notes(isSet)...)
	r.say("Cluster %s has %s.", clusterID, c.summary())
	return c, r.report(c)
}

// checkStore reports tiered storage settings that would prevent gregor from starting. It sends no
// request to the object store.
func (r *run) checkStore(c *conversion) {
	if !r.settings.HasTiering() {
		return
	}
	storage, err := setup.FromValues(r.settings, setup.Options{FS: vfs.OS{}, Getenv: os.Getenv})
	if err == nil {
		err = storage.Store.Close()
	}
	if err != nil {
		c.problem(r.file, "%v", err)
	}
}

// checkTopicIDs finds logs whose topic id differs from ZooKeeper's, which gregor would treat as
// stray. Kafka's tools before 2.8 drop the topic id when they write a topic's znode, and the next
// controller assigns a new id (KAFKA-14190).
func (r *run) checkTopicIDs(c *conversion) {
	for _, dir := range r.settings.LogDirs() {
		for t := range c.image.Topics() {
			for i := range t.Partitions {
				file := filepath.Join(dir, fmt.Sprintf("%s-%d", t.Name, i), logfile.PartitionMetadataFile)
				if text, _ := os.ReadFile(file); len(text) > 0 && !slices.Contains(strings.Fields(string(text)), t.ID.String()) {
					c.problem(file, "ZooKeeper has another topic id, %s; if the records belong to this topic, write that id into the file",
						t.ID)
				}
			}
		}
	}
}

// report prints the problems that block the migration, and the notes that have not been printed
// before.
func (r *run) report(c *conversion) error {
	if r.noted == nil {
		r.noted = map[string]bool{}
	}
	for _, text := range c.notes {
		if !r.noted[text] {
			r.noted[text] = true
			r.say("  note: %s", tool.Cell(text))
		}
	}
	for _, text := range c.problems {
		r.say("  PROBLEM: %s", tool.Cell(text))
	}
	if len(c.problems) > 0 {
		return fmt.Errorf("the cluster cannot be migrated yet: solve the %s above", words.Count(len(c.problems), "problem"))
	}
	return nil
}

func (c *conversion) summary() string {
	i, settings := c.image, 0
	for _, values := range i.Configs() {
		settings += len(values)
	}
	return strings.Join([]string{
		words.Count(len(c.brokers), "broker"), words.Count(i.NumTopics(), "topic"),
		words.Count(i.NumPartitions(), "partition"), words.Count(settings, "setting"),
		words.Count(count(i.Quotas()), "quota"),
		words.Count(count(i.ScramCredentials()), "SCRAM credential"), words.Count(count(i.ACLs()), "ACL"),
		words.Count(count(i.DelegationTokens()), "delegation token"),
	}, ", ")
}

func count[T any](items iter.Seq[T]) int { return len(slices.Collect(items)) }
