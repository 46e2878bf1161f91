package interop

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/reference"
)

const metadataShellDialogue = `tree /image
find
ls image/topics/byName/* image/provenance image/delegationToken absent
cd image/topics/byId/../byName
pwd
cat {orders,absent}/n?me "orders" absent
find ord* absent
tree orders/name absent
cd orders/id
cd absent
cd
ls -l
cat
pwd x
rm x
man pwd
man rm
history 3
`

func TestMetadataShellShowsKafkasTree(t *testing.T) {
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.Version, "kafka-shell")
	if err != nil {
		t.Fatal(err)
	}
	compare := func(t *testing.T, stdin string, args ...string) {
		ours := kit.Tool(kit.Context(t), t, stdin, "metadata-shell", args...)
		theirs := apacheTool(t, k, stdin, "metadata-shell", args...)
		new(pair).diff(t, step{args: args}, ours, theirs)
		if !strings.Contains(ours.Stdout, "metadataVersion") {
			t.Errorf("%v prints no tree\n%s", args, both(ours, theirs))
		}
	}
	segment, snapshot := writeMetadata(t, kit.Options{Ours: true})
	compare(t, metadataShellDialogue, "--snapshot", segment)
	t.Run("snapshots and the files of Apache Kafka", func(t *testing.T) {
		kit.SoakOnly(t)
		apacheSegment, apacheSnapshot := writeMetadata(t, kit.Options{Apache: true})
		for _, file := range []string{snapshot, apacheSegment, apacheSnapshot} {
			compare(t, "", "-s", file, "tree", "/image")
		}
	})
}

// writeMetadata runs a node until it has metadata of several kinds, and returns its first segment and its newest snapshot.
func writeMetadata(t *testing.T, o kit.Options) (segment, snapshot string) {
	o.Extra = []string{
		"metadata.log.max.record.bytes.between.snapshots=1000", "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	}
	s := kit.Start(t, o)
	for _, line := range []string{
		"topics --create --topic orders --partitions 11 --config retention.ms=1000000",
		"configs --alter --user alice --add-config SCRAM-SHA-512=[password=example]",
		"configs --alter --ip 127.0.0.2 --add-config connection_creation_rate=100",
		"acls --add --deny-principal User:alice --operation IdempotentWrite --cluster",
		"acls --add --allow-principal User:alice --transactional-id pay --resource-pattern-type prefixed",
		"e2e-latency --topic latency --num-records 1 --producer-acks all --record-size 1",
	} {
		args := append(words(line), "--bootstrap-server", s.Addr)
		kit.MustTool(t, args[0], args[1:]...)
	}
	dir := filepath.Join(s.Dir, "__cluster_metadata-0")
	newestSnapshot := func() string {
		files, _ := filepath.Glob(filepath.Join(dir, "*[1-9]*.checkpoint")) // not the first, of offset 0
		if len(files) == 0 {
			return ""
		}
		return files[len(files)-1]
	}
	kit.Until(t, "the node has written a snapshot", func() bool { return newestSnapshot() != "" })
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "00000000000000000000.log"), newestSnapshot()
}
