package interop

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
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
	compare := func(t *testing.T, dialogue string, args ...string) {
		ours := kit.Tool(kit.Context(t), t, showProvenance+dialogue, "metadata-shell", args...)
		theirs := apacheDialogue(t, k, ours.Stdout, dialogue, args)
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
			compare(t, "tree /image\n", "-s", file)
		}
		args := []string{"-s", snapshot, "ls", "/image"}
		ours := kit.Tool(kit.Context(t), t, "", "metadata-shell", args...)
		new(pair).diff(t, step{args: args}, ours, apacheTool(t, k, "", "metadata-shell", args...))
	})
}

const showProvenance = "cat /image/provenance\n"

// apacheDialogue runs commands in Apache Kafka's metadata shell. That shell accepts commands before
// it has loaded the whole file. So apacheDialogue first polls the loaded offset until it matches
// the offset in gregor's output. The result includes only the last poll.
func apacheDialogue(t *testing.T, k *reference.Kafka, ours, dialogue string, args []string) reference.Result {
	cmd, err := k.Tool(kit.Context(t), "metadata-shell", args...)
	if err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	cmd.Stderr = &stderr
	in, inErr := cmd.StdinPipe()
	pipe, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	out := bufio.NewReader(pipe)
	kit.Eventually(t, func() error {
		fmt.Fprint(in, showProvenance)
		line, err := out.ReadString('\n')
		for err == nil && !strings.Contains(line, "offset") { // read past the shell's welcome message
			stdout.WriteString(line)
			line, err = out.ReadString('\n')
		}
		if err == nil && !strings.Contains(ours, line) {
			return fmt.Errorf("the provenance in Apache's shell is %q, but ours prints\n%s", line, ours)
		}
		stdout.WriteString(line)
		return err
	})
	fmt.Fprint(in, dialogue)
	in.Close()
	_, err = io.Copy(&stdout, out)
	if err := errors.Join(err, cmd.Wait()); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	return reference.Result{Stdout: stdout.String(), Stderr: stderr.String()}
}

// writeMetadata starts a node, and creates topics, users, quotas and ACLs. It returns the paths of
// the metadata log's first segment and newest snapshot.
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
		// The pattern excludes the initial snapshot, whose name is all zeros.
		files, _ := filepath.Glob(filepath.Join(dir, "*[1-9]*.checkpoint"))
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
