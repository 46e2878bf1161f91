package doctor

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// Targets are what a finding means, for a program that leads the user there. A name may occur more than once.
type Targets struct {
	Partitions                   []ident.TopicPartition
	Brokers                      []int32 // with all that they have
	Topics, Groups, Transactions []string
}

// affected is what a finding means, in lines for people and as targets.
type affected struct {
	lines []string
	Targets
}

func affectedTopics(names []string) affected { return affected{names, Targets{Topics: names}} }

// addPartition adds a partition. Its line is its name, followed by the detail.
func (a *affected) addPartition(p ident.TopicPartition, detail string) {
	a.lines = append(a.lines, p.String()+detail)
	a.Partitions = append(a.Partitions, p)
}

// addSubject adds the partition, topic or group that the subject of a node's problem names, if it names one.
func (t *Targets) addSubject(f *facts, kind health.Kind, subject string) {
	var group string
	_, notGroup := fmt.Sscanf(subject, "group %q", &group)
	dash := strings.LastIndex(subject, "-")
	index, err := strconv.ParseInt(subject[dash+1:], 10, 32)
	switch {
	case notGroup == nil:
		t.Groups = append(t.Groups, group)
	case kind == health.GroupBlocked:
		t.Groups = append(t.Groups, subject)
	case dash > 0 && err == nil && f.topic(subject[:dash]) != nil:
		t.Partitions = append(t.Partitions, at(subject[:dash], int32(index)))
	case f.topic(subject) != nil:
		t.Topics = append(t.Topics, subject)
	}
}
