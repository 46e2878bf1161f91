package trash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// leaderTimeout is how long the command waits for the leaders of a restored topic.
const leaderTimeout = 30 * time.Second

func buildRestore(f *tool.Flags) tool.Action {
	f.About = "Brings a deleted topic back with its records, offsets, settings, remote segments and the positions of its groups.\n" +
		"Of several topics of one name it takes the one that was deleted last. Without --execute it only checks."
	f.Examples = []string{
		"gregor trash restore orders --bootstrap-server localhost:9092 --execute",
		"gregor trash restore orders --as orders-old --bootstrap-server localhost:9092 --execute",
	}
	o := newOptions(f)
	as := f.String("as", "name", "The name that the topic gets, if not its own.")
	settings := f.String("config", "name=value", "A setting that the topic gets instead of the one that it had.").Repeatable()
	acceptLoss := f.Switch("accept-loss",
		"Restore what is left of partitions of which no broker has all records any more, and abort the transactions whose result is unknown.")
	execute := f.Switch("execute", "Restore the topic.")
	return func(ctx context.Context, streams tool.IO) error {
		if len(f.Rest) == 0 && !o.id.Seen() {
			return tool.Usagef("Name the topic to restore. gregor trash list shows the deleted topics")
		}
		if len(f.Rest) > 0 && metadata.ValidateTopicName(f.Rest[0]) != nil {
			return tool.Usagef("%q is not the name of a topic. Restore one topic at a time", tool.HideSecret(f.Rest[0]))
		}
		if as.Seen() && as.Value() == "" {
			return tool.Usagef("Option as is empty, but must be the name of a topic")
		}
		r := trash.Request{Name: as.Value(), Settings: map[string]string{}, AcceptLoss: acceptLoss.Seen(), ValidateOnly: !execute.Seen()}
		for _, setting := range settings.Values() {
			name, value, found := strings.Cut(setting, "=")
			if !found {
				return tool.Usagef("Option config is %q, but must be name=value", tool.HideSecret(setting))
			}
			r.Settings[name] = value
		}
		return o.run(ctx, streams, func(s *session) error { return s.restore(ctx, r) })
	}
}

func (s *session) restore(ctx context.Context, r trash.Request) error {
	t := s.topics[0]
	r.ID, r.Name = t.ID, cmp.Or(r.Name, t.Name)
	s.printTopics()
	if len(s.topics) > 1 {
		s.say("This takes the first one, which was deleted last. Choose another one with --id.")
	}
	if t.Restored && (!r.AcceptLoss || r.Name != t.Name || len(r.Settings) > 0) {
		return waitsForTransactions(t.Name)
	}
	r.EndWait = t.Restored
	if len(t.Running) > 0 && r.Name != t.Name {
		s.say("Transactions are still open in %s. They cannot follow the topic to another name, so the restore aborts them within seconds.",
			partitionsText(t.Running))
	}
	err := trash.Restore(ctx, s.cluster, r)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		if in := s.mirrorOf(ctx, r.Name); in != "" {
			return fmt.Errorf("topic %s already exists as a copy. Restore the deleted one under another name with --as NAME, "+
				"or pause mirror %s, delete the new copy, and choose the old topic with --id", r.Name, in)
		}
		return fmt.Errorf(
			"topic %s already exists; a client may have created it again. Restore the deleted one under another name with --as NAME, or delete the new one first and choose the old one with --id",
			r.Name)
	}
	if err != nil {
		return err
	}
	if r.ValidateOnly {
		s.say("Nothing was changed. Add --execute to restore the topic as %s.", r.Name)
	} else if err := s.finish(ctx, t, r); err != nil {
		return err
	}
	return tool.PrintJSON(s.json, map[string]any{"topic": t, "restoredAs": r.Name, "executed": !r.ValidateOnly})
}

func waitsForTransactions(topic string) error {
	return fmt.Errorf(
		"topic %s is back, but waits for transactions from before its deletion, whose results are unknown. Restore it once more by this name "+
			"with --accept-loss, and without --as and --config. That aborts them, and may hide committed records", topic)
}

// finish waits until the partitions of a restored topic have leaders, and prints the result of the
// restore.
func (s *session) finish(ctx context.Context, t trash.Topic, r trash.Request) error {
	if err := trash.AwaitLeaders(ctx, s.cluster, t, r, leaderTimeout); err != nil {
		// Check whether the topic is waiting for open transactions. If the check fails, return the
		// general error below.
		list, _ := trash.ListWithRestored(ctx, s.cluster)
		if slices.ContainsFunc(list, func(other trash.Topic) bool { return other.ID == t.ID && other.Restored }) {
			return waitsForTransactions(r.Name)
		}
		return fmt.Errorf(
			"topic %s is back, but not all of it is served yet: %w. A partition waits for a replica with all its records, so start its brokers with their disks. "+
				"If those are gone for good, gregor recover --bootstrap-server HOST:PORT shows what is left", r.Name, err)
	}
	s.say("Restored topic %s with %s.", r.Name, words.Count(t.Partitions, "partition"))
	s.reportFewerReplicas(ctx, t, r.Name)
	s.reportCopy(ctx, t, r.Name)
	if len(t.Incomplete) > 0 {
		s.say("Records are missing in %s.", partitionsText(t.Incomplete))
	}
	if len(t.Undecided) > 0 {
		s.say(
			"Transactions without a known result are aborted in %s, unless their coordinators can prove that they run or were committed. The leaders log their producers and offsets.",
			partitionsText(t.Undecided))
	}
	if len(t.Waiting) > 0 {
		s.say("Start the brokers that have %s. Until then there is no leader.", partitionsText(t.Waiting))
	}
	return nil
}

// reportFewerReplicas tells the user if a topic was restored with fewer replicas than it had. It
// ignores errors, because the restore has already succeeded.
func (s *session) reportFewerReplicas(ctx context.Context, t trash.Topic, name string) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	resp, err := request.Metadata(ctx, s.cluster, name)
	if err != nil || len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 {
		return
	}
	replicas := 0
	for _, p := range resp.Topics[0].Partitions {
		replicas += len(p.Replicas)
	}
	if replicas < t.Replicas {
		s.say(
			"It has %s instead of %d: brokers were unregistered, and no suitable one is left. Add replicas with kafka-reassign-partitions.",
			words.Count(replicas, "replica"), t.Replicas)
	}
}

// reportCopy tells the user what the read-only copy of a mirror has lost with its deletion.
func (s *session) reportCopy(ctx context.Context, t trash.Topic, name string) {
	switch in := s.mirrorOf(ctx, name); {
	case in == "":
	case name != t.Name:
		s.say("It is a read-only copy in mirror %s, and cannot follow the source under its new name. Open it with: %s",
			in, words.Command("gregor", "mirror", "failover", in, "--topics", name, "--bootstrap-server", "HOST:PORT", "--execute"))
	default:
		s.say("It is a copy in mirror %s, and its copied permissions were removed with it. The mirror copies them again "+
			"from the source. If the source is gone, add them with kafka-acls.", in)
	}
}

// mirrorOf returns the mirror in which a topic is a read-only copy, or "". It ignores errors,
// because the answer only adds advice.
func (s *session) mirrorOf(ctx context.Context, topic string) string {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	a, _ := mirror.Ask(ctx, s.cluster, mirror.Question{Kind: mirror.AskStatus, Topics: []string{topic}})
	for _, m := range a.Mirrors {
		if len(m.Topics) > 0 && !m.Topics[0].IsOpen() {
			return m.Name
		}
	}
	return ""
}
