package tool

import (
	"cmp"
	"fmt"
	"time"

	"gregor/internal/base/when"
)

// Invalid puts the option's name before an error in its value. It returns nil for nil.
func (g *Flag) Invalid(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--%s: %w%s", g.Name(), err, Lookalike(g.Value()))
}

// Time reads the value as a time. It returns the zero time if the option has no value.
func (g *Flag) Time(now time.Time) (time.Time, error) {
	if !g.Has() {
		return time.Time{}, nil
	}
	at, err := when.Parse(g.Value(), now)
	return at, g.Invalid(err)
}

// Period reads two options such as --from and --to, each of which may be absent.
func Period(from, to *Flag, now time.Time) (start, end time.Time, err error) {
	start, startErr := from.Time(now)
	end, endErr := to.Time(now)
	err = cmp.Or(startErr, endErr)
	if err == nil && !end.IsZero() && !start.Before(end) {
		err = fmt.Errorf("--%s %s is not earlier than --%s %s, so no record lies between them",
			from.Name(), from.Value(), to.Name(), to.Value())
	}
	return start, end, err
}
