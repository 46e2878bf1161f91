package up

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// storeSuffix makes the name of the store from that of the data. The store lies beside the data: a log directory may hold nothing
// but partitions, and a restore needs the store when the data is gone.
const storeSuffix = "-tiered"

// store is the directory that stands in for a bucket; "" without tiered storage.
type store string

// makeStore creates the store for the data in dir, if the options ask for one.
func makeStore(f *options, dir string) (store, error) {
	if !f.tiered.Seen() {
		return "", nil
	}
	return store(dir + storeSuffix), os.MkdirAll(dir+storeSuffix, 0o755)
}

// settings returns the properties of a broker, as key=value. The intervals are short, so that one can watch the segments move.
func (s store) settings() []string {
	if s == "" {
		return nil
	}
	location := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(string(s)), "/")}
	return []string{
		config.StoreURLKey + "=" + location.String(),
		"remote.log.manager.task.interval.ms=1000",
		"remote.log.backup.interval.ms=5000",
		"log.retention.check.interval.ms=1000",
	}
}

// mention adds the store to the text after a start.
func (s store) mention(text string) string {
	if s == "" {
		return text
	}
	line := fmt.Sprintf("Topics that are created with --config %s=true copy their full segments to %s.\n\n", config.TieredKey, tool.FromHere(string(s)))
	return strings.Replace(text, "Ctrl-C ends", line+"Ctrl-C ends", 1)
}
