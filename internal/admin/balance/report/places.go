package report

import (
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/words"
)

// Row is a broker, or one of its log directories, before and after a plan. A figure that changes
// reads "80 -> 60".
type Row struct {
	Broker   int32
	Dir      string // Dir is empty in the row of the broker itself.
	Rack     string
	State    string // State is "down", "offline", "cordoned" or empty.
	Replicas string
	Leaders  string // Leaders is empty in the row of a directory.
	Size     string
	// Full says how full the file system is. It is empty if that is unknown, or if the row is for a
	// broker with several directories.
	Full string
}

// Rows returns the row for c.Brokers[index]. If the broker has several directories, a row for each
// directory follows.
func Rows(c *plan.Cluster, p *plan.Plan, index int) []Row {
	broker := c.Brokers[index]
	before := p.Before[index]
	after := p.After[index]
	row := Row{
		Broker:   broker.ID,
		Rack:     broker.Rack,
		State:    brokerState(broker),
		Replicas: change(before.Replicas, after.Replicas, strconv.Itoa),
		Leaders:  change(before.Leaders, after.Leaders, strconv.Itoa),
		Size:     change(before.Bytes, after.Bytes, words.Size),
	}
	if len(broker.Dirs) == 1 {
		row.Full = full(broker.Dirs[0], before.Dirs[0], after.Dirs[0])
		return []Row{row}
	}
	rows := []Row{row}
	for d, dir := range broker.Dirs {
		rows = append(rows, Row{
			Broker:   broker.ID,
			Dir:      dir.Path,
			State:    dirState(dir),
			Replicas: change(before.Dirs[d].Replicas, after.Dirs[d].Replicas, strconv.Itoa),
			Size:     change(before.Dirs[d].Bytes, after.Dirs[d].Bytes, words.Size),
			Full:     full(dir, before.Dirs[d], after.Dirs[d]),
		})
	}
	return rows
}

func change[T any](before, after T, format func(T) string) string {
	from := format(before)
	to := format(after)
	if from == to {
		return from
	}
	return from + " -> " + to
}

func full(dir plan.Dir, before, after plan.DirLoad) string {
	if dir.Total <= 0 || before.Free == plan.Unknown || after.Free == plan.Unknown {
		return ""
	}
	return change(before.Free, after.Free, func(free int64) string {
		return fmt.Sprintf("%.0f%%", 100*float64(dir.Total-free)/float64(dir.Total))
	})
}

func brokerState(b plan.Broker) string {
	switch {
	case b.Down:
		return "down"
	case len(b.Dirs) == 1:
		return dirState(b.Dirs[0])
	case len(b.Dirs) > 1 && !slices.ContainsFunc(b.Dirs, func(d plan.Dir) bool { return !d.Cordoned }):
		return "cordoned"
	}
	return ""
}

func dirState(d plan.Dir) string {
	switch {
	case d.Offline:
		return "offline"
	case d.Cordoned:
		return "cordoned"
	}
	return ""
}

// Places formats the source or target replicas of a move, such as "1, 2 (/disk2), 3". It shows a
// directory only for a replica that moves within its broker.
func Places(places, otherSide []plan.Place) string {
	text := ""
	for i, place := range places {
		if i > 0 {
			text += ", "
		}
		text += fmt.Sprint(place.Broker)
		if changesDir(place, otherSide) {
			text += " (" + place.Dir + ")"
		}
	}
	return text
}

// changesDir reports whether otherSide has a replica on the same broker as place, but in a
// different directory.
func changesDir(place plan.Place, otherSide []plan.Place) bool {
	return place.Dir != "" && slices.ContainsFunc(otherSide, func(other plan.Place) bool {
		return other.Broker == place.Broker && other.Dir != "" && other.Dir != place.Dir
	})
}

func hasBroker(places []plan.Place, id int32) bool {
	return slices.ContainsFunc(places, func(p plan.Place) bool { return p.Broker == id })
}
