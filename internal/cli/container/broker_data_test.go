package container

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/container/images"
)

const (
	node         = "KAFKA_NODE_ID=1 "
	wurstmeister = "KAFKA_ZOOKEEPER_CONNECT=z:2181 KAFKA_ADVERTISED_HOST_NAME=k HOSTNAME=bbbbbbbbbbbb "
	formerDir    = "/kafka/kafka-logs-aaaaaaaaaaaa"
	newDir       = "/kafka/kafka-logs-bbbbbbbbbbbb"
)

func dataIn(dirs ...string) pairs {
	files := pairs{}
	for _, dir := range dirs {
		files[dir[1:]+"/meta.properties"] = "broker.id=7"
	}
	return files
}

func TestDataGoesToTheVolumeAndIsFoundAgain(t *testing.T) {
	const volume, lost = images.Volume, "on no volume"
	for name, c := range map[string]struct {
		fixture
		dir, warning string
	}{
		"no volume":              {fixture{env: node}, images.DefaultDir, lost},
		"no volume on ZooKeeper": {fixture{env: wurstmeister}, volume, lost},
		"Confluent's volume":     {fixture{env: node, volumes: "/tmp " + volume}, volume, ""},
		"its parent":             {fixture{env: "HOSTNAME=k", volumes: "/var/lib/kafka"}, "/var/lib/kafka/kafka-logs-k", ""},
		"Apache's other volume":  {fixture{env: node, volumes: images.SingleNodeDir}, images.SingleNodeDir, ""},
		"Bitnami's volume":       {fixture{volumes: "/bitnami tmpfs:/tmp"}, images.BitnamiDataDir, ""},
		"another maker's volume": {fixture{env: "KAFKA_CFG_NODE_ID=1", volumes: volume}, volume, ""},
		"a tmpfs":                {fixture{env: node, volumes: "tmpfs:" + volume}, volume, lost},
		"a setting wins":         {fixture{env: "KAFKA_LOG_DIRS=/elsewhere", volumes: volume}, "/elsewhere", volume + " is not used"},
		"old data wins":          {fixture{node, "/tmp " + volume, dataIn(images.DefaultDir)}, images.DefaultDir, ""},
		"data in two places":     {fixture{node, "/tmp " + volume, dataIn(images.DefaultDir, volume)}, images.DefaultDir, "has data too"},
		"a former container":     {fixture{wurstmeister, "/kafka", dataIn(formerDir)}, formerDir, ""},
		"another broker":         {fixture{wurstmeister + "KAFKA_BROKER_ID=8", "/kafka", dataIn(formerDir)}, newDir, ""},
		"two former ones":        {fixture{wurstmeister, "/kafka", dataIn(formerDir, "/kafka/kafka-logs-cccccccccccc")}, newDir, "left"},
		"a former pod":           {fixture{"KAFKA_NODE_ID=7", "/kafka", dataIn("/kafka/kafka-logs-x")}, "/kafka/kafka-logs-x", ""},
		"a file at /kafka":       {fixture{node, "/kafka " + volume, pairs{"kafka": ""}}, volume, ""},
		"a stock file":           {fixture{node, volume, pairs{"etc/kafka/server.properties": "log.dirs=/new"}}, volume, "keeps its"},
		"a file that was ignored": {
			fixture{node, volume, pairs{"etc/kafka/server.properties": "log.dirs=/new", "var/lib/kafka/data/meta.properties": ""}},
			volume, "keeps its data",
		},
	} {
		t.Run(name, func(t *testing.T) {
			wantSettings(t, brokerOf(t, c.open(t)).Settings, pairs{"log.dirs": c.dir}, c.warning)
		})
	}
}

func TestTheDirectoryOfARunningBrokerIsNotTakenOver(t *testing.T) {
	c := fixture{wurstmeister, "/kafka", dataIn(formerDir)}.open(t)
	lock, err := vfs.OS{}.Lock(c.path(formerDir + "/.lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	wantSettings(t, brokerOf(t, c).Settings, pairs{"log.dirs": newDir}, "")
}

func TestOnlyDataWithoutAnyVolumeIsTemporary(t *testing.T) {
	for name, c := range map[string]struct {
		fixture
		want bool
	}{
		"no volume":          {fixture{env: node}, true},
		"a volume":           {fixture{env: node, volumes: images.Volume}, false},
		"the image's volume": {fixture{env: wurstmeister}, false},
		"one of two":         {fixture{env: "KAFKA_LOG_DIRS=/a,/b", volumes: "/b"}, false},
	} {
		if got := brokerOf(t, c.open(t)).TemporaryData; got != c.want {
			t.Errorf("%s: TemporaryData is %v, want %v", name, got, c.want)
		}
	}
}
