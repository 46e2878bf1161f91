package harness

import (
	"context"
	"errors"
	"slices"
)

// Shared runs many cases on one start of each server, so that Java has to warm up only once. The
// servers run one after the other, with their default timeouts.
type Shared struct {
	Config      Config
	BeforeStart func() error
	WarmUp      func(ctx context.Context, t *Target) error // runs after each start
	Cases       []Case                                     // each has a Series; its Config is ignored
}

// Run measures the chosen cases on the servers. After a case has failed, the server starts again
// without data. Run returns all errors, and the outcomes that it has.
func (sh Shared) Run(ctx context.Context, o Options, servers []Server) (outcomes []Outcome, err error) {
	clean, err := o.prepareDir()
	if err != nil {
		return nil, err
	}
	defer clean()
	sh.Config.usualTimes = true
	sh.Cases = slices.DeleteFunc(slices.Clone(sh.Cases), func(c Case) bool { return !o.Cases.MatchString(c.Name) })
	for _, c := range sh.Cases {
		outcomes = append(outcomes, Outcome{Name: c.Name, Title: c.Title, Main: c.Main, Show: c.Show})
	}
	for _, server := range servers {
		s := &started{Server: server}
		err = errors.Join(err, sh.measure(ctx, &o, s, outcomes), o.end(s, true), context.Cause(ctx))
		if ctx.Err() != nil {
			break
		}
	}
	return slices.DeleteFunc(outcomes, func(out Outcome) bool { return len(out.Columns) == 0 }), err
}

// measure runs the cases on one server, and adds the server's column to the outcome of each.
func (sh Shared) measure(ctx context.Context, o *Options, s *started, outcomes []Outcome) (err error) {
	run := func(c Case) error {
		c.Config, c.Production = sh.Config, true
		s.runs, s.notes, s.err = nil, nil, nil
		o.turn(ctx, s, &Target{
			Case: &c, Server: s.Name(), Round: 1, Time: o.Time, Warmup: o.Warmup, Options: o, settles: settles(s.Server),
		})
		return s.err
	}
	for i, c := range sh.Cases {
		if ctx.Err() != nil {
			break
		}
		if s.Instance == nil {
			if errStart := errors.Join(sh.BeforeStart(), run(Case{Name: "warm-up", Series: sh.WarmUp})); errStart != nil {
				return errors.Join(err, errStart)
			}
		}
		if errCase := run(c); errCase != nil {
			err = errors.Join(err, errCase, o.end(s, true))
		}
		outcomes[i].Notes = append(outcomes[i].Notes, s.notes...)
		if len(s.runs) > 0 {
			outcomes[i].Columns = append(outcomes[i].Columns, Column{Server: s.Name(), Runs: s.runs})
		}
	}
	return err
}
