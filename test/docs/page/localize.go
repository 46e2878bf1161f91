package page

import (
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// Each test installation adds the same offset to all ports in the manual's examples, because tools
// such as `gregor up` derive one port from another. The resulting ports are below those of
// test/kit, and below the system's ephemeral ports.
const (
	firstOffset = 220
	lastOffset  = 880
	portsInRow  = 20
	// A test reserves its port offset by listening on claimPort plus that offset.
	claimPort = 18000
	kitPorts  = 20000 // the ports of kit.FreePort and of mock servers begin here
)

// examplePorts contains the first port of each range that examples may use.
var examplePorts = []int{2180, 8080, 9090, 19090}

func isExamplePort(port int) bool {
	return slices.ContainsFunc(examplePorts, func(first int) bool { return first <= port && port < first+portsInRow })
}

// claimPorts finds a number to add to the ports in the manual's examples, such that all resulting
// ports are free. It reserves that number until the test ends.
func claimPorts(t *testing.T) (offset int) {
	t.Helper()
	kit.Until(t, "ports for a page are free", func() bool {
		for offset = firstOffset; offset <= lastOffset; offset += portsInRow {
			claim, err := net.Listen("tcp", fmt.Sprint("localhost:", claimPort+offset))
			if err != nil {
				continue
			}
			if portsFree(offset) {
				t.Cleanup(func() { claim.Close() })
				return true
			}
			claim.Close()
		}
		return false
	})
	return offset
}

func portsFree(offset int) bool {
	for _, first := range examplePorts {
		for i := range portsInRow {
			l, err := net.Listen("tcp", fmt.Sprint("localhost:", first+i+offset))
			if err != nil {
				return false
			}
			l.Close()
		}
	}
	return true
}

// Port returns the port that this site uses in place of a port in the manual.
func (s *Site) Port(example int) int { return example + s.portOffset }

// Addr is like Port, but returns an address on localhost.
func (s *Site) Addr(example int) string { return fmt.Sprint("localhost:", s.Port(example)) }

type replacement struct{ placeholder, value string }

// Replace substitutes value for a placeholder in all later commands from the manual. An example is
// an id that the reader would copy from earlier output. The most recent replacement is applied
// first.
func (s *Site) Replace(placeholder, value string) {
	s.replacements = slices.Insert(s.replacements, 0, replacement{placeholder, value})
}

var (
	number      = regexp.MustCompile(`\b\d{4,5}\b`)
	exampleHost = regexp.MustCompile(`\b(?:kafka|zk)\d(?:\.example\.(?:com|org))?([:,;)\s]|$)`)
	examplePath = regexp.MustCompile(
		`(^|[\s='"@,:<>(]|file://)(/(?:tmp|etc|var|run|opt|srv|mnt|home|data|backup|disk\d*|usr/local)\b[\w./-]*)`)
)

// Localize replaces the ports, hosts and absolute paths in the manual's examples with those of this
// test installation.
func (s *Site) Localize(text string) string {
	text = number.ReplaceAllStringFunc(text, func(digits string) string {
		if port, _ := strconv.Atoi(digits); isExamplePort(port) {
			return strconv.Itoa(s.Port(port))
		}
		return digits
	})
	text = exampleHost.ReplaceAllString(text, "localhost$1")
	text = strings.ReplaceAll(text, "://:", "://localhost:")
	return examplePath.ReplaceAllStringFunc(text, func(match string) string {
		parts := examplePath.FindStringSubmatch(match)
		if strings.HasPrefix(parts[2], filepath.Dir(s.Dir)) { // one of the test's temporary directories
			return match
		}
		return parts[1] + s.Path("/") + parts[2]
	})
}

// defaultPorts lists the tools that use a default port, each with the option that states that port.
// The test adds the option to the command, so that it can then replace the port with its own.
var defaultPorts = []struct{ tool, unless, option string }{
	{`gregor up\b`, `--port`, "--port 9092"},
	{`gregor secure\b`, `--port|--add-client|--add-node|--renew`, "--port 9092"},
	{`gregor schemas [a-z][a-z-]*`, `--url|--profile`, "--url http://localhost:8081"},
	{`(avro|protobuf|json-schema)-console-(producer|consumer)`,
		`schema\.registry\.url`, "--property schema.registry.url=http://localhost:8081"},
	{`zookeeper-security-migration(\.sh)?`, `--zookeeper\.connect`, "--zookeeper.connect localhost:2181"},
}

var (
	beyondSite = regexp.MustCompile(`(?:^|[\s(])(?:sudo|systemctl|docker|kubectl|ssh|dpkg|rpm|pkill|killall) |server-stop.* --all\b|s3://`)
	address    = regexp.MustCompile(`(?:https?://(?:\S+@)?([\w.-]+)(?::(\d+))?)|(?:^|[\s=,@/'"])([a-z][\w.-]*|[\d.]{7,}):(\d{4,5})\b`)
)

var (
	// usesDefaultCluster matches the tools that go to localhost:9092 if nothing is set.
	// It needs only their names, because there are many ways to call the program.
	usesDefaultCluster = regexp.MustCompile(`(?:^|[^\w-])(?:consume|produce|dump|load)(?:[^\w-]|$)|application-reset|StreamsResetter`)
	clearsVariable     = regexp.MustCompile(`\benv -|\bunset |` + bootstrapVariable + `=(?:[^\w]|$)`)
)

const bootstrapVariable = "GREGOR_BOOTSTRAP_SERVER"

// defaultCluster returns the environment that keeps a command away from the real localhost:9092.
// Other commands get none, so that their test fails if the manual forgets their address.
func (s *Site) defaultCluster(command string) []string {
	if !usesDefaultCluster.MatchString(command) {
		return nil
	}
	return []string{bootstrapVariable + "=" + s.Addr(9092)}
}

// localCommand rewrites a command from the manual to use the ports and directories of this test
// installation. It returns an error if the command still refers to something outside the
// installation. This is not a sandbox: the contents of files are not checked.
func (s *Site) localCommand(text string) (string, error) {
	for _, r := range s.replacements {
		text = strings.ReplaceAll(text, r.placeholder, r.value)
	}
	for _, d := range defaultPorts {
		if !regexp.MustCompile(d.unless).MatchString(text) {
			text = regexp.MustCompile(d.tool).ReplaceAllString(text, "$0 "+d.option)
		}
	}
	text = s.Localize(text)
	if found := beyondSite.FindString(text); found != "" {
		return "", fmt.Errorf("%q would act outside the test; list the command in %s", found, ExceptionsFile)
	}
	if found := clearsVariable.FindString(text); found != "" && usesDefaultCluster.MatchString(text) {
		return "", fmt.Errorf("after %q the command could reach the real localhost:9092", found)
	}
	for _, m := range address.FindAllStringSubmatch(text, -1) {
		host := m[1] + m[3]
		port, _ := strconv.Atoi(m[2] + m[4])
		if host != "localhost" && host != "127.0.0.1" || port < kitPorts && !isExamplePort(port-s.portOffset) {
			return "", fmt.Errorf("%q is not an address of the test; use one such as localhost:9092, or Replace it", m[0])
		}
	}
	return text, nil
}
