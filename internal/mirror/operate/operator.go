package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

const (
	// patience is how long a command waits for a controller, or for leaders to obey. It covers the
	// election that follows the death of a broker.
	patience = 30 * time.Second
	// partitionsAtOnce limits the partitions whose epochs one request raises.
	partitionsAtOnce = 5000
	namesShown       = 5
)

// Operator runs commands against one target cluster.
type Operator struct {
	Client mirror.Client
	// Out gets plans, progress and results, as sentences.
	Out io.Writer
	// NoACLs is the user's consent to copies that are open to users whom the source refuses.
	NoACLs bool
}

func (o *Operator) say(format string, args ...any) { fmt.Fprintf(o.Out, format+"\n", args...) }

// Status returns the named mirrors, or all if none is named.
func (o *Operator) Status(ctx context.Context, names ...string) ([]mirror.Mirror, error) {
	status, err := mirror.Collect(ctx, o.Client, mirror.Question{Kind: mirror.AskStatus})
	if err != nil || len(names) == 0 {
		return status.Mirrors, err
	}
	mirrors := slices.DeleteFunc(status.Mirrors, func(m mirror.Mirror) bool { return !slices.Contains(names, m.Name) })
	if len(mirrors) == 0 {
		return nil, noMirror(names[0])
	}
	return mirrors, nil
}

// view is one mirror, as the brokers have last described it.
type view struct {
	mirror.Mirror
	brokers     []int32
	responsible int32
}

// isDefined reports whether the mirror exists. Topics keep the name of a mirror that was deleted.
func (v *view) isDefined() bool { return v.Source != "" }

// look returns the status of a mirror, which need not exist.
func (o *Operator) look(ctx context.Context, name string) (*view, error) {
	if err := metadata.CheckMirrorName(name); err != nil {
		return nil, err
	}
	status, err := mirror.Collect(ctx, o.Client, mirror.Question{Kind: mirror.AskStatus, Mirror: name})
	v := &view{brokers: status.Brokers, responsible: status.Responsible}
	v.Name = name
	v.IsSettled = true
	if len(status.Mirrors) > 0 {
		v.Mirror = status.Mirrors[0]
	}
	return v, err
}

// find is like look, but fails if the mirror does not exist.
func (o *Operator) find(ctx context.Context, name string) (*view, error) {
	v, err := o.look(ctx, name)
	if err == nil && !v.isDefined() {
		err = noMirror(name)
	}
	return v, err
}

func noMirror(name string) error {
	return fmt.Errorf("this cluster has no mirror %s; gregor mirror status lists the mirrors, and --bootstrap-server must name the target",
		name)
}

// await asks for the status until missing returns "", which otherwise says what the command waits
// for. After the given time it returns the last status, with an error that has that text.
func (o *Operator) await(ctx context.Context, name string, limit time.Duration, missing func(*view) string) (*view, error) {
	pauses := backoff.Backoff{First: 10 * time.Millisecond, Max: 250 * time.Millisecond}
	deadline := time.Now().Add(limit)
	for {
		v, err := o.look(ctx, name)
		if err == nil {
			if text := missing(v); text != "" {
				err = &waitError{text}
			}
		}
		if err == nil || !time.Now().Before(deadline) || errors.As(err, new(*mirror.Denied)) {
			return v, err
		}
		if !pauses.Wait(ctx) {
			return v, ctx.Err()
		}
	}
}

// waitError says what a command has waited for in vain.
type waitError struct{ missing string }

func (e *waitError) Error() string {
	return e.missing + ". What is done stays done; repeat the command when the cause is removed"
}

// notObeying returns a sentence about the partitions of the topics whose leaders do not obey, or
// "".
func notObeying(v *view, topics []mirror.Topic) string {
	var late []ident.TopicPartition
	for t, p := range mirror.Partitions(topics) {
		if !p.Detail.Obeys {
			late = append(late, nameOf(t, p))
		}
	}
	switch {
	case len(late) > 0:
		return "no leader has confirmed the change for " + words.SomeNamed("partition", late, namesShown) + "; gregor doctor says why"
	case !v.IsSettled:
		return "not all brokers have the change yet"
	}
	return ""
}

func nameOf(t *mirror.Topic, p *mirror.Partition) ident.TopicPartition {
	return ident.TopicPartition{Topic: t.Name, Partition: p.Partition}
}

// awaitState waits until the mirror has a state, and the leaders of its closed topics obey.
func (o *Operator) awaitState(ctx context.Context, name string, state metadata.MirrorState) (*view, error) {
	return o.await(ctx, name, patience, func(v *view) string {
		if !v.isDefined() || v.State != state {
			return fmt.Sprintf("the mirror is not %s", state)
		}
		return notObeying(v, where(v.Topics, isClosed))
	})
}

func where(topics []mirror.Topic, holds func(*mirror.Topic) bool) []mirror.Topic {
	return slices.DeleteFunc(slices.Clone(topics), func(t mirror.Topic) bool { return !holds(&t) })
}

func isClosed(t *mirror.Topic) bool  { return !t.IsOpen() }
func isStopped(t *mirror.Topic) bool { return t.State == metadata.MirrorStopped }

// askResponsible puts a question to the broker that runs the rounds of the mirror. It follows a
// change of that broker, and returns the errors of the source at once.
func (o *Operator) askResponsible(ctx context.Context, q mirror.Question) (a mirror.Answer, err error) {
	err = request.Retry(ctx, patience, func() error {
		v, err := o.look(ctx, q.Mirror)
		if err == nil {
			a, err = mirror.Ask(ctx, o.Client(v.responsible), q)
		}
		if err == nil || errors.As(err, new(*mirror.Denied)) || errors.As(err, new(mirror.Failure)) {
			return err
		}
		return request.Transient(err)
	})
	return a, err
}

// round makes a broker copy everything but the records now. It repeats a round with errors for the
// given time, because a new leader or coordinator may need a moment.
func (o *Operator) round(ctx context.Context, name string, limit time.Duration) (round mirror.Round, err error) {
	err = request.Retry(ctx, limit, func() error {
		a, err := o.askResponsible(ctx, mirror.Question{Kind: mirror.AskRound, Mirror: name})
		if err != nil {
			return err
		}
		round = *a.Round
		if len(round.Errors) > 0 {
			return request.Transient(errors.New(round.Errors[0]))
		}
		return nil
	})
	return round, err
}

func (o *Operator) sayWarnings(warnings []string) {
	for _, warning := range warnings {
		o.say("Warning: %s.", warning)
	}
}

// describe returns "2 topics with 7 partitions".
func describe(topics []mirror.Topic) string {
	partitions := int32(0)
	for _, t := range topics {
		partitions += t.Detail.Partitions
	}
	return words.Count(len(topics), "topic") + " with " + words.Count(partitions, "partition")
}
