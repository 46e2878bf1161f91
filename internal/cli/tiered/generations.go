package tiered

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/backup"
)

func buildGenerations(f *tool.Flags) tool.Action {
	f.About = "Lists the generations of the backup in the remote store. A generation is a saved state of the topics' settings, the groups'\n" +
		"offsets and the schemas. Each broker writes its own, and gregor tiered restore --at takes each broker's last one up to\n" +
		"a time. The exit code is 1 if a generation is damaged."
	f.Examples = []string{"gregor tiered generations --bootstrap-server localhost:9092"}
	o := newReadingOptions(f)
	return func(ctx context.Context, io tool.IO) error {
		return o.run(ctx, io, func(s *session) error { return s.generations(ctx) })
	}
}

// generationList is what gregor tiered generations prints.
type generationList struct {
	Generations []generation `json:"generations"`
	// BeforeLosses lists, for each loss of data in the cluster, the time of the last backup before
	// it.
	BeforeLosses []string `json:"beforeLosses"`
	Damaged      []string `json:"damaged"`
}

type generation struct {
	At      string `json:"at"`
	Cluster string `json:"cluster"`
	Broker  int32  `json:"broker"`
	Topics  int    `json:"topics"`
	Offsets int64  `json:"copiedOffsets"`
	Groups  int    `json:"groups"`
	Key     string `json:"key"`
}

func generationOf(f *backup.File, key string) generation {
	g := generation{At: backup.TimeText(f.At), Cluster: f.ClusterID, Broker: f.Broker, Key: key}
	exists := map[backup.ID]bool{}
	for _, t := range f.Topics {
		if t.Deleted.IsZero() {
			exists[t.ID] = true
		}
	}
	g.Topics = len(exists)
	for _, l := range f.Logs {
		if exists[l.Topic] {
			g.Offsets += max(l.Copied-l.Start, 0)
		}
	}
	for _, shard := range f.Shards {
		g.Groups += len(shard.Groups)
	}
	return g
}

func (s *session) readGenerations(ctx context.Context) (generationList, error) {
	list := generationList{Generations: []generation{}, BeforeLosses: []string{}, Damaged: []string{}}
	_, clusters, err := backup.Read(ctx, s.bucket.Store(), s.bucket.Prefix())
	if err != nil {
		return list, err
	}
	for _, c := range clusters {
		for _, loss := range c.Losses {
			list.BeforeLosses = append(list.BeforeLosses, backup.TimeText(loss.Before))
		}
		for _, err := range c.Unreadable {
			list.Damaged = append(list.Damaged, err.Error())
		}
	}
	err = backup.VisitGenerations(ctx, s.bucket.Store(), s.bucket.Prefix(), clusters, func(g backup.Generation, f *backup.File, err error) {
		if err != nil {
			list.Damaged = append(list.Damaged, err.Error())
		} else {
			list.Generations = append(list.Generations, generationOf(f, g.Key(s.bucket.Prefix())))
		}
	})
	slices.SortFunc(list.Generations, func(a, b generation) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Key, b.Key)) })
	slices.Sort(list.BeforeLosses)
	slices.Sort(list.Damaged)
	list.BeforeLosses = slices.Compact(list.BeforeLosses)
	list.Damaged = slices.Compact(list.Damaged)
	return list, err
}

func (s *session) generations(ctx context.Context) error {
	list, err := s.readGenerations(ctx)
	if err != nil {
		return err
	}
	s.say("Store: %s", place(s.bucket.Store().String(), s.bucket.Prefix()))
	rows := [][]string{{"TIME", "CLUSTER", "BROKER", "TOPICS", "COPIED-OFFSETS", "GROUPS"}}
	for _, g := range list.Generations {
		rows = append(rows, []string{
			g.At, g.Cluster, fmt.Sprint(g.Broker), strconv.Itoa(g.Topics), fmt.Sprint(g.Offsets), strconv.Itoa(g.Groups),
		})
	}
	if len(rows) > 1 && s.json == nil {
		s.say("")
		tool.PrintTable(s.text, rows)
	}
	var lines []string
	for _, before := range list.BeforeLosses {
		lines = append(lines,
			"The cluster has lost records, offsets, settings or schemas that a restore with "+words.Command("--at", before)+" brings back.")
	}
	for _, reason := range list.Damaged {
		lines = append(lines, "damaged  "+reason)
	}
	s.sayAll(lines)
	s.say("\nGenerations: %d. Damaged objects: %d.", len(list.Generations), len(list.Damaged))
	err = s.printJSON(list)
	if err == nil && len(list.Damaged) > 0 {
		return tool.Exit(1)
	}
	return err
}
