package admin

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// script sends the requests of a test scenario, and records the responses as text.
type script struct {
	*kit.Conn
	t    *testing.T
	addr string
	text strings.Builder
	ids  map[string]string // maps a topic id in hex to its placeholder in the transcript
	// stretch is the length of the broker's quota window, as a multiple of the default.
	stretch int
}

// newScript connects to a broker. The ids map holds the placeholders that replace topic ids in the
// transcript. Scripts that share the map use the same placeholders.
func newScript(t *testing.T, addr string, ids map[string]string) *script {
	t.Helper()
	var conn net.Conn
	// Retry, because Kafka opens its listeners one by one, and the test has waited only for the
	// first.
	kit.Eventually(t, func() (err error) {
		conn, err = net.Dial("tcp", addr)
		return err
	})
	return &script{Conn: kit.Over(t, conn), t: t, addr: addr, ids: ids, stretch: 1}
}

// say sends a request, and appends the response to the transcript.
func (s *script) say(what string, version int16, req kmsg.Request) kmsg.Response {
	s.t.Helper()
	resp := s.Ask(version, req)
	fmt.Fprintf(&s.text, "%s v%d %s\n", kmsg.NameForKey(req.Key()), version, what)
	for _, line := range lines(s.t, tidy(toAny(s.t, resp)).(map[string]any)) {
		fmt.Fprintf(&s.text, "  %s\n", s.hide(line))
	}
	return resp
}

// hide replaces values that differ between brokers, such as hosts, ports and ids, with
// placeholders.
func (s *script) hide(text string) string {
	host, port, _ := net.SplitHostPort(s.addr)
	text = strings.NewReplacer(`"Host":"`+host+`"`, `"Host":"H"`, `"Port":`+port, `"Port":P`, ":"+port, ":P").Replace(text)
	for id, name := range s.ids {
		text = strings.ReplaceAll(text, id, name)
	}
	for _, h := range hidden {
		text = h.pattern.ReplaceAllString(text, h.with)
	}
	return text
}

// The hidden table replaces values that vary between brokers, such as ids, with placeholders.
var hidden = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`"TopicID":"[0-9a-f]{32}"`), `"TopicID":"new"`},
	{regexp.MustCompile(`"ClusterID":"[^"]{22}"`), `"ClusterID":"C"`},
	{regexp.MustCompile(`"Dir":"[^"]*"`), `"Dir":"D"`},
	{regexp.MustCompile(`"(TotalBytes|UsableBytes)":[0-9]{3,}`), `"$1":N`},
}

// lines formats a response as lines of JSON. Each element of a top-level list gets its own line,
// and so does each config entry within such an element.
func lines(t *testing.T, answer map[string]any) []string {
	var all []string
	add := func(v any) {
		text, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(text))
	}
	var lists []any
	for _, k := range slices.Sorted(maps.Keys(answer)) {
		if list, ok := answer[k].([]any); ok {
			lists = append(lists, list...)
			delete(answer, k)
		}
	}
	if len(answer) > 0 {
		add(answer)
	}
	for _, e := range lists {
		m, ok := e.(map[string]any)
		if !ok {
			add(e)
			continue
		}
		configs, _ := m["Configs"].([]any)
		delete(m, "Configs")
		add(m)
		for _, c := range configs {
			add(c)
		}
	}
	return all
}

func toAny(t *testing.T, v any) any {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	var a any
	if err := d.Decode(&a); err != nil {
		t.Fatal(err)
	}
	return a
}

// tidy normalizes a response for comparison. It drops empty and irrelevant fields, replaces error
// codes with their names, and sorts unordered lists.
func tidy(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := map[string]any{}
		for k, e := range v {
			switch k {
			case "UnknownTags", "Version", "ThrottleMillis", "Documentation":
				continue
			case "ErrorCode":
				n, _ := e.(json.Number).Int64()
				if n != 0 {
					out[k] = strings.TrimSpace(kerr.TypedErrorForCode(int16(n)).Message)
				}
				continue
			case "TopicID":
				// Keep only nonzero topic ids. The hide method later replaces the known ones with
				// names.
				if text := idText(e); strings.Trim(text, "0") != "" {
					out[k] = text
				}
				continue
			}
			e = tidy(e)
			if e != nil {
				out[k] = e
			}
		}
		return out
	case []any:
		out := []any{}
		for _, e := range v {
			out = append(out, tidy(e))
		}
		slices.SortStableFunc(out, func(a, b any) int { return strings.Compare(sortKey(a), sortKey(b)) })
		return out
	}
	return v
}

func sortKey(v any) string {
	m, ok := v.(map[string]any)
	if !ok {
		return ""
	}
	for _, k := range []string{"Topic", "Name", "ResourceName", "User"} {
		if s, ok := m[k].(string); ok {
			return s
		}
	}
	if entity, ok := m["Entity"]; ok {
		return fmt.Sprint(entity)
	}
	for _, k := range []string{"Partition", "Mechanism"} {
		if n, ok := m[k].(json.Number); ok {
			return n.String()
		}
	}
	return ""
}

func idText(v any) string {
	var b []byte
	list, _ := v.([]any)
	for _, e := range list {
		n, _ := e.(json.Number).Int64()
		b = append(b, byte(n))
	}
	return hex.EncodeToString(b)
}
