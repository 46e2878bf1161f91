package doctor

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// Targets lists the resources that a finding affects, so that the console can link to them. A name
// may occur more than once.
type Targets struct {
	Partitions                   []ident.TopicPartition
	Brokers                      []int32 // A listed broker implies all its partitions.
	Topics, Groups, Transactions []string
}

// affected lists the resources that a finding affects, both as display lines and as Targets.
type affected struct {
	lines []string
	Targets
}

func affectedTopics(names []string) affected { return affected{names, Targets{Topics: names}} }

// addPartition records p as affected, and adds a display line with its name and the given detail.
func (a *affected) addPartition(p ident.TopicPartition, detail string) {
	a.lines = append(a.lines, p.String()+detail)
	a.Partitions = append(a.Partitions, p)
}

// addSubject adds the partition, topic or group that a health problem is about, if any. It parses
// the problem's subject, which is a text such as "orders-0".
func (t *Targets) addSubject(f *facts, kind health.Kind, subject string) {
	var group string
	_, notGroup := fmt.Sscanf(subject, "group %q", &group)
	dash := strings.LastIndex(subject, "-")
	index, err := strconv.ParseInt(subject[dash+1:], 10, 32)
	switch {
	case notGroup == nil:
		t.Groups = append(t.Groups, group)
	case kind == health.MirrorIncomplete, kind == health.MirrorSkips, kind == health.MirrorPaused:
		// The subject is a mirror, which may have the name of a topic.
	case kind == health.GroupBlocked:
		t.Groups = append(t.Groups, subject)
	case dash > 0 && err == nil && f.topic(subject[:dash]) != nil:
		t.Partitions = append(t.Partitions, at(subject[:dash], int32(index)))
	case f.topic(subject) != nil:
		t.Topics = append(t.Topics, subject)
	}
}
