package plan

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	controller "gregor/internal/controller/placement"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	gib = 1 << 30
)

// failer is what testing.T and rapid.T have in common.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// newCluster returns a cluster with one broker for each rack name, numbered from 1. Each has one
// directory of unknown size.
func newCluster(racks ...string) *Cluster {
	c := &Cluster{}
	for _, rack := range racks {
		c.withBroker(rack)
	}
	return c
}

func withoutRacks(brokers int) *Cluster { return newCluster(make([]string, brokers)...) }

func (c *Cluster) withBroker(rack string) *Cluster {
	c.Brokers = append(c.Brokers, Broker{ID: int32(len(c.Brokers) + 1), Rack: rack, Dirs: dirs(1)})
	return c
}

func dirs(n int) []Dir {
	var list []Dir
	for i := range n {
		list = append(list, Dir{Path: "/" + string(rune('a'+i)), Total: Unknown, Free: Unknown})
	}
	return list
}

// withTopic adds a topic. Each partition is a list of replicas, such as "1 2b 3?". The number is
// the broker, a letter picks its directory (b is the second), and ? means out of sync.
func (c *Cluster) withTopic(name string, bytes int64, partitions ...string) *Cluster {
	t := Topic{Name: name, MinISR: 1}
	for _, text := range partitions {
		p := Partition{Bytes: bytes, Leader: Unknown}
		for _, word := range strings.Fields(text) {
			id, _ := strconv.Atoi(strings.TrimRight(word, "abc?"))
			r := Replica{Broker: int32(id), InSync: !strings.HasSuffix(word, "?")}
			if i := strings.IndexAny(word, "abc"); i >= 0 {
				r.Dir = int16(word[i] - 'a')
			}
			if r.InSync && p.Leader == Unknown {
				p.Leader = r.Broker
			}
			p.Replicas = append(p.Replicas, r)
		}
		t.Partitions = append(t.Partitions, p)
	}
	c.Topics = append(c.Topics, t)
	return c
}

func times(n int, partitions ...string) []string { return slices.Repeat(partitions, n) }

// withPlacedTopic adds a topic, and assigns its replicas with the controller's algorithm. On each
// broker, a replica goes to the directory with the fewest replicas.
func (c *Cluster) withPlacedTopic(random *rand.Rand, partitions, factor int, size func() int64, dirCounts map[Place]int) *Cluster {
	var brokers []controller.Broker
	for _, b := range c.Brokers {
		brokers = append(brokers, controller.Broker{ID: b.ID, Rack: b.Rack})
	}
	placer := controller.New(brokers, random.IntN)
	t := Topic{Name: fmt.Sprintf("t%06d", len(c.Topics)), MinISR: 1}
	for range partitions {
		p := Partition{Bytes: size()}
		for _, id := range placer.Place(factor) {
			r := Replica{Broker: id, InSync: true}
			if dirs := c.Brokers[id-1].Dirs; len(dirs) > 1 {
				for i, dir := range dirs {
					if dirCounts[Place{id, dir.Path}] < dirCounts[Place{id, dirs[r.Dir].Path}] {
						r.Dir = int16(i)
					}
				}
				dirCounts[Place{id, dirs[r.Dir].Path}]++
			}
			p.Replicas = append(p.Replicas, r)
		}
		p.Leader = p.Replicas[0].Broker
		t.Partitions = append(t.Partitions, p)
	}
	c.Topics = append(c.Topics, t)
	return c
}

// sizesBetween returns a generator of random sizes with a log-uniform distribution.
func sizesBetween(random *rand.Rand, least, most float64) func() int64 {
	return func() int64 { return int64(least * math.Pow(most/least, random.Float64())) }
}

// withDisks puts each log directory on its own disk, which holds only that directory's replicas.
// The totals are the disk sizes, in order. The last size applies to all remaining directories.
func (c *Cluster) withDisks(totals ...int64) *Cluster {
	for i, load := range Loads(c) {
		for j, dir := range load.Dirs {
			c.Brokers[i].Dirs[j].Total = totals[0]
			c.Brokers[i].Dirs[j].Free = totals[0] - dir.Bytes
			if len(totals) > 1 {
				totals = totals[1:]
			}
		}
	}
	return c
}

func (c *Cluster) clone() *Cluster {
	clone := &Cluster{Brokers: slices.Clone(c.Brokers), Topics: slices.Clone(c.Topics)}
	for i := range clone.Brokers {
		clone.Brokers[i].Dirs = slices.Clone(clone.Brokers[i].Dirs)
	}
	for i := range clone.Topics {
		partitions := slices.Clone(clone.Topics[i].Partitions)
		for p := range partitions {
			partitions[p].Replicas = slices.Clone(partitions[p].Replicas)
		}
		clone.Topics[i].Partitions = partitions
	}
	return clone
}

func (c *Cluster) partition(m Move) *Partition {
	i := slices.IndexFunc(c.Topics, func(t Topic) bool { return t.Name == m.Topic })
	return &c.Topics[i].Partitions[m.Partition]
}

// after returns a copy of the cluster with the replica moves applied. It treats each log directory
// as a separate file system.
func (c *Cluster) after(moves []Move) *Cluster {
	next := c.clone()
	for _, move := range moves {
		p := next.partition(move)
		var replicas []Replica
		for _, place := range move.To {
			r := Replica{Broker: place.Broker, InSync: true}
			if i := indexOfBroker(p.Replicas, place.Broker); i >= 0 {
				r = p.Replicas[i]
			}
			if place.Dir != "" {
				r.Dir = int16(place.Dir[1] - 'a')
			}
			replicas = append(replicas, r)
		}
		p.Replicas = replicas
		p.Leader = Unknown
		if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.InSync }); i >= 0 {
			p.Leader = replicas[i].Broker
		}
	}
	before := Loads(c)
	for i, load := range Loads(next) {
		for j, dir := range load.Dirs {
			if dir.Free != Unknown && !c.Brokers[i].Down && !c.Brokers[i].Dirs[j].Offline {
				next.Brokers[i].Dirs[j].Free -= dir.Bytes - before[i].Dirs[j].Bytes
			}
		}
	}
	return next
}

func mustMake(t failer, c *Cluster, g Goal) *Plan {
	t.Helper()
	p, err := Make(c, g)
	if err != nil {
		t.Fatalf("the goal %+v was refused: %v", g, err)
	}
	return p
}

// mustSolve is like mustMake, but passes the model to the callback before the search, and returns
// it afterwards.
func mustSolve(t failer, c *Cluster, g Goal, prepare func(*model)) (*model, *Plan) {
	t.Helper()
	m, err := newModel(c, g)
	if err != nil {
		t.Fatalf("the goal %+v was refused: %v", g, err)
	}
	prepare(m)
	p, err := m.solve()
	if err != nil {
		t.Fatalf("the goal %+v was refused: %v", g, err)
	}
	return m, p
}

func mustRefuse(t failer, c *Cluster, g Goal, words ...string) {
	t.Helper()
	p, err := Make(c, g)
	var refusal *Refusal
	if !errors.As(err, &refusal) {
		t.Fatalf("got the plan %+v and the error %v, want a refusal", p, err)
	}
	for _, word := range words {
		if !strings.Contains(refusal.Reason, word) {
			t.Fatalf("the refusal %q does not say %q", refusal.Reason, word)
		}
	}
}

// column extracts one number from each broker's Load, such as its replica count.
func column(loads []Load, of func(Load) int) []int {
	var numbers []int
	for _, load := range loads {
		numbers = append(numbers, of(load))
	}
	return numbers
}

func replicasIn(l Load) int { return l.Replicas }
func leadersIn(l Load) int  { return l.Leaders }
func mibIn(l Load) int      { return int(l.Bytes / mib) }

func spread(numbers []int) int { return slices.Max(numbers) - slices.Min(numbers) }

func (c *Cluster) String() string {
	var text strings.Builder
	for _, b := range c.Brokers {
		fmt.Fprintf(&text, "%+v\n", b)
	}
	for _, t := range c.Topics {
		for i, p := range t.Partitions {
			fmt.Fprintf(&text, "%s-%d %v\n", t.Name, i, p)
		}
	}
	return text.String()
}
