package setup

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/internal/config"
)

// Identity describes a broker's store independently of how the settings spell it. It contains no
// secrets. An empty string means unknown, and matches any value. A nil *Identity means that the
// broker has no store.
type Identity struct {
	Place     string `json:"place,omitempty"`     // s3://BUCKET/PREFIX or DIRECTORY/PREFIX
	RealPlace string `json:"realPlace,omitempty"` // Place with symbolic links resolved
	Server    string `json:"server,omitempty"`
	Encrypts  string `json:"encrypts,omitempty"` // "true" or "false"
	// Keys maps the id of each encryption key pair to the fingerprint of its public key. It is nil
	// if the ids are unknown.
	Keys map[string]string `json:"keys"`

	// The remaining fields describe what this broker last read in the remote store's ownership
	// object, which lists the brokers that may write (see [owner.Observation]). These fields are
	// omitted from the broker's registration.
	//
	// Witness is the incarnation id of a running broker in that list. If two brokers report the
	// same Witness, they use the same store, even if they reach it at different addresses.
	Witness   string `json:"witness,omitempty"`
	ClaimedMs int64  `json:"claimedMs,omitempty"`
	MissedMs  int64  `json:"missedMs,omitempty"`
}

// claimingMs is how long the upload of gregor/owner.json to the remote store may take, counted from
// the timestamp in that object. If a broker does not find the object after that time, it must be
// using a different store.
const claimingMs = 10_000

// Lacks compares the remote stores of two brokers, id and other. It explains why the first broker
// cannot serve segments that the second has uploaded, or returns "" if it can. The result completes
// the phrase "the broker has", as in "no store (remote.log.storage.url)".
func (id *Identity) Lacks(other *Identity) string {
	switch {
	case other == nil:
		return ""
	case id == nil:
		return fmt.Sprintf("no store (%s, or %s with the plugin's settings)", config.StoreURLKey, config.TieringKey)
	case id.Witness != "" && id.Witness == other.Witness: // the same store, even if the addresses differ
	case differ(id.RealPlace, other.RealPlace) && id.Place == other.Place && filepath.IsLocal(strings.ReplaceAll(id.Place, "../", "")):
		return fmt.Sprintf("the store %s instead of %s (%s is relative to the working directory)", id.RealPlace, other.RealPlace, id.Place)
	case differ(id.Place, other.Place) && differ(cmp.Or(id.RealPlace, id.Place), cmp.Or(other.RealPlace, other.Place)):
		return fmt.Sprintf("the store %s instead of %s (%s, or rsm.config.storage.* and %s)",
			id.Place, other.Place, config.StoreURLKey, prefixKey)
	case differ(id.Server, other.Server):
		return fmt.Sprintf("its store at %s instead of %s (the endpoint of %s, or %s)",
			id.Server, other.Server, config.StoreURLKey, endpointKey)
	case other.Witness != "" && id.MissedMs > other.ClaimedMs+claimingMs:
		return fmt.Sprintf("a store without the claim of this cluster (%s, which may not be mounted)", id.Place)
	}
	for _, name := range slices.Sorted(maps.Keys(other.Keys)) {
		fingerprint, has := id.Keys[name]
		if !has && id.Keys != nil {
			return fmt.Sprintf("no key pair %s (%s)", name, keyPairsKey)
		}
		if differ(fingerprint, other.Keys[name]) {
			return fmt.Sprintf("other keys in the key pair %s (%s)", name, keyPairsKey)
		}
	}
	if id.Encrypts == "false" && other.Encrypts == "true" {
		return encryptKey + "=false instead of true"
	}
	return ""
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// Identify describes the remote store s, so that brokers can check that they use the same one. v
// and getenv must be the values from which [FromValues] created s.
func (s Storage) Identify(v *config.Values, getenv func(string) string) (*Identity, error) {
	plugins, err := v.Plugins()
	if err != nil {
		return nil, err
	}
	at, err := locate(plugins, "")
	if err != nil {
		return nil, err
	}
	id := &Identity{Place: at.place(), Encrypts: fmt.Sprint(s.Layout.Encrypt), Keys: map[string]string{}}
	for name, pair := range s.Layout.Keys {
		id.Keys[name] = pair.Fingerprint()
	}
	if at.directory == "" {
		id.Server = serverOf(cmp.Or(at.endpoint, getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"), "https://s3."+amazon))
		return id, nil
	}
	at.directory = realPath(at.directory)
	id.RealPlace = at.place()
	return id, nil
}

// described contains a broker's settings from a DescribeConfigs response. Sensitive values are
// empty.
type described map[string]string

func (d described) Has(name string) bool      { return d[name] != "" }
func (d described) String(name string) string { return d[name] }

var publicKeyFile = regexp.MustCompile(`encryption\.key\.pairs\.(.+)\.public\.key\.file$`)

// IdentifyDescribed describes a broker's remote store, given the settings from its DescribeConfigs
// response. Sensitive values are empty there. Apache Kafka hides all values of its tiered storage
// plugin, but the names of the settings still reveal the ids of the encryption keys.
func IdentifyDescribed(settings map[string]string) *Identity {
	if settings[config.TieringKey] != "true" {
		return nil
	}
	id := &Identity{Encrypts: settings[encryptKey], Keys: map[string]string{}}
	for name := range strings.FieldsFuncSeq(settings[keyPairsKey], func(r rune) bool { return r == ',' }) {
		id.Keys[name] = ""
	}
	namesPlace := false
	for name := range settings {
		namesPlace = namesPlace || name == config.StoreURLKey || strings.HasSuffix(name, "storage.backend.class")
		match := publicKeyFile.FindStringSubmatch(name)
		if match != nil && settings[keyPairsKey] == "" {
			id.Keys[match[1]] = ""
		}
	}
	if !namesPlace {
		return &Identity{} // the response lacks the store's settings, so the store is unknown
	}
	if len(id.Keys) == 0 {
		id.Encrypts = "false"
	}
	at, err := locateStore(described(settings))
	if err == nil {
		id.Place = at.place()
		id.Server = serverOf(at.endpoint)
	}
	return id
}

func (at location) place() string {
	if at.directory == "" {
		return "s3://" + at.bucket + "/" + at.prefix
	}
	return filepath.ToSlash(filepath.Clean(at.directory)) + "/" + at.prefix
}

const amazon = "amazonaws.com"

// serverOf returns the normalized host and port of an endpoint. All Amazon S3 endpoints give the
// same result, because they share one namespace of buckets.
func serverOf(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	switch {
	case strings.HasSuffix(host, "."+amazon) && strings.Contains("."+host, ".s3"):
		return amazon
	case net.ParseIP(host).IsLoopback():
		host = "localhost"
	}
	if slices.Contains([]string{"", "80", "443"}, u.Port()) {
		return host
	}
	return net.JoinHostPort(host, u.Port())
}

// realPath returns the absolute path of directory with symbolic links resolved. It gives up after a
// second, so that a hanging mount does not block the broker's start.
func realPath(directory string) string {
	found := make(chan string, 1)
	go func() {
		absolute, _ := filepath.Abs(directory)
		resolved, _ := filepath.EvalSymlinks(absolute)
		found <- cmp.Or(resolved, absolute, directory)
	}()
	select {
	case path := <-found:
		return path
	case <-time.After(time.Second):
		return directory
	}
}
