package nodes

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/admin/balance/run"
	"gregor/internal/base/clock"
	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/operate"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Interruption says what happens to a command of gregor mirror at one of its steps. A step is a
// request that can change something. A command that dies at any other request leaves the same state
// as one that dies before its next step.
type Interruption struct {
	Step int // counted from 1
	Kind InterruptionKind
}

// InterruptionKind is what happens at the step of an Interruption.
type InterruptionKind string

// The kinds of interruptions.
const (
	DiesBefore  InterruptionKind = "dies-before"
	DiesAfter   InterruptionKind = "dies-after"   // the request takes effect
	LosesAnswer InterruptionKind = "loses-answer" // the request takes effect, and the command sees a broken connection
	meetsFault  InterruptionKind = "meets-fault"  // a fault begins while the request is on its way
)

// mostSteps is the highest step at which a random interruption happens.
const mostSteps = 6

func isStep(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.DescribeClusterRequest:
		kind, _ := mirror.KindIn(&req.UnknownTags)
		return kind == mirror.AskRound || kind == mirror.AskEndImport
	case *kmsg.IncrementalAlterConfigsRequest, *kmsg.OffsetCommitRequest:
		return true
	}
	return false
}

// mirrorCommand is a command of gregor mirror, without the parsing of options.
type mirrorCommand struct {
	name    string
	execute func(context.Context, *operate.Operator) error
	// meanwhile, if not nil, runs after an interruption and before the command is repeated.
	meanwhile func()
	// obey, if not nil, does what the error of an attempt tells the operator to do.
	obey func(error)
}

// interrupted returns a client that suffers an interruption. It calls reached at that step, and die
// if the command must die.
func interrupted(client run.Client, at Interruption, reached, die func()) mirror.Client {
	var steps atomic.Int64
	return func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if !isStep(req) || steps.Add(1) != int64(at.Step) {
				return client(broker).Request(ctx, req)
			}
			reached()
			if at.Kind == meetsFault {
				return client(broker).Request(ctx, req)
			}
			if at.Kind != DiesBefore {
				_, _ = client(broker).Request(ctx, req) // The answer is lost, whatever it is.
			}
			if at.Kind != LosesAnswer {
				die()
			}
			return nil, io.ErrUnexpectedEOF
		})
	}
}

// runOnce runs a command against the target, and returns its output.
func (w *mirrorWorld) runOnce(c mirrorCommand, at Interruption) (output string, _ error) {
	var out strings.Builder
	reached, reach := context.WithCancel(w.failed)
	var isReached atomic.Bool
	t := w.target.startTool("gregor mirror "+c.name, func(ctx context.Context, client run.Client, _ func(string)) error {
		defer reach()
		ctx, die := context.WithCancel(ctx)
		defer die()
		note := func() {
			w.logf("gregor mirror %s %s at step %d", c.name, at.Kind, at.Step)
			isReached.Store(true)
			reach()
		}
		return c.execute(ctx, &operate.Operator{Client: interrupted(client, at, note, die), Out: io.MultiWriter(&out, w.history)})
	})
	clock.Sleep(reached, patience)
	w.unreached = w.unreached && !isReached.Load()
	if at.Kind == meetsFault && isReached.Load() {
		w.pause(w.upTo(pick(w.world, []time.Duration{time.Millisecond, 20 * time.Millisecond})))
		w.beginAnyFault()
	}
	// A command may wait for as long as a fault lasts.
	for clock.Sleep(t.ended, 2*obstaclePatience) {
		if !w.removeObstacle(nil) {
			break
		}
	}
	err := w.awaitTool(t)
	return out.String(), err
}

// run runs a command, usually with an interruption, and repeats it until it succeeds. Without a
// fault, the first repetition must succeed. run returns the output of all attempts.
func (w *mirrorWorld) run(c mirrorCommand) (output string) {
	kind := pick(w.world, []InterruptionKind{DiesBefore, DiesAfter, LosesAnswer, meetsFault, meetsFault})
	at := Interruption{1 + w.random.IntN(1+w.random.IntN(mostSteps)), kind}
	if w.options.Interruption != nil {
		at = *w.options.Interruption
	}
	output, err := w.runOnce(c, at)
	if err == nil && w.oneIn(2) {
		return output
	}
	w.checkTarget()
	if err != nil && c.meanwhile != nil {
		c.meanwhile()
	}
	return output + w.repeat(c, err)
}

// repeat runs a command until it succeeds. last is the result of the attempt before.
func (w *mirrorWorld) repeat(c mirrorCommand, last error) (output string) {
	w.await("gregor mirror "+c.name+" does not succeed", func() error {
		if c.obey != nil {
			c.obey(last)
		}
		faults := len(w.faults)
		more, err := w.runOnce(c, Interruption{})
		output += more
		last = err
		switch {
		case err == nil:
		case len(w.faults) < faults:
			// The attempt has waited until runOnce ended a fault, so the time counts anew.
			output += w.repeat(c, err)
			return nil
		case w.faultCount == 0 && (c.obey == nil || !mustCopyAnew.MatchString(err.Error()) && !mustTrim.MatchString(err.Error())):
			w.fail("gregor mirror %s fails without a cause: %v", c.name, err)
		}
		return err
	})
	return output
}

func (w *mirrorWorld) status() (status mirror.Mirror, _ error) {
	s := w.target
	t := &tool{port: s.clientPort, bootstrap: &s.bootstrap, addresses: map[int32]string{}}
	for _, m := range s.brokers() {
		t.addresses[m.id] = m.brokerAddress()
	}
	mirrors, err := (&operate.Operator{Client: t.client}).Status(w.failed, mirrorName)
	if err != nil {
		return status, err
	}
	return mirrors[0], nil
}

// definition returns the mirror with which the target follows the source.
func (w *mirrorWorld) definition() metadata.Mirror {
	var addresses []string
	for _, m := range w.source.brokers() {
		addresses = append(addresses, m.brokerAddress())
	}
	return operate.Change{Source: new(strings.Join(addresses, ",")), Topics: new(`t\d+`), Groups: new(selection.All)}.Define(mirrorName)
}

func (w *mirrorWorld) create() {
	m := w.definition()
	w.run(mirrorCommand{name: "create", execute: func(ctx context.Context, o *operate.Operator) error { return o.Create(ctx, m) }})
	w.live()
}

// createAndDeleteEmpty creates a mirror that matches no topic, and deletes it. Its name must then
// be free again.
func (w *mirrorWorld) createAndDeleteEmpty() {
	m := w.definition()
	m.Topics = selection.None
	w.run(mirrorCommand{name: "create", execute: func(ctx context.Context, o *operate.Operator) error { return o.Create(ctx, m) }})
	w.run(deleteCommand)
}

func (w *mirrorWorld) pauseMirror() {
	w.run(mirrorCommand{name: "pause", execute: func(ctx context.Context, o *operate.Operator) error { return o.Pause(ctx, mirrorName) }})
}

func (w *mirrorWorld) resumeMirror() {
	w.run(mirrorCommand{name: "resume", execute: func(ctx context.Context, o *operate.Operator) error { return o.Resume(ctx, mirrorName) }})
}

// pauseAndResume checks that no log of the target grows during a pause.
func (w *mirrorWorld) pauseAndResume() {
	w.pauseMirror()
	before := w.target.fileEnds(w.partitions())
	w.live()
	w.pause(time.Second)
	image := w.target.image()
	for _, name := range w.partitions() {
		was, found := before[name]
		if !found {
			continue
		}
		for _, l := range w.target.replicaLogs(image.Topic(name.topic), name.index) {
			// A former leader that is cut off cannot know of the pause. It commits nothing, and
			// truncates its log when it is back.
			if l.end() > was && slices.Contains(image.Partition(name.topic, name.index).ISR, l.machine.id) {
				w.fail("a paused mirror copies: %v has grown from offset %d to %d", name, was, l.end())
			}
		}
	}
	w.resumeMirror()
}

// fileEnds returns how far the longest replica of each partition reaches.
func (s *site) fileEnds(names []partitionName) map[partitionName]int64 {
	image := s.image()
	ends := map[partitionName]int64{}
	for _, name := range names {
		if t := image.Topic(name.topic); t != nil {
			for _, l := range s.replicaLogs(t, name.index) {
				ends[name] = max(ends[name], l.end())
			}
		}
	}
	return ends
}

var (
	promoteCommand = mirrorCommand{name: "promote", execute: func(ctx context.Context, o *operate.Operator) error {
		return o.Promote(ctx, operate.Takeover{Mirror: mirrorName, Execute: true})
	}}
	failoverCommand = mirrorCommand{name: "failover", execute: func(ctx context.Context, o *operate.Operator) error {
		return o.Failover(ctx, operate.Takeover{Mirror: mirrorName, Execute: true})
	}}
	deleteCommand = mirrorCommand{name: "delete", execute: func(ctx context.Context, o *operate.Operator) error {
		return o.Delete(ctx, mirrorName)
	}}
)

// meetRefusals runs the commands that must change nothing: a promotion while the source has an open
// transaction, and the deletion of a mirror with closed topics.
func (w *mirrorWorld) meetRefusals() {
	w.source.stopWorkload()
	w.endAllFaults()
	w.awaitCopy()
	w.source.openTransaction(w.topics)
	for _, c := range []mirrorCommand{promoteCommand, deleteCommand} {
		if _, err := w.runOnce(c, Interruption{}); err == nil {
			w.fail("a command is not refused: gregor mirror %s", c.name)
		}
	}
	w.source.startWorkload(w.topics)
}

// deleteMirror deletes the mirror after a takeover. No setting of it may stay, and the topics must
// keep their records.
func (w *mirrorWorld) deleteMirror() {
	w.run(deleteCommand)
	w.endAllFaults()
	w.target.awaitHealth()
	w.await("a deleted mirror has left settings", func() error {
		if names := metadata.MirrorNames(w.target.image().Config(metadata.BrokerConfig, "")); len(names) > 0 {
			return fmt.Errorf("the cluster has the mirrors %v", names)
		}
		return nil
	})
	w.source.stopWorkload()
	w.target.stopWorkload()
	w.target.endTransactions(w.topics)
	w.target.checkAcknowledged(w.topics)
}
