package metadata

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/selection"
	"gregor/internal/config"
)

// MirrorFeature is announced by a node that keeps mirrored topics read-only.
const MirrorFeature = "gregor.mirror"

// MirrorState is the state of a mirror, or of one of its topics.
type MirrorState string

// A mirror is following, paused or ended. A topic is following, stopped or open, and is shown as
// paused while it follows a paused mirror.
const (
	MirrorFollowing MirrorState = "following"
	MirrorPaused    MirrorState = "paused"
	// MirrorEnded means that a promotion or a failover has begun. The mirror takes no new topics.
	MirrorEnded MirrorState = "ended"
	// MirrorStopped means that a topic takes neither the source's records nor those of clients.
	MirrorStopped MirrorState = "stopped"
	// MirrorOpen means that a topic is an ordinary topic now.
	MirrorOpen MirrorState = "open"
)

// Mirror says which topics and groups this cluster copies from another cluster. It is stored as the
// cluster-wide broker settings gregor.mirror.NAME.*.
type Mirror struct {
	Name  string      `json:"name"`
	State MirrorState `json:"state"`
	// Source has the bootstrap addresses of the source, separated by commas.
	Source string `json:"source"`
	// SourceID is the source's cluster id. Another cluster at the same address is not followed.
	SourceID string `json:"sourceClusterId"`
	// Topics and Groups are the texts of selections; see package selection.
	Topics string `json:"topicPattern"`
	Groups string `json:"groupPattern"`
	// Rate limits the bytes per second that each broker fetches. It is 0 for no limit.
	Rate int64 `json:"rate"`
	// Client has the properties with which the brokers log in at the source. They are secret.
	Client map[string]string `json:"client,omitzero"`
}

// A long text of the client's properties, such as a trust store with all public authorities, is
// divided among several settings, because Kafka limits the length of a value.
const (
	clientPartBytes = 30_000
	// MaxMirrorClientBytes keeps all cluster-wide settings within the 1 MB of a znode.
	MaxMirrorClientBytes = 400_000
)

var mirrorName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)

// CheckMirrorName returns an error unless name can be the name of a mirror.
func CheckMirrorName(name string) error {
	if !mirrorName.MatchString(name) {
		return errors.New("the name of a mirror has up to 64 letters, digits, hyphens and underscores, and begins with a letter or a digit")
	}
	return nil
}

// Key returns the name of one of the mirror's settings.
func (m *Mirror) Key(field string) string { return config.MirrorPrefix + m.Name + "." + field }

// Settings returns the cluster-wide settings that store m.
func (m *Mirror) Settings() map[string]string {
	settings := map[string]string{
		m.Key("state"):      string(m.State),
		m.Key("source"):     m.Source,
		m.Key("cluster.id"): m.SourceID,
		m.Key("topics"):     m.Topics,
		m.Key("groups"):     m.Groups,
		m.Key("rate"):       strconv.FormatInt(m.Rate, 10),
	}
	part := 0
	for piece := range slices.Chunk(m.encodedClient(), clientPartBytes) {
		settings[m.clientKey(part)] = string(piece)
		part++
	}
	return settings
}

// encodedClient returns the client's properties as JSON in base64, which can be cut anywhere.
func (m *Mirror) encodedClient() []byte {
	text, _ := json.Marshal(m.Client) // A map of strings can always be encoded.
	return base64.StdEncoding.AppendEncode(nil, text)
}

// AllKeys returns every key that a mirror of this name can have.
func (m *Mirror) AllKeys() []string {
	keys := slices.AppendSeq(append(m.ClientKeys(), MirrorRevisionKey(m.Name)), maps.Keys(m.Settings()))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// MirrorRevisionKey returns the setting that counts the changes of a mirror. A request names the
// next number, so that it is refused if it was delayed until after a later command.
func MirrorRevisionKey(name string) string { return config.MirrorPrefix + name + ".revision" }

// MirrorRevision returns the number of changes that a mirror has had, or 0 if it does not exist.
func MirrorRevision(name string, settings map[string]string) int64 {
	revision, _ := strconv.ParseInt(settings[MirrorRevisionKey(name)], 10, 64)
	return revision
}

// ClientKeys returns every key that can have a part of the client's properties.
func (m *Mirror) ClientKeys() (keys []string) {
	for part := 0; part <= MaxMirrorClientBytes/clientPartBytes; part++ {
		keys = append(keys, m.clientKey(part))
	}
	return keys
}

func (m *Mirror) clientKey(part int) string {
	return m.Key(config.MirrorClientField + strconv.Itoa(part))
}

// MirrorNames returns the sorted names of the mirrors in the cluster-wide settings.
func MirrorNames(settings map[string]string) (names []string) {
	for key := range settings {
		if rest, found := strings.CutPrefix(key, config.MirrorPrefix); found {
			name, _, _ := strings.Cut(rest, ".")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ParseMirror reads a mirror from the cluster-wide settings. An error never contains a secret.
func ParseMirror(name string, settings map[string]string) (*Mirror, error) {
	m := &Mirror{Name: name}
	m.State = MirrorState(settings[m.Key("state")])
	m.Source = settings[m.Key("source")]
	m.SourceID = settings[m.Key("cluster.id")]
	m.Topics = settings[m.Key("topics")]
	// A mirror that was stored without a word about groups must not leave them behind either.
	m.Groups = cmp.Or(settings[m.Key("groups")], selection.All)
	var client strings.Builder
	for part := 0; settings[m.clientKey(part)] != ""; part++ {
		client.WriteString(settings[m.clientKey(part)])
	}
	text, err := base64.StdEncoding.DecodeString(client.String())
	if err != nil || json.Unmarshal(text, &m.Client) != nil {
		return nil, errors.New("the settings of its client are missing or incomplete")
	}
	m.Rate, err = strconv.ParseInt(settings[m.Key("rate")], 10, 64)
	if err != nil || m.Rate < 0 {
		return nil, errors.New("its rate must be a number of bytes per second, or 0 for no limit")
	}
	return m, m.Check()
}

// Check returns an error if m cannot be stored.
func (m *Mirror) Check() error {
	if err := CheckMirrorName(m.Name); err != nil {
		return err
	}
	if _, err := selection.Parse(m.Topics); err != nil {
		return fmt.Errorf("the expression for the topics is not valid: %w", err)
	}
	if _, err := selection.Parse(m.Groups); err != nil {
		return fmt.Errorf("the expression for the groups is not valid: %w", err)
	}
	client := m.encodedClient()
	switch {
	case m.State != MirrorFollowing && m.State != MirrorPaused && m.State != MirrorEnded:
		return errors.New("its state must be following, paused or ended")
	case m.Source == "" || m.Topics == "":
		return errors.New("it needs a source and an expression for the topics")
	case len(client) > MaxMirrorClientBytes:
		return fmt.Errorf("the settings of its client have %d bytes with the certificates, and the limit is %d; trust fewer authorities",
			len(client), MaxMirrorClientBytes)
	}
	return nil
}

// Mirror returns the mirror with this name, or nil if there is none or its settings are invalid.
func (i *Image) Mirror(name string) *Mirror {
	m, err := ParseMirror(name, i.Config(BrokerConfig, ""))
	if err != nil {
		return nil
	}
	return m
}

// NodeWithoutMirrors returns a registered node that would let clients write to a mirrored topic, as
// "broker 2" or "controller 9". It returns "" if there is none.
func (i *Image) NodeWithoutMirrors() string { return i.NodeWithout(MirrorFeature) }

// NodeWithout is like NodeWithoutMirrors, for any feature that nodes announce.
func (i *Image) NodeWithout(feature string) string {
	for b := range i.Brokers() {
		if b.Features[feature].Max == 0 {
			return fmt.Sprint("broker ", b.ID)
		}
	}
	for c := range i.Controllers() {
		if c.Features[feature].Max == 0 {
			return fmt.Sprint("controller ", c.ID)
		}
	}
	return ""
}
