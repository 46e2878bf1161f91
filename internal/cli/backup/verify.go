package backup

import (
	"context"
	"sync/atomic"
	"time"

	"gregor/internal/backup/upkeep"
	"gregor/internal/base/words"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
)

func buildVerify(f *tool.Flags) tool.Action {
	f.About = "Downloads all objects that the generations need, and checks them. It needs no cluster. Without the key of an encrypted " +
		"backup it only compares checksums. The exit code is 1 if an object is damaged or missing, or if the key is wrong."
	f.Examples = []string{"gregor backup verify --from file:///backup/kafka"}
	o := newOptions(f, "from")
	at := f.String("at", "time", "Check only the last generation up to this time. The word latest means the newest.")
	return func(ctx context.Context, streams tool.IO) error {
		limit, err := timeOf(at)
		if err != nil {
			return err
		}
		if at.Seen() && limit.IsZero() {
			limit = time.Now().AddDate(1000, 0, 0)
		}
		return o.run(ctx, streams, func(s *session) error {
			return s.orTiered(ctx, s.verify(ctx, limit), func(store *tiered.Store) error {
				s.say("Only the generations are checked here. For the records, run gregor tiered check --verify.")
				return store.List(ctx)
			})
		})
	}
}

func (s *session) verify(ctx context.Context, at time.Time) error {
	var done atomic.Int64
	end := s.showProgress("Checked", done.Load, -1)
	v, err := upkeep.Verify(ctx, s.archive, at, &done)
	end()
	if err != nil {
		return err
	}
	s.sayAll("Damaged: ", v.Damage)
	hasWrongKey := v.Undecrypted > 0 && len(s.storage.Layout.Keys) > 0
	if hasWrongKey {
		s.say("Error: the given key does not decrypt %s. Give the keys of all generations, or choose one with --at.",
			words.Count(v.Undecrypted, "object"))
	} else if v.Undecrypted > 0 {
		s.say("Warning: %s could not be decrypted, so only checksums were compared. A restore needs the key; check it with --key.",
			words.Count(v.Undecrypted, "object"))
	}
	s.say("Checked %s with %s and %s of records. Damaged or missing: %d.",
		words.Count(v.Generations, "generation"), words.Count(v.Objects, "object"), words.Size(v.SizeBytes), len(v.Damage))
	if len(v.Damage) > 0 {
		s.say("The next backup copies again what the cluster still has. For the rest, put these objects back.")
	}
	err = s.printJSON(v)
	if err == nil && (len(v.Damage) > 0 || hasWrongKey) {
		return tool.Exit(1)
	}
	return err
}
