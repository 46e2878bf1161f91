package plan

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func rarely(t *rapid.T, label string) bool { return rapid.IntRange(0, 9).Draw(t, label) == 7 }

// drawTroubledCluster draws a cluster with obstacles for the planner. Brokers may be down or have
// no rack. Log directories may be cordoned, full or offline. Replicas may be out of sync or already
// moving.
func drawTroubledCluster(t *rapid.T) *Cluster {
	c := &Cluster{}
	racks := rapid.SampledFrom([][]string{{""}, {"a", "b"}, {"a", "b", "c", ""}}).Draw(t, "racks")
	var ids []int32
	for i := range rapid.IntRange(1, 7).Draw(t, "brokers") {
		b := Broker{ID: int32(i + 1), Rack: rapid.SampledFrom(racks).Draw(t, "rack"), Down: rarely(t, "down")}
		if !b.Down && !rarely(t, "undescribed") {
			b.Dirs = dirs(rapid.IntRange(1, 3).Draw(t, "dirs"))
		}
		for j := range b.Dirs {
			b.Dirs[j].Cordoned = rarely(t, "cordoned")
			b.Dirs[j].Offline = j > 0 && rarely(t, "offline")
		}
		c.Brokers = append(c.Brokers, b)
		ids = append(ids, b.ID)
	}
	for i := range rapid.IntRange(0, 4).Draw(t, "topics") {
		topic := Topic{Name: fmt.Sprint("t", i), MinISR: rapid.IntRange(1, 2).Draw(t, "min.insync.replicas")}
		factor := rapid.IntRange(1, min(len(ids), 4)).Draw(t, "factor")
		for range rapid.IntRange(1, 8).Draw(t, "partitions") {
			topic.Partitions = append(topic.Partitions, drawPartition(t, c, rapid.Permutation(ids).Draw(t, "replicas")[:factor]))
		}
		c.Topics = append(c.Topics, topic)
	}
	if rapid.Bool().Draw(t, "sizes of disks are known") {
		for i, load := range Loads(c) {
			for j, dir := range load.Dirs {
				// Make each size unique, because directories with equal sizes are assumed to share
				// a file system.
				free := rapid.Int64Range(10, 1000).Draw(t, "free MiB")*mib + int64(3*i+j)
				c.Brokers[i].Dirs[j].Free = free
				c.Brokers[i].Dirs[j].Total = free + dir.Bytes
			}
		}
	}
	return c
}

func drawPartition(t *rapid.T, c *Cluster, brokers []int32) Partition {
	p := Partition{Bytes: rapid.Int64Range(0, 100).Draw(t, "MiB") * mib, Leader: Unknown, Moving: rarely(t, "moving")}
	for _, id := range brokers {
		b := c.Brokers[id-1]
		r := Replica{Broker: id, Dir: Unknown, InSync: !b.Down && !rarely(t, "out of sync")}
		if len(b.Dirs) > 0 {
			r.Dir = int16(rapid.IntRange(0, len(b.Dirs)-1).Draw(t, "dir"))
			r.InSync = r.InSync && !b.Dirs[r.Dir].Offline
		}
		if r.InSync && p.Leader == Unknown {
			p.Leader = id
		}
		p.Replicas = append(p.Replicas, r)
	}
	return p
}

func drawGoal(t *rapid.T, c *Cluster) Goal {
	b := rapid.SampledFrom(c.Brokers).Draw(t, "broker of the goal")
	g := Goal{Even: rapid.Bool().Draw(t, "even"), Relieve: rapid.Bool().Draw(t, "relieve")}
	switch rapid.SampledFrom([]string{"nothing else", "empty", "empty a directory", "factor", "fill"}).Draw(t, "goal") {
	case "empty":
		g.Empty = []int32{b.ID}
	case "empty a directory":
		g.EmptyDirs = []DirName{{b.ID, rapid.SampledFrom([]string{"/a", "/b"}).Draw(t, "path")}}
	case "factor":
		g.ReplicationFactor = rapid.IntRange(1, 4).Draw(t, "new factor")
	case "fill":
		g.Fill = []int32{b.ID}
	}
	if len(c.Topics) > 0 && rarely(t, "one topic") {
		g.Topics = []string{"t0"}
	}
	return g
}

func TestEveryPlanIsSafeAndFinal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawTroubledCluster(t)
		g := drawGoal(t, c)
		untouched := c.clone()
		plan, err := Make(c, g)
		if !reflect.DeepEqual(c, untouched) {
			t.Fatalf("Make has changed the cluster")
		}
		var refusal *Refusal
		if errors.As(err, &refusal) && (g.ReplicationFactor > 0 || len(g.Empty)+len(g.EmptyDirs) > 0) {
			return
		}
		t.Logf("%+v in\n%v", g, c)
		if !reflect.DeepEqual(plan, mustMake(t, c, g)) {
			t.Fatalf("the same input gives another plan")
		}
		t.Logf("%+v", plan.Moves)
		after := c.after(plan.Moves)
		if !reflect.DeepEqual(plan.After, Loads(after)) {
			t.Fatalf("the plan promises %+v, and its moves give %+v", plan.After, Loads(after))
		}
		for _, move := range plan.Moves {
			checkMove(t, c, g, move, after.partition(move))
		}
		checkDemands(t, after, g)
		isRoomy := checkSpace(t, c, g, plan)
		// Planning again must normally yield no moves. There are two exceptions, because the first
		// plan cannot use what its own moves free up:
		//   - disk space that is freed when old replicas are deleted
		//   - a broker from which an out-of-sync replica is removed
		again := mustMake(t, after, g)
		dropsOutOfSync := g.ReplicationFactor > 0 || emptiesOfflineDir(c, g)
		if len(again.Moves) > 0 && isRoomy && !(g.Even && dropsOutOfSync) {
			t.Fatalf("the next plan has the moves %+v", again.Moves)
		}
	})
}

func emptiesOfflineDir(c *Cluster, g Goal) bool {
	return slices.ContainsFunc(g.EmptyDirs, func(name DirName) bool { return c.Brokers[name.Broker-1].Dirs[name.Path[1]-'a'].Offline })
}

func checkMove(t *rapid.T, c *Cluster, g Goal, move Move, after *Partition) {
	before := c.partition(move)
	if before.Moving || before.Leader == Unknown || len(g.Topics) > 0 && !slices.Contains(g.Topics, move.Topic) {
		t.Fatalf("%+v changes a partition that must be left alone", move)
	}
	if slices.Equal(move.From, move.To) || g.ReplicationFactor == 0 && len(move.To) != len(move.From) {
		t.Fatalf("%+v changes nothing, or the replication factor", move)
	}
	for i, r := range after.Replicas {
		b := c.Brokers[r.Broker-1]
		if indexOfBroker(after.Replicas, r.Broker) != i {
			t.Fatalf("%+v has a broker twice", move)
		}
		if slices.Contains(move.From, move.To[i]) {
			continue
		}
		if b.Down || len(b.Dirs) > 0 && (b.Dirs[r.Dir].Cordoned || b.Dirs[r.Dir].Offline) {
			t.Fatalf("%+v copies to a place that is down or cordoned", move)
		}
		if len(g.Fill) > 0 && !g.Even && !g.Relieve && r.Broker != g.Fill[0] {
			t.Fatalf("%+v copies to a broker that is not to be filled", move)
		}
	}
	if inSync(after) < min(inSync(before), len(after.Replicas)) {
		t.Fatalf("%+v leaves fewer replicas in sync", move)
	}
	if len(move.To) >= len(move.From) && racksIn(c, after, true) < racksIn(c, before, false) {
		t.Fatalf("%+v leaves the partition in fewer racks", move)
	}
	for _, r := range before.Replicas {
		staysDown := c.Brokers[r.Broker-1].Down && !slices.Contains(g.Empty, r.Broker) && g.ReplicationFactor == 0
		if staysDown && indexOfBroker(after.Replicas, r.Broker) < 0 {
			t.Fatalf("%+v takes a replica from a broker that is down", move)
		}
	}
}

func inSync(p *Partition) int {
	n := 0
	for _, r := range p.Replicas {
		if r.InSync {
			n++
		}
	}
	return n
}

func racksIn(c *Cluster, p *Partition, withUnnamed bool) int {
	racks := map[string]bool{}
	for _, r := range p.Replicas {
		b := c.Brokers[r.Broker-1]
		switch {
		case b.Rack != "":
			racks[b.Rack] = true
		case withUnnamed:
			racks[fmt.Sprint(b.Down, b.ID*int32(oneIf(b.Down)))] = true
		}
	}
	return len(racks)
}

func checkDemands(t *rapid.T, after *Cluster, g Goal) {
	for _, topic := range after.Topics {
		for _, p := range topic.Partitions {
			if p.Moving || len(g.Topics) > 0 && !slices.Contains(g.Topics, topic.Name) {
				continue
			}
			if g.ReplicationFactor > 0 && len(p.Replicas) != g.ReplicationFactor {
				t.Fatalf("%+v does not have the new replication factor", p)
			}
			for _, r := range p.Replicas {
				if slices.Contains(g.Empty, r.Broker) || slices.Contains(g.EmptyDirs, DirName{r.Broker, "/" + string(rune('a'+r.Dir))}) {
					t.Fatalf("%+v stays in a place that must be empty", p)
				}
			}
		}
	}
}

// checkSpace checks that all new replicas of a plan fit on their disks even before any old replica
// is deleted. It reports whether every disk has plenty of space to spare.
func checkSpace(t *rapid.T, c *Cluster, g Goal, plan *Plan) bool {
	incoming := map[Place]int64{}
	for _, move := range plan.Moves {
		for _, place := range newPlaces(move) {
			if place.Dir == "" {
				place.Dir = "/a"
			}
			incoming[place] += move.Bytes
		}
	}
	isRoomy := true
	for i, b := range c.Brokers {
		for j, dir := range b.Dirs {
			bytes := incoming[Place{b.ID, dir.Path}]
			if dir.Total == Unknown {
				continue
			}
			if bytes > max(dir.Free-dir.Total/20, dir.Free/2) {
				t.Fatalf("%d bytes are copied to %+v of broker %d", bytes, dir, b.ID)
			}
			hasDemands := g.ReplicationFactor > 0 || len(g.Empty)+len(g.EmptyDirs) > 0
			if free := plan.After[i].Dirs[j].Free; !hasDemands && free < dir.Free && free < dir.Total/5 {
				t.Fatalf("%+v of broker %d is filled until %d bytes are free", dir, b.ID, free)
			}
			isRoomy = isRoomy && (len(plan.Moves) == 0 || dir.Free-bytes-dir.Total/20 > 400*mib)
		}
	}
	return isRoomy
}
