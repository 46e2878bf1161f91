package rebuild

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
)

// describeLosses lists what the new metadata lacks, the most serious losses first.
func (b *builder) describeLosses() {
	ofTopics := b.Losses
	b.Losses = nil
	if b.Image.NumTopics() == 0 && sizeOf(b.Image.Trash()) == 0 {
		b.lose(
			"WARNING: NO TOPIC WAS FOUND, so the cluster will have none. If it had any, a source is missing: add the directories of all brokers with --from.")
	}
	if b.Chosen == nil {
		b.allIsLost()
	} else {
		b.laterChanges()
		b.otherCopies()
	}
	b.missingSources()
	b.missingLogs()
	b.openTransactions()
	b.Losses = append(b.Losses, ofTopics...)
}

func (b *builder) allIsLost() {
	b.lose("WARNING: ALL ACLS ARE LOST. %s", b.withoutACLs())
	b.lose("WARNING: all SCRAM users and delegation tokens are lost, except users that kafka-storage format has added to this node. " +
		"Clients and nodes that log in with them are locked out. Users in the properties files still work.")
	b.lose(
		"WARNING: all quotas are lost, so no client is limited. All settings that were changed with kafka-configs are lost, so the properties files count again.")
	b.lose(
		"Topics of which no directory was found are lost, and so are partitions above the highest one found of a topic. Keys of such a topic then go to other partitions.")
	b.lose(
		"The levels of metadata.version and of the other features are lost. They become those of a new cluster, which older Kafka brokers may not support.")
}

func (b *builder) withoutACLs() string {
	switch {
	case !b.Authorizer:
		return "This node's properties set no authorizer. If that is so on all nodes, nothing changes."
	case b.AllowEveryone:
		return "With allow.everyone.if.no.acl.found=true EVERY CLIENT MAY READ, WRITE AND DELETE EVERYTHING until you add them again. Keep clients away until then."
	}
	return "Only super.users may do anything until you add them again. That also holds for the nodes themselves."
}

// laterChanges warns about what is lost if the recovery starts from a copy of the metadata that
// lacks the cluster's latest changes.
func (b *builder) laterChanges() {
	c := b.Chosen
	evidence, isOlder := b.evidenceOfLater()
	if evidence == "" {
		return
	}
	b.Differs = true
	if !isOlder {
		b.lose(
			"Changes of topics, settings, ACLs, users and quotas in the last seconds before the metadata was lost may be missing: %s, but the best copy ends at offset %d. "+
				"Brokers write that file only when one of those changes, so the rest is most likely about leaders, and is not needed.",
			evidence, c.Image.Offset())
		return
	}
	b.lose(
		"WARNING: THE BEST COPY IS OLDER THAN THE CLUSTER WAS: %s, but the copy ends at offset %d (%s). If another node or a backup has a later one, add it with --from.",
		evidence, c.Image.Offset(), timeOf(c.ChangedMs))
	text := "WARNING: later changes of ACLs, users, quotas and settings are lost. Access and passwords that were revoked since work again, and those that were granted since do not."
	if b.Authorizer && b.AllowEveryone {
		text += " With allow.everyone.if.no.acl.found=true a topic or group whose ACLs are lost IS OPEN TO EVERY CLIENT."
	}
	b.lose("%s", text)
}

// evidenceOfLater looks for a node that has seen newer metadata than the copy being recovered. It
// describes what that node has seen, or returns "".
//
// isOlder reports whether the copy may lack important changes. It is false for a broker's snapshot
// file that probably lacks only leader changes.
func (b *builder) evidenceOfLater() (evidence string, isOlder bool) {
	c := b.Chosen
	isBrokersFile := slices.ContainsFunc(b.Directories, func(d *Directory) bool {
		return c.Kind == SnapshotFile && c.Directory == d.ID && !d.ID.IsZero()
	})
	for _, d := range b.Directories {
		r := c.relationTo(d)
		// A node may have seen a metadata log that diverges from the one being recovered. Ignore
		// the divergence if the node has no partitions: a dedicated controller may have seen
		// records that no broker has acted on.
		if r == behind || r == forked && b.hasPartitions(d.NodeID) {
			evidence = fmt.Sprintf("node %d has seen offset %d (%s)", d.NodeID, d.Seen.Offset, timeOf(d.Seen.TimestampMs))
			switch {
			case r == forked:
				evidence += " of another history"
			case d.BrokerEpoch > d.Seen.Offset:
				evidence = fmt.Sprintf("broker %d has registered at offset %d", d.NodeID, d.BrokerEpoch)
			}
			if !isBrokersFile || r == forked || unknownTopics(b.Evidence, c) > 0 {
				return evidence, true
			}
		}
		b.Differs = b.Differs || r == forked
	}
	if evidence != "" {
		return evidence, false
	}
	if n := unknownTopics(b.Evidence, c); n > 0 && !c.isConfirmedByAll(b.Evidence) {
		return "the directories have " + words.Count(n, "topic") + " that it does not know", true
	}
	for _, d := range b.Directories {
		for _, r := range d.Replicas {
			t := b.base.TopicByID(r.TopicID)
			if t != nil && int(r.Partition) < len(t.Partitions) && r.Partition >= 0 &&
				r.LatestEpoch > t.Partitions[r.Partition].LeaderEpoch {
				return fmt.Sprintf("%s-%d in %s has the later leader epoch %d", r.Topic, r.Partition, d.Path, r.LatestEpoch), !isBrokersFile
			}
		}
	}
	return "", false
}

// otherCopies warns if an unused copy of the metadata contains something that the recovered
// metadata lacks. It skips copies that are just earlier states of the chosen copy. It also warns if
// the chosen copy is damaged.
func (b *builder) otherCopies() {
	for _, c := range b.ranked[1:] {
		if c.Kind == SetAsideLog && !b.lent[c] || b.Chosen.includes(c) {
			continue
		}
		if lacking := b.onlyIn(c.Image); len(lacking) > 0 {
			b.lose("%s differs from the result. Not taken from it: %s. If that is the right copy, name it with --prefer.",
				c.Path, strings.Join(lacking, "; "))
		}
	}
	if c := b.Chosen; c.isDamaged() {
		b.lose(
			"WARNING: the best copy is damaged, and is used up to offset %d (%s). Later changes that it had are lost. If another node has a whole copy, add it with --from.",
			c.Image.Offset(), timeOf(c.ChangedMs))
	}
}

func (b *builder) onlyIn(other *metadata.Image) (lacking []string) {
	var topics, users, settings []string
	var acls, quotas int
	for t := range other.Topics() {
		if b.Image.TopicByID(t.ID) == nil && !slices.Contains(b.Chosen.Deleted, t.ID) {
			topics = append(topics, t.Name)
		}
	}
	for r := range other.ACLs() {
		if b.Image.ACL(r.ID) == nil {
			acls++
		}
	}
	for r := range other.ScramCredentials() {
		if own := b.Image.ScramCredential(r.Mechanism, r.Name); own == nil || !slices.Equal(own.StoredKey, r.StoredKey) {
			users = append(users, r.Name)
		}
	}
	for q := range other.Quotas() {
		if own := b.Image.Quota(q.Entity); own == nil || !maps.Equal(own.Values, q.Values) {
			quotas++
		}
	}
	for r, values := range other.Configs() {
		isTaken := maps.Equal(values, b.Image.Config(r.Kind, r.Name)) || maps.Equal(values, b.base.Config(r.Kind, r.Name))
		if !isTaken && (r.Kind != metadata.TopicConfig || b.Image.Topic(r.Name) != nil) {
			settings = append(settings, strings.TrimSpace(strings.ToLower(r.Kind.String())+" "+r.Name))
		}
	}
	for _, part := range []struct {
		count int
		text  string
	}{
		{len(topics), words.Named("topic", topics)}, {acls, words.Count(acls, "ACL")},
		{len(users), "the passwords of " + words.Named("user", users)},
		{quotas, words.Count(quotas, "quota")}, {len(settings), "the settings of " + strings.Join(settings, ", ")},
	} {
		if part.count > 0 {
			lacking = append(lacking, part.text)
		}
	}
	return lacking
}

// missingSources warns about brokers and log directories that are known to exist, but were not
// given to the recovery as input.
func (b *builder) missingSources() {
	const cost = "Topics and replicas that only they know are set aside when they start, and are not served. " +
		"A topic whose deletion only they know comes back, and a transaction that was open in it may be aborted although it was committed."
	switch {
	case len(b.Unseen) > 0:
		b.lose("Not seen: %s. They may know later changes of the metadata, which are lost. %s If their disks exist, add them with --from.",
			words.Named("broker", b.Unseen), cost)
	case b.Chosen == nil:
		b.lose("WARNING: no source shows which brokers the cluster has. Seen: %s. If there are others, add them with --from. %s",
			words.Named("node", slices.Sorted(maps.Keys(b.seen))), cost)
	}
	given := map[metadata.UUID]bool{}
	for _, d := range b.Directories {
		given[d.ID] = true
	}
	for _, d := range b.Directories {
		for _, s := range d.Siblings {
			if !given[s.ID] {
				given[s.ID] = true
				b.lose("Not seen: the directory that node %d had at %s. If that disk exists, mount it or add it with --from.",
					d.NodeID, s.Path)
			}
		}
	}
}

// missingLogs warns about each partition for which no log was found, if either of these is true:
//   - The recovery has searched every broker that has a replica of the partition.
//   - The partition is missing from the surviving metadata too.
func (b *builder) missingLogs() {
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		t := b.topics[name]
		found := map[int32]bool{}
		for _, l := range t.logs {
			found[l.Partition] = true
		}
		known := b.base.TopicByID(t.id)
		var gone, elsewhere []int32
		for i, p := range t.partitions {
			switch {
			case found[int32(i)]:
			case !slices.ContainsFunc(p.Replicas, func(id int32) bool { return !b.seen[id] }):
				gone = append(gone, int32(i))
			case known == nil || i >= len(known.Partitions):
				elsewhere = append(elsewhere, int32(i))
			}
		}
		if len(gone) > 0 {
			b.lose(
				"WARNING: no directory has %s of topic %s. Either the topic was deleted later, or its records are on a disk that was not given, or they are lost. "+
					"Such a partition stays offline if its broker knows of the loss, and begins empty otherwise.",
				words.Named("partition", gone), name)
		}
		if len(elsewhere) > 0 {
			b.lose("No directory has %s of topic %s. They wait for the brokers that were not seen.",
				words.Named("partition", elsewhere), name)
		}
	}
}
