package up

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
)

// storeNote is what up remembers in a store.
type storeNote struct {
	Data      string `json:"data"`      // the path of the data that last ran with it
	Unclaimed bool   `json:"unclaimed"` // up has made it as a copy, and has not yet claimed it
}

func noteFile(store string) string { return filepath.Join(store, "gregor", "up.json") }

// readNote returns the zero note for a store without a valid one, which is neither refused nor claimed.
func readNote(store string) (note storeNote) {
	text, _ := os.ReadFile(noteFile(store))
	_ = json.Unmarshal(text, &note)
	return note
}

func (n storeNote) write(store string) error {
	file := noteFile(store)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	text, _ := json.Marshal(n) // texts cannot fail
	err := clusterdir.Replace(file, text)
	if errors.Is(err, fs.ErrNotExist) {
		return clusterdir.WriteNew(file, text, clusterdir.Public)
	}
	return err
}

// checkLeftover refuses data that has just come to its path, beside a store that has already been used there. A store that had come along
// would name the former path. The note is written only after a start, when the brokers remember the new path too.
func (s *start) checkLeftover() error {
	former := s.formerDir()
	if former == "" || tool.SameFile(former, s.dir) || !tool.SameFile(readNote(s.store()).Data, s.dir) {
		return nil
	}
	return fmt.Errorf("this data was in %s, but the store %s is left over from other data that was in %s, and may lack its segments; "+
		"move that store away, so that the data gets a copy of %s, or remove %s to use it as it is",
		former, s.store(), s.dir, former+clusterdir.StoreSuffix, noteFile(s.store()))
}

// adoptStore is called when the brokers serve, with the options by which a tool reaches them. It claims a store that prepareStore has
// copied, in the background until stop is called. Nobody else writes to that copy, and what it gives up stays in the original's store.
func (s *start) adoptStore(ctx context.Context, connect []string, say func(string)) (stop func()) {
	if !s.tiered.Seen() {
		return func() {}
	}
	save := func(unclaimed bool) {
		if err := (storeNote{Data: s.dir, Unclaimed: unclaimed}).write(s.store()); err != nil {
			say(fmt.Sprintf("Cannot write to the store: %v.", err))
		}
	}
	unclaimed := readNote(s.store()).Unclaimed
	save(unclaimed)
	if !unclaimed {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var claiming sync.WaitGroup
	claiming.Go(func() {
		var out bytes.Buffer
		args := append([]string{"tiered", "claim", "--own-topics", "--give-up-segments", "--force", "--execute"}, connect...)
		if tiered.Command().Exec(ctx, args[1:], tool.IO{Out: io.Discard, Err: &out}) == 0 {
			save(false)
			say("This cluster now owns its copy of the store.")
		} else if ctx.Err() == nil {
			say(fmt.Sprintf("The copy of the store cannot be claimed, so it is only read: %s\nThe next start tries again, or run: %s %s",
				strings.TrimSpace(out.String()), tool.ProgramPath(), words.Command(args...)))
		}
	})
	return func() {
		cancel()
		claiming.Wait()
	}
}
