package registrytest

import (
	"embed"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

//go:embed testdata/*.txt
var files embed.FS

// Run runs all scenarios as subtests. Requests rotate through baseURLs, which must belong to one
// registry. Some scenarios temporarily change the global config and mode.
//
// A test may call Run only once per registry, because subject names derive from the test's name.
func Run(t *testing.T, baseURLs ...string) {
	entries, err := files.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		RunFile(t, entry.Name(), baseURLs...)
	}
}

// RunFile is like Run, but runs only the scenarios of one file, such as confluent.txt.
func RunFile(t *testing.T, name string, baseURLs ...string) {
	text, err := files.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	cases := strings.Split(string(text), "\n== ")
	for _, c := range cases[1:] {
		title, steps, _ := strings.Cut(c, "\n")
		t.Run(title, func(t *testing.T) { Play(t, client, cases[0]+"\n"+steps, baseURLs...) })
	}
}

// Play sends the requests of one scenario and checks the responses. The format is described in
// testdata/confluent.txt, with two additions. A field that is expected as "<absent>" must be
// missing. An expected string that begins with ~ matches as a substring.
func Play(t testing.TB, client *http.Client, lines string, baseURLs ...string) {
	t.Helper()
	lines = strings.ReplaceAll(lines, "$S", fmt.Sprintf("s%08x", crc32.ChecksumIEEE([]byte(t.Name()))))
	s := scenario{client: client, texts: map[string]string{}, seen: bindings{}}
	var request string
	sent := 0
	for line := range strings.SplitSeq(lines, "\n") {
		line = strings.TrimSpace(line)
		word, rest, _ := strings.Cut(line, " ")
		switch word {
		case "", "#":
		case "def", "defs":
			s.define(rest, word == "defs")
		case "->":
			if err := s.exchange(baseURLs[sent%len(baseURLs)], request, rest); err != nil {
				t.Fatalf("%.2000s\nwant %s\n%v", request, rest, err)
			}
			request = ""
			sent++
		default:
			if request != "" {
				t.Fatalf("%s has no expected answer", request)
			}
			request = line
		}
	}
	if request != "" || sent == 0 {
		t.Fatal("the scenario does not end with an expected answer")
	}
}

type scenario struct {
	client *http.Client
	texts  map[string]string // maps each defined "@NAME" to its text as a JSON string
	seen   bindings
}

func (s *scenario) define(line string, isQuoted bool) {
	name, text, _ := strings.Cut(line, " ")
	if !isQuoted {
		quoted, _ := json.Marshal(text) // A string can always be encoded.
		text = string(quoted)
	}
	s.texts[`"@`+name+`"`] = text
}

func (s *scenario) expand(line string) string {
	for name, text := range s.texts {
		line = strings.ReplaceAll(line, name, text)
	}
	return line
}

func (s *scenario) exchange(baseURL, line, want string) error {
	request, err := newRequest(baseURL, s.seen.expand(s.expand(line)))
	if err != nil {
		return err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	gotType := response.Header.Get("Content-Type")
	wantType := gotType
	status, want, _ := strings.Cut(want, " ")
	if strings.HasPrefix(want, "application/") {
		wantType, want, _ = strings.Cut(want, " ")
	}
	if status != strconv.Itoa(response.StatusCode) || gotType != wantType || !s.seen.matchBody(s.expand(want), body) {
		return fmt.Errorf("got  %d %s %.2000s\nwith %v", response.StatusCode, gotType, body, s.seen)
	}
	return nil
}

// newRequest parses a request line of a scenario: a method, a path, optional headers without
// spaces, and a body.
func newRequest(baseURL, line string) (*http.Request, error) {
	method, line, _ := strings.Cut(line, " ")
	path, line, _ := strings.Cut(line, " ")
	header := http.Header{"Content-Type": {"application/vnd.schemaregistry.v1+json"}}
	for line != "" && 'A' <= line[0] && line[0] <= 'Z' {
		var field string
		field, line, _ = strings.Cut(line, " ")
		name, value, _ := strings.Cut(field, ":")
		header.Set(name, value)
	}
	request, err := http.NewRequest(method, baseURL+path, strings.NewReader(line))
	if err == nil {
		request.Header = header
	}
	return request, err
}
