package registry

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

// registries is a cluster of processes in which every broker serves the registry.
type registries struct {
	*kit.Cluster
	t     *testing.T
	urls  []endpoint // in the order of the nodes
	admin *kadm.Client
}

func startRegistries(t *testing.T, o kit.ClusterOptions) *registries {
	c := &registries{t: t}
	o.Own = func(int32) []string {
		url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))
		c.urls = append(c.urls, endpoint(url))
		return []string{"schema.registry.listener=" + url}
	}
	c.Cluster = kit.StartCluster(t, o)
	c.admin = kadm.NewClient(kit.Client(t, "", kgo.SeedBrokers(c.Addrs()...)))
	return c
}

// leader waits until all replicas of _schemas are in sync, and returns the id of their leader.
func (c *registries) leader() (id int32) {
	kit.Eventually(c.t, func() error {
		topics, err := c.admin.ListTopics(kit.Context(c.t), "_schemas")
		partition := topics["_schemas"].Partitions[0]
		if err != nil || len(partition.ISR) != len(c.Nodes) || partition.Leader < 0 {
			return fmt.Errorf("the partition is %+v: %v", partition, err)
		}
		id = partition.Leader
		return nil
	})
	return id
}

// endpoint is the URL of a registry.
type endpoint string

// version is the registry's JSON response: either a schema version or an error.
type version struct {
	ID        int    `json:"id"`
	Version   int    `json:"version"`
	Schema    string `json:"schema"`
	ErrorCode int    `json:"error_code"`
	Message   string `json:"message"`
}

// ask sends an HTTP request to the registry, with the schema as its body if the schema is not
// empty. It decodes the response only if that is a JSON object.
func (e endpoint) ask(method, path, schema string) (got version, err error) {
	var body io.Reader
	if schema != "" {
		body = strings.NewReader(fmt.Sprintf(`{"schema":%q}`, schema))
	}
	req, err := http.NewRequest(method, string(e)+path, body)
	if err != nil {
		return got, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return got, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && strings.HasPrefix(string(text), "{") {
		err = json.Unmarshal(text, &got)
	}
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s", method, req.URL, text)
	}
	return got, err
}

func (e endpoint) must(t *testing.T, method, path, schema string) version {
	t.Helper()
	got, err := e.ask(method, path, schema)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// numbered returns a different Avro schema for each n. All of them are compatible with each other.
func numbered(n int) string {
	return fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"int","default":0}]}`, n)
}
