package balance

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"gregor/internal/admin/balance/plan"
)

// anyDir lets the broker choose the directory of a new replica, and leaves an old replica where it
// is.
const anyDir = "any"

// reassignment is one partition's entry in the JSON input of kafka-reassign-partitions.
type reassignment struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Replicas  []int32  `json:"replicas"`
	LogDirs   []string `json:"log_dirs"`
}

// printJSON prints the plan if --output json asks for it.
func (s *session) printJSON(p *plan.Plan) error {
	if s.json == nil {
		return nil
	}
	return writePlan(s.json, p)
}

// writePlan writes the plan as JSON, with one partition per line so that the file is easy to edit.
func writePlan(to io.Writer, p *plan.Plan) error {
	w := bufio.NewWriter(to)
	fmt.Fprint(w, `{"version":1,"partitions":[`)
	for i, m := range p.Moves {
		line, err := json.Marshal(reassignmentOf(m))
		if err != nil {
			return err
		}
		separator := ","
		if i == len(p.Moves)-1 {
			separator = "\n"
		}
		fmt.Fprintf(w, "\n  %s%s", line, separator)
	}
	fmt.Fprintln(w, "]}")
	return w.Flush()
}

// reassignmentOf converts a move to the JSON of kafka-reassign-partitions. Replicas that do not
// move get the log directory "any". For an explicit directory, that tool would contact the broker,
// and fail if it is down.
func reassignmentOf(m plan.Move) reassignment {
	r := reassignment{Topic: m.Topic, Partition: m.Partition}
	for _, place := range m.To {
		dir := place.Dir
		if dir == "" || slices.Contains(m.From, place) {
			dir = anyDir
		}
		r.Replicas = append(r.Replicas, place.Broker)
		r.LogDirs = append(r.LogDirs, dir)
	}
	return r
}
