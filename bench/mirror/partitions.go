package mirror

import (
	"errors"
	"fmt"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const (
	seconds        = "s"
	commandSeconds = "s for the command"
	statusSeconds  = "s for the status"
	moreCPU        = "% of a core more"
	moreSourceCPU  = "% of a core more at the source"
	moreMemory     = "MB more"
)

func oneRecord() []byte { return load.Batch(1, 100, time.Now().UnixMilli()) }

// createWritten creates topics of 10 partitions at the source, with a record in each partition.
func (r *run) createWritten(name string, partitions int) (load.Topics, error) {
	topics := load.Topics{Name: name, Count: partitions / 10, Partitions: 10, Replicas: 1}
	all, err := r.create(topics)
	if err != nil {
		return topics, err
	}
	return topics, load.WriteEach(r.ctx, all, oneRecord())
}

// awaitRecords waits until the target has some records for each of the partitions.
func (r *run) awaitRecords(copies []load.Partition, each int) error {
	byLeader := map[string][]load.Partition{}
	for _, p := range copies {
		byLeader[p.Leader] = append(byLeader[p.Leader], p)
	}
	for leader, led := range byLeader {
		c, err := load.Open(r.ctx, load.DialTCP, leader)
		if err != nil {
			return err
		}
		err = load.Await(r.ctx, func() error {
			count, err := countRecords(c, led)
			return errors.Join(err, load.WantCount("records at "+leader, int(count), each*len(led)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// failover cuts the link, so that the source neither answers nor refuses, and opens the topics.
func failover(r *run) error {
	return r.Rounds(func() (harness.Figures, error) {
		if err := r.network.Heal(); err != nil {
			return nil, err
		}
		topics, err := r.createWritten(fmt.Sprint("round", r.Round), r.Size(1000, 200))
		if err != nil {
			return nil, err
		}
		c, copies, err := r.follow(topics, tuning{})
		if err != nil {
			return nil, err
		}
		if err := errors.Join(r.awaitRecords(copies, 1), r.Sync(r.ctx), r.network.CutOff(r.distant)); err != nil {
			return nil, err
		}
		defer r.Measured()() // for the profile
		began := time.Now()
		if err := c.(gregorMirror).command("failover"); err != nil {
			return nil, err
		}
		f := harness.Figures{commandSeconds: time.Since(began).Seconds()}
		if err := load.WriteEach(r.ctx, copies, oneRecord()); err != nil {
			return nil, err
		}
		f[seconds] = time.Since(began).Seconds()
		return f, r.awaitRecords(copies, 2)
	})
}

// idle compares the target with the source before it was mirrored, which has the same partitions.
func idle(r *run) error {
	// The longer time includes each periodic job of a mirror that runs at least once a minute.
	calm := time.Duration(r.Size(10, 5)) * time.Second
	window := time.Duration(r.Size(60, 10)) * time.Second
	topics, err := r.createWritten("idle", r.Size(10_000, 1000))
	if err != nil {
		return err
	}
	source := &harness.Target{Case: r.Case, Instance: r.source}
	if err := errors.Join(r.Sync(r.ctx), load.Sleep(r.ctx, calm)); err != nil {
		return err
	}
	stop := source.Measured()
	if err := load.Sleep(r.ctx, window); err != nil {
		return err
	}
	unmirrored := stop()
	_, copies, err := r.follow(topics, tuning{})
	if err != nil {
		return err
	}
	if err := errors.Join(r.awaitRecords(copies, 1), r.Sync(r.ctx), load.Sleep(r.ctx, calm)); err != nil {
		return err
	}
	percent := func(u harness.Usage) float64 { return 100 * u.Cores(u.Server) }
	return r.Once(func() (harness.Figures, error) {
		stopTarget, stopSource := r.Measured(), source.Measured()
		errSleep := load.Sleep(r.ctx, window)
		target, served := stopTarget(), stopSource()
		began := time.Now()
		errStatus := r.tool("status", "--json")
		return target.Figures(0, 0).Add(harness.Figures{
			statusSeconds: time.Since(began).Seconds(),
			harness.Cores: target.Cores(target.Server),
			moreCPU:       percent(target) - percent(unmirrored),
			moreSourceCPU: percent(served) - percent(unmirrored),
			moreMemory:    float64(target.RSSMost-unmirrored.RSSMost) / 1e6,
		}), errors.Join(errSleep, errStatus)
	})
}
