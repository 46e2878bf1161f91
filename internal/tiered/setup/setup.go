package setup

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/layout"
)

// Storage combines a store with the layout of its segments. The caller must close Store.
type Storage struct {
	Store  objstore.Store
	Layout layout.Options
	// Directory is the root of a store that is a directory.
	Directory string
}

// Options contains the dependencies of a store that do not come from the settings.
type Options struct {
	FS     vfs.FS              // used if the store is a local directory
	Getenv func(string) string // if nil, credentials from the machine's environment are not used
	Store  objstore.Store      // if not nil, it stands in for the store that the settings name
	// URL, if not empty, names another store than that of tiered storage. The credentials and the
	// key pairs are the same.
	URL string
}

// FromProperties is like FromValues, but parses a broker's properties, and uses the real file
// system and environment.
func FromProperties(props map[string]string) (Storage, error) { return FromPropertiesAt(props, "") }

// FromPropertiesAt is like FromProperties, with [Options.URL].
func FromPropertiesAt(props map[string]string, url string) (Storage, error) {
	on := map[string]string{}
	maps.Copy(on, props)
	on[config.TieringKey] = "true"
	if url != "" {
		on[config.StoreURLKey] = url // The settings are only valid with a store.
	}
	v, _, err := config.ParseBroker(on)
	if err != nil {
		return Storage{}, err
	}
	return FromValues(v, Options{FS: vfs.OS{}, Getenv: os.Getenv, URL: url})
}

// FromValues returns the storage that a broker's settings specify.
func FromValues(v *config.Values, s Options) (Storage, error) {
	plugins, err := v.Plugins()
	if err != nil {
		return Storage{}, err
	}
	at, err := locate(plugins, s.URL)
	if err != nil {
		return Storage{}, err
	}
	options, err := layoutOptions(plugins, at.prefix)
	if err != nil {
		return Storage{}, err
	}
	store := s.Store
	switch {
	case store != nil:
	case at.directory != "":
		store, err = openDirectory(s.FS, at.directory, v.Directories())
	default:
		store, err = openS3(v, plugins, at, s.Getenv)
	}
	if err != nil && s.URL == "" {
		err = fmt.Errorf("the store of tiered storage: %w", err)
	}
	if err != nil {
		return Storage{}, err
	}
	return Storage{Store: store, Layout: options, Directory: at.directory}, nil
}

// openDirectory opens a store in a local directory. It refuses a path inside a log directory: the
// broker would mistake the store's folders for partitions, and the store would be lost with the
// disk that it should outlast.
func openDirectory(fs vfs.FS, root string, logDirs []string) (objstore.Store, error) {
	store, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	for _, dir := range logDirs {
		dir, err := filepath.Abs(dir)
		if err != nil {
			return nil, err
		}
		below, err := filepath.Rel(dir, store)
		if err == nil && filepath.IsLocal(below) {
			return nil, fmt.Errorf("%s is inside the log directory %s; choose a directory outside of it", root, dir)
		}
	}
	return objstore.OpenDirectory(fs, root)
}
