package ecosystem

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// Debezium runs in a distributed worker of Kafka Connect with exactly-once delivery. It copies a
// table and then its changes, while a broker is killed. A sink writes the topic to a file.
func TestDebeziumDeliversEachChangeOnce(t *testing.T) {
	kit.SoakOnly(t)
	const topic = "shop.public.orders"
	db := startPostgres(t)
	db.exec("create table orders (id int primary key, paid boolean); insert into orders select generate_series(0, 999)")
	c := startCluster(t, topic)
	w := startWorker(t, c)
	w.add(t, "source", map[string]string{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput", "topic.prefix": "shop",
		"database.hostname": "127.0.0.1", "database.port": db.port, "database.dbname": "postgres",
		"database.user": "postgres", "database.password": db.password,
		"exactly.once.support": "required", "tombstones.on.delete": "false",
	})
	events := c.output(topic)
	events.await(w.Process, 1000)

	for first := 1000; first < 3000; first += 100 {
		db.exec(fmt.Sprintf("insert into orders select generate_series(%d, %d)", first, first+99))
		if first == 2000 {
			events.await(w.Process, 1001)
			c.Node(2).Kill()
		}
	}
	events.await(w.Process, 3000)
	c.Node(2).Restart(t)
	db.exec("update orders set paid = true where id < 500; delete from orders where id < 60")
	want := slices.Concat(changes("r", 0, 1000), changes("c", 1000, 3000), changes("u", 0, 500), changes("d", 0, 60))
	events.await(w.Process, len(want))
	expectValues(t, topic, changesIn(strings.Join(events.all(), "\n")), want)

	// The sink only promises each record at least once, so it starts after the failure.
	c.awaitWhole()
	file := filepath.Join(t.TempDir(), "orders.txt")
	w.add(t, "sink", map[string]string{
		"connector.class": "FileStreamSink", "topics": topic, "file": file,
		"value.converter": "org.apache.kafka.connect.storage.StringConverter", "consumer.override.isolation.level": "read_committed",
	})
	await(t, w.Process, func() error {
		if text, err := os.ReadFile(file); strings.Count(string(text), endMark) < partitions {
			return fmt.Errorf("the sink has not reached the end of each partition: %d bytes, %v", len(text), err)
		}
		return nil
	})
	expectValues(t, "the file", changesIn(string(kit.MustGet(os.ReadFile(file)))), want)
}

// changes returns Debezium's letter for an operation together with each id, such as "u7".
func changes(operation string, firstID, endID int) (all []string) {
	for _, id := range numbers(firstID, endID) {
		all = append(all, operation+id)
	}
	return all
}

// changesIn is like changes for the lines of text, each of which is an event in JSON.
func changesIn(text string) (all []string) {
	for _, match := range regexp.MustCompile(`"id":(\d+).*"op":"(\w)"`).FindAllStringSubmatch(text, -1) {
		all = append(all, match[2]+match[1])
	}
	return all
}

// worker is a process of Kafka Connect.
type worker struct {
	*kit.Process
	url string
}

const workerSettings = `bootstrap.servers=%s
listeners=%s
plugin.path=%s
plugin.discovery=service_load
group.id=connect
exactly.once.source.support=enabled
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
scheduled.rebalance.max.delay.ms=0
`

func startWorker(t *testing.T, c cluster) worker {
	connect, err := reference.Fetch(t.Context(), reference.VersionConnect, "connect-runtime", "connect-mirror", "connect-file")
	kit.Must(t, err)
	debezium, err := reference.FetchLibraries(t.Context(), "Debezium", "io.debezium:debezium-connector-postgres:3.8.0.Final")
	kit.Must(t, err)
	plugins := filepath.Dir(filepath.Dir(debezium.ClassPath()))
	url, file := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t)), filepath.Join(t.TempDir(), "worker.properties")
	kit.Must(t, os.WriteFile(file, fmt.Appendf(nil, workerSettings, c.bootstrap(), url, plugins), 0o644))
	return worker{startJava(t, connect.Java(t.Context(), "", "org.apache.kafka.connect.cli.ConnectDistributed", file)), url}
}

// add creates a connector as soon as the worker serves.
func (w worker) add(t *testing.T, name string, settings map[string]string) {
	await(t, w.Process, func() error {
		body := bytes.NewReader(kit.MustGet(json.Marshal(settings)))
		request := kit.MustGet(http.NewRequestWithContext(t.Context(), http.MethodPut, w.url+"/connectors/"+name+"/config", body))
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		answer, _ := io.ReadAll(response.Body)
		if response.StatusCode >= http.StatusMultipleChoices {
			return fmt.Errorf("connector %s: %s: %s", name, response.Status, answer)
		}
		return nil
	})
}
