package cases

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// EpochGroups returns the cases for KIP-848 consumer groups and share groups. Both servers use
// their default settings.
func EpochGroups() []harness.Case {
	brokers := []string{"gregor", "gregor-login", harness.ApacheName}
	return []harness.Case{
		{Name: "consumers",
			Title: "a consumer group of 1,000 members, 1,000 partitions: until all partitions are spread evenly", Only: brokers,
			Workload: harness.Workload{Partitions: 1000}, Measure: consumers,
			Main: Together, Show: []string{OneLess, GroupCPU, harness.RSS}},
		{Name: "many-groups", Title: "10,000 consumer groups with one member and 3 partitions each", Only: brokers, Fresh: true,
			Workload: harness.Workload{Partitions: 3}, Measure: manyGroups, Main: harness.RSS, Show: []string{GroupCPU}},
		{Name: "share", Title: "a share group: 6 consumers, 3 partitions, records of 100 bytes, 500 in each fetch", Only: brokers,
			Workload: harness.Workload{Partitions: 3, Readers: 2, Records: 100, RecordBytes: 100},
			Measure:  shareGroup, Main: harness.Records, Show: []string{harness.CPUperM, harness.RSS}},
	}
}

func consumers(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	if _, err := load.Coordinator(ctx, t.Addrs()[0], t.Topic); err != nil { // wait until the coordinator is ready
		return nil, err
	}
	stop := t.Measured()
	addr, dial := t.Client()
	g := &load.Consumers{Addr: addr, Dial: dial, Name: t.Topic, Topic: t.Topic, Partitions: t.Case.Workload.Partitions}
	defer g.Close()
	together, err := g.Join(ctx, 1000)
	if err != nil {
		return nil, err
	}
	// Wait until all members are back at the usual heartbeat interval of 5 s. Each round starts at
	// a different phase of that interval.
	time.Sleep(7*time.Second + time.Duration(t.Round%3)*5*time.Second/3)
	less, err := g.Leave(ctx)
	u := stop()
	return harness.Figures{Together: harness.Ms(together), OneLess: harness.Ms(less),
		GroupCPU: harness.Ms(u.Server)}.Add(u.Figures(0, 0)), err
}

func manyGroups(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	addr, err := load.Coordinator(ctx, t.Addrs()[0], t.Topic)
	if err != nil {
		return nil, err
	}
	c, err := load.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	stop := t.Measured()
	for i := 0; i < 10_000 && err == nil; i++ {
		_, err = c.Heartbeat(load.JoinRequest(fmt.Sprint("group-", i), fmt.Sprint("member-", i), t.Topic))
	}
	u := stop()
	return harness.Figures{GroupCPU: harness.Ms(u.Server)}.Add(u.Figures(0, 0)), err
}

// shareGroup lets several share groups consume the whole topic in turn, and measures the last
// group.
func shareGroup(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	batches, least := 10_000, t.Warmup+t.Time
	if t.Case.Paired {
		// Use fewer batches, because every run fills its own topic. Set no minimum duration, so
		// that both servers run exactly two groups, however long authentication takes.
		batches, least = 1000, 0
	}
	w := t.Case.Workload
	q := load.Queue{Addr: t.Addrs()[0], Topic: t.Topic, Partitions: w.Partitions, Consumers: w.Readers, Records: int64(batches * w.Records)}
	q.ClientAddr, q.Dial = t.Client()
	if err := load.Fill(ctx, t.Topic, slices.Repeat([]string{q.Addr}, w.Partitions),
		load.Batch(w.Records, w.RecordBytes, time.Now().UnixMilli()), batches); err != nil {
		return nil, err
	}
	var u harness.Usage
	for i, began := 0, time.Now(); time.Since(began) < least || t.Case.Paired && i < 2; i++ {
		group := fmt.Sprint(t.Topic, "-", i)
		id, err := q.Prepare(ctx, group)
		if err != nil {
			return nil, err
		}
		var stop func() harness.Usage
		if err := q.Empty(ctx, group, id, func() { stop = t.Measured() }); err != nil {
			return nil, err
		}
		u = stop()
	}
	records := float64(q.Records) * float64(w.Partitions)
	return harness.Figures{harness.Records: records / u.Elapsed.Seconds(),
		harness.CPUperM: u.Server.Seconds() / records * 1e6}.Add(u.Figures(0, 0)), nil
}
