package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

const (
	readTimeout  = 5 * time.Second
	writeTimeout = 15 * time.Second
	// fallbackDelay is how long a read waits for the registry's current state before it tries the
	// last known state. It is shorter than readTimeout, because some clients do not wait that long.
	fallbackDelay = time.Second
)

// call is the state of one HTTP request.
type call struct {
	api    *API
	w      http.ResponseWriter
	r      *http.Request
	caller registry.Caller

	route *route
	target
	number    int32 // the parsed {version} of the path, or 0
	query     url.Values
	mediaType string

	recentState *subjects.State
	job         *parsing.Job
	cleanups    []func()

	details   map[string]string // the details of a change, for the audit log
	unchanged bool              // true if a registration found its schema already registered
}

func (c *call) serve() (any, error) {
	if err := c.findRoute(); err != nil || c.route == nil {
		return nil, err
	}
	if c.r.URL.RawQuery != "" {
		// A malformed query parameter is ignored, like an unknown parameter.
		c.query, _ = url.ParseQuery(strings.ReplaceAll(c.r.URL.RawQuery, ";", "%3B"))
	}
	for _, step := range []func() error{c.negotiate, c.authorize, c.parseVersion} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return c.route.handle(c)
}

// authorize checks the permission that the route requires on the subject or context of the request.
func (c *call) authorize() error {
	if c.route.needs == onlyLogin || c.route.needs == perResult {
		return nil
	}
	if c.isSubject {
		d, err := c.recent()
		if err != nil {
			return err
		}
		// Resolve an alias only here, and let the handler use the result. If the handler resolved
		// it again on a newer state, the alias could have changed, and the request would act on a
		// subject that was never authorized.
		c.scope = d.State.Resolve(c.scope)
	}
	return decide.Decider{Caller: c.caller}.Authorize(c.route.needs, c.scope)
}

func (c *call) parseVersion() error {
	if c.version == "" {
		return nil
	}
	text := strings.TrimSpace(c.version)
	number, err := strconv.ParseInt(text, 10, 32)
	switch {
	case strings.EqualFold(text, "latest"):
		number = subjects.Latest
	case err != nil || number < 1 && number != subjects.Latest:
		return decide.Errorf(decide.InvalidVersion, `The version %.40q is invalid. Use a number from 1 to 2147483647, or "latest".`, text)
	}
	c.number = int32(number)
	return nil
}

func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

// filter returns the request's filter for schema versions. It includes soft-deleted versions only
// with ?deleted=true.
func (c *call) filter() subjects.Filter {
	if c.flag("deleted") {
		return subjects.All
	}
	return subjects.Live
}

func (c *call) decider(state *subjects.State) decide.Decider {
	return decide.Decider{
		State:        state,
		Caller:       c.caller,
		Job:          c.getJob,
		DefaultLevel: subjects.Level(c.api.o.DefaultLevel),
		HasACLs:      c.api.o.HasACLs,
	}
}

func (c *call) getJob() *parsing.Job {
	if c.job == nil {
		ctx, cancel := context.WithTimeout(c.r.Context(), writeTimeout)
		c.cleanups = append(c.cleanups, cancel)
		c.job = c.api.pool.NewJob(ctx)
	}
	return c.job
}

func (c *call) recent() (_ decide.Decider, err error) {
	if c.recentState == nil {
		c.recentState, err = c.api.o.Store.Recent(c.r.Context())
	}
	return c.decider(c.recentState), err
}

func (c *call) current() (decide.Decider, error) { return c.currentWithin(readTimeout) }

func (c *call) currentWithin(timeout time.Duration) (decide.Decider, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), timeout)
	defer cancel()
	state, err := c.api.o.Store.Current(ctx)
	return c.decider(state), err
}

// currentOrLastKnown waits for the registry's up-to-date state. If that takes longer than
// fallbackDelay, it returns the last known state instead, provided that suffices(state) is true.
// This keeps running applications working during an outage. Otherwise it waits until readTimeout.
//
// The callback must return true only if no later write can have changed the answer to the request.
func (c *call) currentOrLastKnown(suffices func(decide.Decider) bool) (decide.Decider, error) {
	if d, err := c.currentWithin(fallbackDelay); err == nil {
		return d, nil
	}
	d, err := c.recent()
	if err != nil || !suffices(d) {
		return c.currentWithin(readTimeout - fallbackDelay)
	}
	return d, nil
}

// write calls the callback, and appends the resulting records to the schemas topic. A large change
// takes several batches, so write repeats this on the updated state until the change is complete.
func (c *call) write(change func(decide.Decider) (subjects.Decision, error)) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), writeTimeout)
	defer cancel()
	for {
		var last subjects.Decision
		_, err := c.api.o.Store.Write(ctx, func(state *subjects.State) (_ subjects.Decision, err error) {
			last, err = change(c.decider(state))
			return last, err
		})
		if err != nil || !last.Partial {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w: a part of the change is stored; repeat the request", registry.ErrTimeout)
		}
	}
}

// note adds a detail for the audit log.
func (c *call) note(name string, value any) {
	if c.details == nil {
		c.details = map[string]string{}
	}
	c.details[name] = fmt.Sprint(value)
}

func (c *call) audit(err error) {
	if c.route == nil || c.route.action == "" || c.unchanged && err == nil {
		return
	}
	for _, name := range []string{"permanent", "force", "recursive"} {
		if c.flag(name) {
			c.note(name, true)
		}
	}
	switch decide.CodeOf(err) {
	case decide.InvalidSchema, decide.Incompatible, http.StatusBadRequest:
		// The messages of these errors may quote the schema, which must stay out of the audit log.
		err = fmt.Errorf("error %d", decide.CodeOf(err))
	}
	c.caller.Changed(registry.Change{Action: c.route.action, Subject: c.scope, Details: c.details, Err: err})
}

func (c *call) close() {
	for _, cleanup := range c.cleanups {
		cleanup()
	}
}
