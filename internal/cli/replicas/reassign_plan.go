package replicas

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
)

// reassignment is a parsed plan file. partitions keeps the order of the file.
type reassignment struct {
	partitions []assignedPartition
	moves      map[topicReplica]string // the target log directory of each replica that names one
}

// assignedPartition is an element of the plan's JSON.
type assignedPartition struct {
	ident.TopicPartition
	Replicas []int32  `json:"replicas"` // the preferred leader first
	LogDirs  []string `json:"log_dirs"` // one per replica; anyDir lets the broker choose
}

// anyDir, as a log directory in a reassignment plan, lets the broker choose the directory.
const anyDir = "any"

// topicReplica names one replica of a partition.
type topicReplica struct {
	ident.TopicPartition
	broker int32
}

func (r topicReplica) String() string { return fmt.Sprintf("%s-%d", r.TopicPartition, r.broker) }

func compareReplicas(a, b topicReplica) int {
	return cmp.Or(cmp.Compare(a.broker, b.broker), ident.TopicPartition.Compare(a.TopicPartition, b.TopicPartition))
}

func sortedReplicas[V any](m map[topicReplica]V) []topicReplica {
	keys := make([]topicReplica, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, compareReplicas)
	return keys
}

func readReassignment(path string) (*reassignment, error) {
	file, err := input.ReadJSON(path)
	if err != nil {
		return nil, err
	}
	return parseReassignment(file)
}

func parseReassignment(file input.Object) (*reassignment, error) {
	if err := file.Version(); err != nil {
		return nil, err
	}
	items, err := file.Objects("partitions")
	if err != nil {
		return nil, err
	}
	plan := &reassignment{moves: map[topicReplica]string{}}
	for _, item := range items {
		p, err := parseAssignedPartition(item)
		if err != nil {
			return nil, err
		}
		plan.partitions = append(plan.partitions, p)
		for i, dir := range p.LogDirs {
			if dir != anyDir {
				plan.moves[topicReplica{p.TopicPartition, p.Replicas[i]}] = dir
			}
		}
	}
	return plan, nil
}

func parseAssignedPartition(item input.Object) (p assignedPartition, err error) {
	if p.TopicPartition, err = item.Partition(); err != nil {
		return p, err
	}
	replicas, err := item.Field("replicas")
	if err != nil {
		return p, err
	}
	if p.Replicas, err = input.ListOf(replicas, input.Value.Int); err != nil {
		return p, err
	}
	dirs, ok, err := item.Optional("log_dirs")
	if err != nil {
		return p, err
	}
	if !ok {
		p.LogDirs = slices.Repeat([]string{anyDir}, len(p.Replicas))
		return p, nil
	}
	if p.LogDirs, err = input.ListOf(dirs, planDir); err != nil {
		return p, err
	}
	if len(p.LogDirs) != len(p.Replicas) {
		return p, fmt.Errorf("Size of replicas list [%s] is different from size of log dirs list [%s] for partition %s",
			tool.Join(p.Replicas, ", "), strings.Join(p.LogDirs, ", "), p.TopicPartition)
	}
	return p, nil
}

// planDir parses a log directory in a plan. It must be anyDir or an absolute path, because brokers
// identify their directories by absolute path.
func planDir(v input.Value) (string, error) {
	dir, err := v.Text()
	if err == nil && dir != anyDir && !path.IsAbs(dir) && !strings.Contains(dir, `:\`) {
		err = v.Errorf("%s is not a log directory: write \"any\" or an absolute path", v)
	}
	return dir, err
}

// check validates a plan before it is executed.
func (plan *reassignment) check() error {
	if len(plan.partitions) == 0 {
		return errors.New("Partition reassignment list cannot be empty")
	}
	var repeated []string
	for _, p := range plan.partitions {
		if len(p.Replicas) == 0 {
			return errors.New("Partition replica list cannot be empty")
		}
		if twice := tool.Duplicates(p.Replicas); twice != nil {
			repeated = append(repeated, fmt.Sprintf("%s contains multiple entries for %s", p.TopicPartition, tool.Join(twice, ",")))
		}
	}
	if twice := tool.Duplicates(plan.names()); twice != nil {
		return fmt.Errorf("Partition reassignment contains duplicate topic partitions: %s", tool.Join(twice, ","))
	}
	if repeated != nil {
		return fmt.Errorf("Partition replica lists may not contain duplicate entries: %s", strings.Join(repeated, ". "))
	}
	return nil
}

// names returns the plan's partitions, in order of topic and id.
func (plan *reassignment) names() []ident.TopicPartition {
	var names []ident.TopicPartition
	for _, p := range plan.partitions {
		names = append(names, p.TopicPartition)
	}
	slices.SortFunc(names, ident.TopicPartition.Compare)
	return names
}

func (plan *reassignment) topics() []string {
	var topics []string
	for _, p := range plan.names() {
		topics = append(topics, p.Topic)
	}
	return slices.Compact(topics)
}

// assignment maps partitions to the broker ids of their replicas.
type assignment map[ident.TopicPartition][]int32

func (plan *reassignment) assignment() assignment {
	a := assignment{}
	for _, p := range plan.partitions {
		a[p.TopicPartition] = p.Replicas
	}
	return a
}

// planFile is the JSON format of --reassignment-json-file.
type planFile struct {
	Version    int                 `json:"version"`
	Partitions []assignedPartition `json:"partitions"`
}

// file converts an assignment to the plan file format, with the log directories from dirs where
// known.
func (a assignment) file(dirs map[topicReplica]string) planFile {
	file := planFile{1, []assignedPartition{}}
	for _, tp := range ident.SortedPartitions(a) {
		p := assignedPartition{tp, a[tp], make([]string, len(a[tp]))}
		for i, broker := range a[tp] {
			p.LogDirs[i] = cmp.Or(dirs[topicReplica{tp, broker}], anyDir)
		}
		file.Partitions = append(file.Partitions, p)
	}
	return file
}
