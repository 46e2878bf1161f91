package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/metadata"
)

func zooKeeperHasOtherCluster(s *situation) *Finding {
	if s.ZooKeeper == nil || s.ZooKeeper.ID == "" || s.clusterID == "" || s.ZooKeeper.ID == s.clusterID {
		return nil
	}
	return because("%s says cluster %s, but ZooKeeper at %s holds cluster %s",
		s.clusterIDFrom, s.clusterID, s.Settings.ZooKeeper.Connect, s.ZooKeeper.ID).
		advise("correct zookeeper.connect or log.dirs; if ZooKeeper has lost its data, restore it, or run %s",
			recoverCommand).orJoinEmpty(s).as(ErrIdentity)
}

// zooKeeperHasNoCluster returns a finding if the data directories belong to a cluster, but
// ZooKeeper contains no cluster. If the broker started, it would create an empty cluster on top of
// its data. Setting cluster.id overrides this check only if the directories have no data.
func zooKeeperHasNoCluster(s *situation) *Finding {
	if s.ZooKeeper == nil || s.ZooKeeper.HasLog && s.ZooKeeper.ID != "" {
		return nil
	}
	var found *Finding
	connect := s.Settings.ZooKeeper.Connect
	switch {
	case s.ZooKeeper.ID == "" && s.past != nil:
		found = because("%s has been part of cluster %s, but ZooKeeper at %s has no cluster",
			s.past.Path, cmp.Or(s.clusterID, "(unknown)"), connect)
	case s.ZooKeeper.ID == "" && s.clusterID != "" && s.Settings.ClusterID == "":
		found = because("%s belongs to cluster %s, but ZooKeeper at %s has no cluster", s.clusterIDFrom, s.clusterID, connect)
	case s.state.hasPast():
		found = because("%s has been part of a cluster, but ZooKeeper at %s has no metadata log in /gregor", s.past.Path, connect)
	default:
		return nil
	}
	return found.advise("correct zookeeper.connect; if ZooKeeper has lost its data, restore it, or run %s", recoverCommand).orBeginAnew(s).
		as(ErrIdentity)
}

// olderZooKeeperDiffers checks at startup whether the metadata in ZooKeeper is older than the
// metadata that this broker has saved. It returns a finding only if the two may differ in topics,
// settings, ACLs, users or quotas. Starting would then silently undo changes, such as the
// revocation of a permission.
//
// If only leaders, epochs and producer ids are outdated, the broker may start, because the replicas
// report their current values to the controller.
func olderZooKeeperDiffers(s *situation) *Finding {
	if s.Settings.ZooKeeper == nil || s.whyOlder() == "" {
		return nil
	}
	var differences []string
	switch {
	case s.MetadataCopy == nil:
		differences = []string{"this broker has no " + MetadataCopyFile + " to compare it with"}
	case s.MetadataCopy.Offset() < s.Disks.epochOfOtherProgram():
		differences = []string{
			"this broker's " + MetadataCopyFile + " is from before the last run, in which an older version has not updated it",
		}
	default:
		differences = differencesOf(s.Metadata, s.MetadataCopy, s.NowMs)
	}
	// Also look for topics that have a partition directory but are missing in ZooKeeper. The
	// broker's saved metadata may lack topics that were created just before the broker stopped.
	for _, d := range s.Disks {
		for _, name := range d.Topics {
			if s.Metadata.Topic(name) == nil && !slices.Contains(differences, missingTopic(name)) {
				differences = append(differences, missingTopic(name))
			}
		}
	}
	if len(differences) == 0 {
		return nil
	}
	return because("the metadata in ZooKeeper at %s is older than what this broker has seen (%s), and differs: %s",
		s.Settings.ZooKeeper.Connect, s.whyOlder(), someOf(differences)).
		advise("put the newest data of ZooKeeper back; if it is lost for good, stop all brokers and run %s", recoverCommand).orBeginAnew(s)
}

func olderZooKeeper(s *situation) *Finding {
	if s.Settings.ZooKeeper == nil || s.whyOlder() == "" {
		return nil
	}
	return because(
		"the metadata in ZooKeeper is older than what this broker has seen (%s), but has the same topics, configurations, ACLs, users and quotas; "+
			"the most complete replica of each partition leads when all of them have started", s.whyOlder())
}

func missingTopic(name string) string { return "topic " + name + " is missing" }

// differencesOf lists the topics, settings, ACLs, users, tokens and quotas that differ between two
// images. It ignores topics that exist only in the current image. They are no sign of data loss,
// because brokers that started earlier may have created them.
func differencesOf(current, known *metadata.Image, nowMs int64) (differences []string) {
	for t := range known.Topics() {
		now := current.TopicByID(t.ID)
		switch {
		case now == nil:
			differences = append(differences, missingTopic(t.Name))
		case !slices.EqualFunc(now.Partitions, t.Partitions,
			func(a, b *metadata.Partition) bool { return slices.Equal(a.Replicas, b.Replicas) }):
			differences = append(differences, "the partitions or replicas of topic "+t.Name)
		}
	}
	now, then := definitionsOf(current, known, nowMs), definitionsOf(known, known, nowMs)
	all := maps.Clone(now)
	maps.Copy(all, then)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if now[name] != then[name] {
			differences = append(differences, name)
		}
	}
	return differences
}

// definitionsOf lists the configurations, ACLs, users, quotas and valid delegation tokens in the
// first image. It omits the configurations of topics that the second image lacks.
//
// The result maps a description, such as `user "alice"`, to the item's content. The content may be
// secret, so show only the description to the operator.
func definitionsOf(image, known *metadata.Image, nowMs int64) map[string]string {
	all := map[string]string{}
	for resource, values := range image.Configs() {
		if len(values) > 0 && (resource.Kind != metadata.TopicConfig || known.Topic(resource.Name) != nil) {
			all[fmt.Sprintf("the configuration of %s %q", resource.Kind, resource.Name)] = fmt.Sprintf("%q", values)
		}
	}
	for acl := range image.ACLs() {
		all[fmt.Sprintf("ACL %s of %s on %q", acl.ID, acl.Principal, acl.ResourceName)] = "exists"
	}
	for user := range image.ScramCredentials() {
		all[fmt.Sprintf("user %q", user.Name)] += fmt.Sprintf("%d:%x ", user.Mechanism, user.StoredKey)
	}
	for token := range image.DelegationTokens() {
		if token.ExpirationTimestamp >= nowMs {
			all[fmt.Sprintf("delegation token %s of %s", token.TokenID, token.Owner)] = fmt.Sprint(token.ExpirationTimestamp)
		}
	}
	for quota := range image.Quotas() {
		name := "the quota of"
		for _, e := range quota.Entity {
			name += " " + e.EntityType
			if e.EntityName != nil {
				name += fmt.Sprintf(" %q", *e.EntityName)
			}
		}
		all[name] = fmt.Sprint(quota.Values)
	}
	return all
}
