// Package store keeps a user's profiles in one private file. A profile has the addresses of a
// cluster and of its schema registry, and the settings with which a client logs in.
//
// The file is replaced atomically, so readers take no lock. Writers take turns, so that no change
// is lost.
package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/charset"
	"gregor/internal/base/jsonfile"
	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
)

// PathVariable is the environment variable that names another file than the usual one.
const PathVariable = "GREGOR_PROFILES_FILE"

const (
	version      = 1
	maxFileBytes = 16 << 20
	lockTimeout  = 10 * time.Second
)

// Profile says how to reach one cluster.
type Profile struct {
	Bootstrap string `json:"bootstrapServer"`
	Registry  string `json:"registry,omitempty"`
	// Settings are a client's properties. References to config providers are not yet replaced.
	Settings map[string]string `json:"settings,omitempty"`
}

// File is the content of the file.
type File struct {
	Version  int                `json:"version"`
	Current  string             `json:"current,omitempty"`
	Profiles map[string]Profile `json:"profiles"`

	path string
}

// WarnIfOpen warns if other users have access to the file, as they may after a copy or a restore.
func (f *File) WarnIfOpen(w io.Writer) {
	info, err := os.Stat(f.path)
	if err == nil && len(f.Profiles) > 0 && runtime.GOOS != "windows" && info.Mode()&0o066 != 0 {
		fmt.Fprintf(w, "WARN Other users may read or change your profiles and their passwords. Run: %s\n",
			words.Command("chmod", "600", words.Path(f.path)))
	}
}

// Names returns the names of all profiles in order.
func (f *File) Names() []string { return slices.Sorted(maps.Keys(f.Profiles)) }

// Get returns the profile of that name.
func (f *File) Get(name string) (Profile, error) {
	p, exists := f.Profiles[name]
	switch {
	case exists:
		return p, nil
	case len(f.Profiles) == 0:
		return p, fmt.Errorf("There is no profile %q. Create it with gregor profile add.", name)
	}
	return p, fmt.Errorf("There is no profile %q, only %s.", name, words.Some(f.Names(), 20))
}

// Path returns the path of the user's file, or "" if the environment names no home directory.
func Path(getenv func(string) string) string {
	var dir string
	switch {
	case getenv(PathVariable) != "":
		return getenv(PathVariable)
	case filepath.IsAbs(getenv("XDG_CONFIG_HOME")):
		dir = getenv("XDG_CONFIG_HOME")
	case runtime.GOOS == "windows" && getenv("AppData") != "":
		dir = getenv("AppData")
	case getenv("HOME") != "":
		dir = filepath.Join(getenv("HOME"), ".config")
	default:
		return ""
	}
	return filepath.Join(dir, "gregor", "profiles.json")
}

// Read reads the profiles. A file that is missing or empty has none.
func Read(path string) (*File, error) {
	f := &File{Version: version, path: path}
	if err := f.read(path); err != nil {
		return nil, fmt.Errorf("Cannot read the profiles in %s: %w. Correct or delete that file.", path, err)
	}
	if f.Profiles == nil {
		f.Profiles = map[string]Profile{}
	}
	return f, nil
}

func (f *File) read(path string) error {
	// The home of a service's user may be /dev/null, or belong to somebody else. Such a user has no
	// profiles.
	if dir, err := os.Stat(filepath.Dir(path)); path == "" || err != nil || !dir.IsDir() {
		return nil
	}
	data, err := userfile.ReadRegular(path, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || len(data) == 0 {
		return err
	}
	text, err := charset.Decode(data)
	if err != nil {
		return err
	}
	return jsonfile.Decode([]byte(text), version, f)
}

// Update reads the profiles, calls change, and writes the result unless change has failed.
func Update(ctx context.Context, path string, change func(*File) error) error {
	if path == "" {
		return fmt.Errorf("There is no home directory for the profiles. Set HOME, or name a file in %s.", PathVariable)
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // The rename would replace the user's link.
	}
	// Refuse a path that has something else than profiles before a lock file is put next to it.
	if _, err := Read(path); err != nil {
		return err
	}
	lock, err := awaitLock(ctx, path+".lock")
	if err != nil {
		return fmt.Errorf("Cannot change the profiles in %s: %w", path, err)
	}
	defer lock.Close()
	f, err := Read(path)
	if err != nil {
		return err
	}
	if err := change(f); err != nil {
		return err
	}
	if err := f.write(path); err != nil {
		return fmt.Errorf("Cannot write the profiles to %s: %w", path, err)
	}
	return nil
}

func awaitLock(ctx context.Context, path string) (vfs.Lock, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	// Make the lock file private too, because whoever can open it can block all changes.
	created, err := os.OpenFile(path, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	_ = created.Close()
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	pauses := backoff.Backoff{First: 5 * time.Millisecond, Max: 50 * time.Millisecond}
	for {
		lock, err := vfs.OS{}.Lock(path)
		if !errors.As(err, new(*vfs.LockedError)) || !pauses.Wait(ctx) {
			return lock, err
		}
	}
}

func (f *File) write(path string) error {
	text, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	if len(text) >= maxFileBytes {
		return fmt.Errorf("they would take more than %s", words.Size(maxFileBytes))
	}
	file, err := vfs.CreateAtomic(vfs.OS{}, path, vfs.AtomicOptions{Private: true, Durability: vfs.Synced})
	if err != nil {
		return err
	}
	defer file.Abort()
	if _, err := file.Write(append(text, '\n')); err != nil {
		return err
	}
	return file.Commit()
}
