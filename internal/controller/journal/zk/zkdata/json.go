package zkdata

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"gregor/internal/metadata"
)

// object builds a JSON object. The keys appear in the order in which they are added.
type object struct{ b []byte }

func newObject() *object { return &object{b: []byte{'{'}} }

func (o *object) key(k string) *object {
	if len(o.b) > 1 {
		o.b = append(o.b, ',')
	}
	o.b = append(appendJSON(o.b, k), ':')
	return o
}

func (o *object) raw(k string, v []byte) *object { o.key(k).b = append(o.b, v...); return o }
func (o *object) text(k, v string) *object       { o.key(k); o.b = appendJSON(o.b, v); return o }
func (o *object) number(k string, v int64) *object {
	o.key(k)
	o.b = strconv.AppendInt(o.b, v, 10)
	return o
}
func (o *object) ids(k string, ids []int32) *object { o.key(k); o.b = appendIDs(o.b, ids); return o }
func (o *object) end() []byte                       { return append(o.b, '}') }

func appendJSON(b []byte, s string) []byte {
	var w bytes.Buffer
	e := json.NewEncoder(&w)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // a string can always be encoded
	return append(b, bytes.TrimSuffix(w.Bytes(), []byte{'\n'})...)
}

func appendIDs(b []byte, ids []int32) []byte {
	b = append(b, '[')
	for i, id := range ids {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(id), 10)
	}
	return append(b, ']')
}

// ClusterIDJSON returns the data of /cluster/id.
func ClusterIDJSON(id string) []byte {
	return newObject().text("version", "1").text("id", id).end()
}

// GuardedClusterIDJSON returns data for the znode /cluster/id that keeps Apache Kafka from
// starting. Its "id" field is not a string, but an array with a message for the operator. A Kafka
// broker fails to parse the field, prints it, and stops before opening its log directories.
//
// Storing a different cluster id would not be enough. The broker would advise changing
// meta.properties, and would even start if its directories were empty.
func GuardedClusterIDJSON(id string) []byte {
	return newObject().text("version", "1").
		raw("id", []byte(`["gregor has taken over this cluster; do not start Apache Kafka"]`)).text("gregor_id", id).end()
}

// ParseClusterID returns the cluster id in the data of the znode /cluster/id. It accepts both
// Kafka's format, and the format that gregor writes to keep Apache Kafka from starting.
func ParseClusterID(b []byte) (string, error) {
	var v struct {
		ID      any    `json:"id"`
		Guarded string `json:"gregor_id"`
	}
	err := json.Unmarshal(b, &v)
	id, plain := v.ID.(string)
	if !plain {
		id = v.Guarded
	}
	if err != nil || id == "" {
		return "", fmt.Errorf("znode /cluster/id has no valid cluster id: %q", b)
	}
	return id, nil
}

// ControllerJSON returns the data of /controller.
func ControllerJSON(broker int32, nowMs int64) []byte {
	return newObject().number("version", 2).number("brokerid", int64(broker)).
		text("timestamp", strconv.FormatInt(nowMs, 10)).number("kraftControllerEpoch", -1).end()
}

// ParseController returns the broker id in a controller znode, or -1 if it is invalid.
func ParseController(b []byte) int32 {
	v := struct {
		BrokerID int32 `json:"brokerid"`
	}{-1}
	if json.Unmarshal(b, &v) != nil {
		return -1
	}
	return v.BrokerID
}

// BrokerJSON returns the data of a broker's registration below /brokers/ids.
func BrokerJSON(rack string, listeners []metadata.Endpoint, nowMs int64) []byte {
	protocols, endpoints := newObject(), []byte{'['}
	// As in Kafka, "host" is null and "port" is -1 if the broker has no PLAINTEXT listener.
	host, port := []byte("null"), int64(-1)
	for i, e := range listeners {
		protocols.text(e.Name, e.SecurityProtocol.Name())
		if i > 0 {
			endpoints = append(endpoints, ',')
		}
		endpoints = appendJSON(endpoints, e.Name+"://"+Address(e))
		if e.SecurityProtocol == metadata.Plaintext && port < 0 {
			host, port = appendJSON(nil, e.Host), int64(e.Port)
		}
	}
	o := newObject().raw("features", []byte("{}")).raw("listener_security_protocol_map", protocols.end())
	o.raw("endpoints", append(endpoints, ']'))
	if rack != "" {
		o.text("rack", rack)
	}
	return o.number("jmx_port", -1).number("port", port).raw("host", host).number("version", 5).
		text("timestamp", strconv.FormatInt(nowMs, 10)).end()
}

// Address formats an endpoint as host:port, with brackets around an IPv6 address.
func Address(e metadata.Endpoint) string {
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// TopicJSON returns the data of a topic's znode below /brokers/topics: its id and its replica
// assignment.
func TopicJSON(t *metadata.Topic) []byte {
	partitions, adding, removing := newObject(), newObject(), newObject()
	for i, p := range t.Partitions {
		id := strconv.Itoa(i)
		partitions.ids(id, p.Replicas)
		if len(p.Adding) > 0 {
			adding.ids(id, p.Adding)
		}
		if len(p.Removing) > 0 {
			removing.ids(id, p.Removing)
		}
	}
	return newObject().raw("partitions", partitions.end()).text("topic_id", t.ID.String()).
		raw("adding_replicas", adding.end()).raw("removing_replicas", removing.end()).number("version", 3).end()
}

// StateJSON returns the data of a partition's state znode: its leader and its ISR.
func StateJSON(p *metadata.Partition, controllerEpoch int32) []byte {
	o := newObject().number("controller_epoch", int64(controllerEpoch)).number("leader", int64(p.Leader)).number("version", 1).
		number("leader_epoch", int64(p.LeaderEpoch)).ids("isr", p.ISR)
	if p.RecoveryState == metadata.LeaderRecovering {
		o.number("leader_recovery_state", int64(p.RecoveryState))
	}
	return o.end()
}

// ConfigJSON returns the data of a znode below /config with the given settings.
func ConfigJSON(values map[string]string) []byte {
	config := newObject()
	for _, k := range slices.Sorted(maps.Keys(values)) {
		config.text(k, values[k])
	}
	return newObject().number("version", 1).raw("config", config.end()).end()
}

// ParseConfig reads the data of a znode below /config. The error does not show the data, which may
// be a secret.
func ParseConfig(data []byte) (map[string]string, error) {
	var v struct{ Config map[string]string }
	if len(data) > 0 && json.Unmarshal(data, &v) != nil {
		return nil, errors.New(`the data is not of the form {"version":1,"config":{"key":"value"}}`)
	}
	if v.Config == nil {
		v.Config = map[string]string{}
	}
	return v.Config, nil
}
