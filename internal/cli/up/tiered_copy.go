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

// storeNote is the content of gregor/up.json, which the command `gregor up` keeps in the remote
// store.
type storeNote struct {
	// Data is the path of the data directory that last used the store.
	Data string `json:"data"`
	// Unclaimed is set if `gregor up` has made this store by copying another one, and has not yet
	// made the cluster its owner with `gregor tiered claim`.
	Unclaimed bool `json:"unclaimed"`
}

func noteFile(store string) string { return filepath.Join(store, "gregor", "up.json") }

// readNote reads gregor/up.json from a tiered store. If the file is missing or invalid, it returns
// the zero value. `gregor up` then uses the store without trying to change its owner.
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
	text, _ := json.Marshal(n) // Marshalling this struct cannot fail.
	err := clusterdir.Replace(file, text)
	if errors.Is(err, fs.ErrNotExist) {
		return clusterdir.WriteNew(file, text, clusterdir.Public)
	}
	return err
}

// checkLeftover returns an error if the data directory was just moved, and the tiered store next to
// its new location belongs to another cluster.
//
// The store's up.json names the data directory that last used the store. Suppose that the data has
// moved from A to B. If the store has moved with the data, up.json still names A. If up.json
// already names B, the store is left over from a cluster that used to be in B.
//
// After a successful start, up.json rightly names B. But the brokers have recorded their new
// location by then, so later starts detect no move and skip the check.
func (s *start) checkLeftover() error {
	former := s.formerDir()
	if former == "" || tool.SameFile(former, s.dir) || !tool.SameFile(readNote(s.store()).Data, s.dir) {
		return nil
	}
	return fmt.Errorf("this data was in %s, but the store %s is left over from other data that was in %s, and may lack its segments; "+
		"move that store away, so that the data gets a copy of %s, or remove %s to use it as it is",
		former, s.store(), s.dir, former+clusterdir.StoreSuffix, noteFile(s.store()))
}

// adoptStore records in the remote store's up.json which data directory uses the store. It is
// called once the brokers are serving.
//
// The store may be a copy of another cluster's store, and still name that cluster as its owner. To
// take ownership, adoptStore runs `gregor tiered claim --force` in the background. The connect
// argument has the command's connection options, and the stop function cancels the command.
//
// Forcing is safe: no other cluster writes to the copy, and any segments that the command abandons
// remain in the original store.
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
