package replicas

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// replicaDirs are the log directories of one replica on its broker.
type replicaDirs struct {
	current string // empty if the replica is in no online directory
	future  string // the target directory of a running move, or empty
}

// dirsOf asks the brokers that are up for the directories of replicas.
func (c *reassigner) dirsOf(ctx context.Context, replicas []topicReplica) (map[topicReplica]replicaDirs, error) {
	found := map[topicReplica]replicaDirs{}
	if len(replicas) == 0 {
		return found, nil
	}
	if c.Direct {
		return nil, errors.New("only the brokers know their log directories: use --bootstrap-server")
	}
	up, err := c.BrokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	byBroker := map[int32][]ident.TopicPartition{}
	for _, r := range replicas {
		if slices.Contains(up, r.broker) {
			byBroker[r.broker] = append(byBroker[r.broker], r.TopicPartition)
		}
	}
	for broker, partitions := range byBroker {
		slices.SortFunc(partitions, ident.TopicPartition.Compare)
		dirs, err := describeLogDirs(ctx, c.Seeds, broker, request.NewDescribeLogDirs(partitions...))
		if err != nil {
			return nil, err
		}
		for _, tp := range partitions {
			found[topicReplica{tp, broker}] = replicaDirs{}
		}
		for _, d := range dirs {
			for _, p := range d.Partitions {
				r := topicReplica{p.TopicPartition, broker}
				at, wanted := found[r]
				switch {
				case !wanted || d.Error != nil:
					continue
				case p.IsFuture:
					at.future = d.LogDir
				default:
					at.current = d.LogDir
				}
				found[r] = at
			}
		}
	}
	return found, nil
}

// currentDirs returns the log directory of each replica in an assignment. It omits replicas on
// brokers that are down.
func (c *reassigner) currentDirs(ctx context.Context, a assignment) (map[topicReplica]string, error) {
	var replicas []topicReplica
	for tp, brokers := range a {
		for _, broker := range brokers {
			replicas = append(replicas, topicReplica{tp, broker})
		}
	}
	found, err := c.dirsOf(ctx, replicas)
	if err != nil {
		return nil, err
	}
	dirs := map[topicReplica]string{}
	for r, at := range found {
		dirs[r] = at.current
	}
	return dirs, nil
}

// These are the states of a move between log directories.
const (
	moveActive         = "moving"
	moveCompleted      = "completed"
	moveCancelled      = "not-moving"       // The replica is outside the target directory, and not moving.
	moveMissingDir     = "no-live-log-dir"  // The replica is in no online directory.
	moveMissingReplica = "no-such-replica"  // The replica's broker is down.
	moveElsewhere      = "moving-elsewhere" // The replica is moving, but not to the target directory.
)

// moveState is the status of one move between log directories, for both text and JSON output.
type moveState struct {
	ident.TopicPartition
	Broker  int32  `json:"broker"`
	State   string `json:"state"`
	Current string `json:"currentLogDir,omitempty"`
	Future  string `json:"futureLogDir,omitempty"`
	Target  string `json:"targetLogDir"`
}

func (m moveState) replica() topicReplica { return topicReplica{m.TopicPartition, m.Broker} }

func (m moveState) done() bool { return m.State != moveActive && m.State != moveElsewhere }

// strays reports whether the replica is neither in the target directory nor on its way there.
func (m moveState) strays() bool { return m.State != moveActive && m.State != moveCompleted }

func (m moveState) String() string {
	switch m.State {
	case moveMissingDir:
		return fmt.Sprintf(
			"Partition %s is not found in any live log dir on broker %d. There is likely an offline log directory on the broker.",
			m.TopicPartition, m.Broker)
	case moveMissingReplica:
		return fmt.Sprintf("Partition %s cannot be found in any live log directory on broker %d.", m.TopicPartition, m.Broker)
	case moveActive:
		return fmt.Sprintf("Reassignment of replica %s is still in progress.", m.replica())
	case moveElsewhere:
		return fmt.Sprintf("Partition %s on broker %d is being moved to log dir %s instead of %s.",
			m.TopicPartition, m.Broker, m.Future, m.Target)
	case moveCancelled:
		return fmt.Sprintf("Partition %s on broker %d is not being moved from log dir %s to %s.",
			m.TopicPartition, m.Broker, m.Current, m.Target)
	}
	return fmt.Sprintf("Reassignment of replica %s completed successfully.", m.replica())
}

func moveLines(moves []moveState) []string {
	var lines []string
	for _, m := range moves {
		lines = append(lines, m.String())
	}
	return lines
}

func (c *reassigner) moveStates(ctx context.Context, targets map[topicReplica]string) ([]moveState, error) {
	replicas := sortedReplicas(targets)
	found, err := c.dirsOf(ctx, replicas)
	if err != nil {
		return nil, err
	}
	var moves []moveState
	for _, r := range replicas {
		at, up := found[r]
		m := moveState{TopicPartition: r.TopicPartition, Broker: r.broker, Current: at.current, Future: at.future, Target: targets[r]}
		switch {
		case !up:
			m.State = moveMissingReplica
		case at.current == "":
			m.State = moveMissingDir
		case at.future == m.Target:
			m.State = moveActive
		case at.future != "":
			m.State = moveElsewhere
		case at.current == m.Target:
			m.State = moveCompleted
		default:
			m.State = moveCancelled
		}
		moves = append(moves, m)
	}
	return moves, nil
}
