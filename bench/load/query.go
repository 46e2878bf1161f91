package load

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Query is a request together with a function that checks the response. The check keeps fast error
// responses from being counted as throughput.
type Query struct {
	req   kmsg.Request
	check func(kmsg.Response) error
}

// NewQuery returns a query whose response has the type R.
func NewQuery[R kmsg.Response](req kmsg.Request, check func(R) error) Query {
	return Query{req, func(resp kmsg.Response) error { return check(resp.(R)) }}
}

func (q Query) checkReply(body []byte) error {
	resp, err := decode(q.req, body)
	if err != nil {
		return err
	}
	if err := q.check(resp); err != nil {
		return fmt.Errorf("%s: %w", kmsg.NameForKey(q.req.Key()), err)
	}
	return nil
}

// Ask sends a query once.
func (c *Conn) Ask(q Query) error {
	body, err := c.exchange(q.req)
	if err != nil {
		return err
	}
	return q.checkReply(body)
}

// Repeat sends a query repeatedly for the duration d, and returns the number of successes. It
// continues past d if no query has succeeded yet.
//
// A reply that is identical to the previous one is not decoded. Decoding could cost the client more
// time than the server spent on the reply.
func (c *Conn) Repeat(q Query, d time.Duration) (count int, err error) {
	var checked []byte
	for end := time.Now().Add(d); count == 0 || time.Now().Before(end); {
		body, err := c.exchange(q.req)
		if err != nil {
			return count, err
		}
		if count == 0 || !bytes.Equal(body, checked) {
			err = q.checkReply(body)
		}
		switch {
		case errors.Is(err, kerr.CoordinatorLoadInProgress): // a broker waits for its next block of producer ids
			time.Sleep(5 * time.Millisecond)
		case err != nil:
			return count, err
		default:
			checked = append(checked[:0], body...)
			count++
		}
	}
	return count, nil
}

// Ask sends a query once, on a connection of its own.
func Ask(ctx context.Context, addr string, q Query) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := Open(ctx, DialTCP, addr)
	if err != nil {
		return err
	}
	return c.Ask(q)
}

// Await repeats try until it succeeds, for up to two minutes. Use it to prepare a measurement.
func Await(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := try()
		if err == nil {
			return nil
		}
		if ended := Sleep(ctx, pause); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}

// Sleep waits for some time, unless ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}
