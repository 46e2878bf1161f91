package doctor

import (
	"context"
	"errors"

	"gregor/internal/mirror"
)

// mirrors reads the mirrors, with the partitions that the broker leads. A broker that has not told
// its problems is not asked, because it would refuse this question too.
func (v *visit) mirrors(ctx context.Context) error {
	if !v.broker.reportedProblems {
		return nil
	}
	answer, err := mirror.Ask(ctx, v.conn, mirror.Question{Kind: mirror.AskStatus})
	if errors.Is(err, mirror.ErrUnsupported) {
		return nil
	}
	v.broker.Mirrors = mirror.WithoutDetails(answer.Mirrors)
	return err
}

func (f *facts) hasMirrors() bool {
	for _, b := range f.Brokers {
		if len(b.Mirrors) > 0 {
			return true
		}
	}
	return false
}

// readOnlyCopies returns the mirrored topics that are not open. Their transactions and the offsets
// of their groups are those of the source, so nobody here can act on them.
func (f *facts) readOnlyCopies() map[string]bool {
	copies := map[string]bool{}
	for _, b := range f.Brokers {
		for _, m := range b.Mirrors {
			for _, t := range m.Topics {
				if !t.IsOpen() {
					copies[t.Name] = true
				}
			}
		}
	}
	return copies
}
