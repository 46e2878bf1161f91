// Package images describes the container images that gregor's image stands in for, in one table for
// each maker. It contains only facts. Package container reads a container by these tables, and the
// packager lays out the image's files by them.
package images

import (
	"maps"
	"strings"

	"gregor/internal/base/words"
)

// Role is the kind of server that a container runs.
type Role string

// These are the values of GREGOR_ROLE and of `gregor container --role`.
const (
	Broker    Role = "broker" // a broker, a controller, or both
	ZooKeeper Role = "zookeeper"
	Registry  Role = "registry"
)

// Image describes one image of another maker.
type Image struct {
	Name string
	Role Role

	// Signs are variables which show that a container was written for this image.
	Signs Patterns
	// Renamed maps variables to the settings that they stand for, where the names differ. A
	// variable that is mapped to "" is not a setting.
	Renamed map[string]string
	// Commands maps each variable that holds a shell command to the variable that gets its output.
	Commands map[string]string
	// Files are the places at which users mount their settings.
	Files []string
	// DefaultFiles are like Files, but the image ignores them if variables describe the broker.
	DefaultFiles []string
	// Data lists the directories of the data, with the default first.
	Data []Dirs
	// Ready is the text that other programs wait for in the log. {id} and {port} are replaced.
	Ready string

	// The remaining fields describe what users' own scripts expect in the file system.
	Writable []string          // directories besides those of Data
	Scripts  map[string]string // the commands of each script, such as an entry point
	Links    map[string]string // the target of each symbolic link
}

// Dirs is a place for a server's data.
type Dirs struct {
	Path string // A * stands for the container's host name.
	Log  string // where ZooKeeper has its transaction log, if not in Path
}

// Patterns is a list of names of variables. A name that ends in * stands for all with that prefix.
type Patterns []string

// Match reports whether a variable is in the list.
func (p Patterns) Match(variable string) bool {
	for _, pattern := range p {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		if variable == pattern || isPrefix && strings.HasPrefix(variable, prefix) {
			return true
		}
	}
	return false
}

// All lists the images. If a container has signs of several, the first of them counts.
var All = []*Image{
	BitnamiKafka, WurstmeisterKafka, ApacheKafka, ConfluentKafka,
	ConfluentZooKeeper, BitnamiZooKeeper, ApacheZooKeeper, WurstmeisterZooKeeper,
	BitnamiRegistry, ConfluentRegistry,
}

// Of returns the images that have a role.
func Of(role Role) (found []*Image) {
	for _, image := range All {
		if image.Role == role {
			found = append(found, image)
		}
	}
	return found
}

// Volume is the directory for data that gregor's image declares as a volume. Unless the user mounts
// something there, Docker gives it a volume without a name.
const Volume = "/var/lib/kafka/data"

const (
	gregor = "/opt/kafka/bin/gregor"
	// passOn is an entry point that only runs the container's command.
	passOn = `exec "$@"`
	// nothing is a script that users may call or source, and whose work `gregor container` does.
	nothing = "# gregor container does the work of this script."
)

func start(role Role) string {
	return "exec " + gregor + " container --role " + words.Command(string(role))
}

// notSettings returns entries of Image.Renamed for variables that are not settings.
func notSettings(prefix string, names ...string) map[string]string {
	renamed := map[string]string{}
	for _, name := range names {
		renamed[prefix+name] = ""
	}
	return renamed
}

func with(entries, more map[string]string) map[string]string {
	maps.Copy(entries, more)
	return entries
}
