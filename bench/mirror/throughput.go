package mirror

import (
	"fmt"
	"math"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/internal/protocol/record"
)

const (
	tcpMBps   = "TCP copy MB/s"
	rateError = "% off the limit"
)

// processorTime copies batches of JSON events. lz4 is the codec that costs MirrorMaker 2 least.
func processorTime(r *run) error {
	events, err := load.NewEvents(record.LZ4, 64<<10)
	if err != nil {
		return err
	}
	b, err := r.newBacklog(8, events.Batch(time.Now()), tuning{tasks: 2, lingerMs: 100})
	if err != nil {
		return err
	}
	var codec record.Codec
	err = b.target.Ask(load.Read(b.copies[0], 0, 1<<20, load.ReadUncommitted, func(got record.Batch) { codec = got.Codec() }))
	if err != nil || codec != record.LZ4 {
		return fmt.Errorf("the copy has the codec %v in place of lz4 (error: %v)", codec, err)
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		megabytes := r.Size(1000, 100)
		if r.Round == 0 {
			megabytes /= 4
		}
		if err := b.grow(int64(megabytes) * 1e6); err != nil {
			return nil, err
		}
		return b.drain(5 * time.Minute)
	})
}

// largeBatch returns a batch of 250 KB that cannot be compressed. Its few records leave the
// processors to the link.
func largeBatch() []byte { return load.Batch(250, 1000, time.Now().UnixMilli()) }

// catchUp compares a copier with a TCP copy of as many bytes, right before it on the same link.
func catchUp(partitions int) func(*run) error {
	return func(r *run) error {
		b, err := r.newBacklog(partitions, largeBatch(), tuning{tasks: min(partitions, 16), lingerMs: 100})
		if err != nil {
			return err
		}
		bytes := int64(r.Size(1000, 300)) * 1e6
		longest := time.Duration(r.Size(15, 8)) * time.Second
		return r.WarmRounds(func() (harness.Figures, error) {
			if err := b.grow(bytes); err != nil {
				return nil, err
			}
			tcp, err := r.link().Copy(r.ctx, bytes, longest)
			if err != nil {
				return nil, err
			}
			f, err := b.drain(longest)
			if err != nil {
				return nil, err
			}
			return f.Add(harness.Figures{tcpMBps: tcp, harness.OfTCP: f[harness.MBps] / tcp}), nil
		})
	}
}

// rateLimit changes the limit of a mirror that has a backlog, and compares the rates with it.
func rateLimit(r *run) error {
	const adapts = 2 * time.Second
	b, err := r.newBacklog(32, largeBatch(), tuning{})
	if err != nil {
		return err
	}
	m := b.copier.(gregorMirror)
	window := time.Duration(r.Size(10, 5)) * time.Second
	return r.Once(func() (harness.Figures, error) {
		if err := b.grow(int64(r.Size(700, 400)) * 1e6); err != nil {
			return nil, err
		}
		f := harness.Figures{}
		for i, limit := range []float64{20, 5, 10} {
			if err := m.command("update", "--rate", fmt.Sprint(limit, "MB")); err != nil {
				return nil, err
			}
			if i == 0 {
				if err := b.resume(); err != nil {
					return nil, err
				}
			}
			first, err := b.watch(adapts)
			if err != nil {
				return nil, err
			}
			last, err := b.watch(window)
			if err != nil {
				return nil, err
			}
			f[fmt.Sprint("MB/s at a limit of ", limit)] = last.mbpsSince(first)
			f[rateError] = max(f[rateError], 100*math.Abs(last.mbpsSince(first)/limit-1))
		}
		return f, nil
	})
}
