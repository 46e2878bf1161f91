package growth

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// subject is the schema registry subject of the topic that has schema validation enabled.
const subject = checked + "-value"

func webRequests() map[string]request {
	return map[string]request{
		"GET /health":                      getPage("/health"),
		"GET /ready":                       getPage("/ready"),
		"GET /metrics":                     getPage("/metrics"),
		"registry: a schema by its id":     askRegistry("GET", "/schemas/ids/1", ""),
		"registry: the versions of an id":  askRegistry("GET", "/schemas/ids/1/versions", ""),
		"registry: the latest version":     askRegistry("GET", "/subjects/"+subject+"/versions/latest", ""),
		"registry: look a schema up":       askRegistry("POST", "/subjects/"+subject, schemaOf(subject)),
		"registry: register a known one":   askRegistry("POST", "/subjects/"+subject+"/versions", schemaOf(subject)),
		"registry: check compatibility":    askRegistry("POST", "/compatibility/subjects/"+subject+"/versions", schemaOf("other")),
		"registry: subjects with a prefix": askRegistry("GET", "/subjects?subjectPrefix="+checked, ""),
		"registry: all subjects":           askRegistry("GET", "/subjects", ""),
		"registry: contexts":               askRegistry("GET", "/contexts", ""),
		"registry: a subject's life":       subjectLife,
	}
}

// call sends an HTTP request, which must succeed.
func (b *broker) call(method, url, body string) []byte {
	req, err := http.NewRequestWithContext(b.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	req.SetBasicAuth("admin", "secret")
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		b.t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		b.t.Fatalf("%s %s: %s, %s, %v", method, url, resp.Status, answer, err)
	}
	b.received += len(answer)
	return answer
}

func getPage(path string) request {
	return func(b *broker) func() {
		return func() { b.call("GET", b.node.WebURL()+path, "") }
	}
}

func askRegistry(method, path, body string) request {
	return func(b *broker) func() {
		b.register(subject)
		return func() { b.call(method, b.node.RegistryURL()+path, body) }
	}
}

// schemaOf returns a request body for registering a schema. The schema differs for each subject.
func schemaOf(subject string) string {
	return fmt.Sprintf(`{"schema":%q}`, `{"type":"record","name":"R","fields":[{"name":"f","type":"string","default":"`+subject+`"}]}`)
}

func (b *broker) register(subject string) (id uint32) {
	var registered struct{ ID uint32 }
	answer := b.call("POST", b.node.RegistryURL()+"/subjects/"+subject+"/versions", schemaOf(subject))
	if err := json.Unmarshal(answer, &registered); err != nil {
		b.t.Fatal(err)
	}
	return registered.ID
}

func subjectLife(b *broker) func() {
	b.register(subject) // takes schema id 1, so that the deletions below never remove that id
	url := b.node.RegistryURL()
	return func() {
		name := b.newName()
		b.register(name)
		b.call("PUT", url+"/config/"+name, `{"compatibility":"FULL"}`)
		b.call("DELETE", url+"/subjects/"+name, "")
		b.call("DELETE", url+"/subjects/"+name+"?permanent=true", "")
	}
}

func produceValidated(b *broker) func() {
	prefix := binary.BigEndian.AppendUint32([]byte{0}, b.register(subject))
	return b.repeat(b.produceValue(checked, string(prefix)+"\x00"))
}
