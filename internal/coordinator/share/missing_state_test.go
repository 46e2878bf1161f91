package share

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMissingStateAsksForManyPartitionsAtOnce(t *testing.T) {
	withBroker(t, func(f *fixture) {
		const size = 2*summariesPerRequest + 1
		f.createTopic("wide", slices.Repeat([]int32{elsewhere}, size)...)
		var all []ident.TopicIDPartition
		for i := range int32(size) {
			all = append(all, ident.TopicIDPartition{TopicID: topicID("wide"), Partition: i})
		}
		for _, tp := range all[:size-1] {
			f.coordinator.decide(sharestate.Event{
				Op: sharestate.Initialize, Key: keyOf(tp), State: sharestate.State{StateEpoch: 1, StartOffset: sharestate.Unknown},
			})
		}
		requests := 0
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			requests++
			return f.coordinator.answer(req)
		}
		got := f.manager.MissingState(f.t.Context(), group, all)
		wantEqual(f, "without state", fmt.Sprint(got), fmt.Sprint(map[ident.TopicIDPartition]bool{all[size-1]: true}))
		wantEqual(f, "requests", requests, 3)
	})
}

// The share coordinator keeps returning an error for one partition. MissingState must not report
// that partition's state as missing, and must still check the other partition.
func TestMissingStateWaitsForCoordinators(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.coordinator.do(sharestate.Delete, t0, sharestate.State{})
		f.coordinator.do(sharestate.Delete, t1, sharestate.State{})
		loaded := time.Now().Add(3 * time.Second)
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			return sharestate.Answer(req, func(e sharestate.Event) sharestate.Result {
				if e.Key == keyOf(t0) || time.Now().Before(loaded) {
					return sharestate.Result{Err: kerr.CoordinatorLoadInProgress, State: sharestate.State{StartOffset: sharestate.Unknown}}
				}
				return f.coordinator.decide(e)
			}), nil
		}
		ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Second)
		defer cancel()
		got := f.manager.MissingState(ctx, group, []ident.TopicIDPartition{t0, t1})
		wantEqual(f, "without state", fmt.Sprint(got), fmt.Sprint(map[ident.TopicIDPartition]bool{t1: true}))
	})
}
