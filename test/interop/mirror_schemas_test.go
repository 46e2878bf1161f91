package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/test/kit"
)

// registries are a source and a target that both have a schema registry.
type registries struct {
	*following
	sourceURL    string
	theirs, ours *sr.Client
}

func avroRecord(name, fields string) sr.Schema {
	return sr.Schema{Schema: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, fields)}
}

// startRegistries gives the source the ids 1 to 3. The third schema refers to the first.
func startRegistries(t *testing.T) *registries {
	source := startRegistryBroker(t)
	url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))
	r := &registries{
		following: newFollowing(t, source.addr, "schema.registry.listener="+url), sourceURL: source.url,
		theirs: kit.MustGet(sr.NewClient(sr.URLs(source.url))), ours: kit.MustGet(sr.NewClient(sr.URLs(url))),
	}
	r.createAtSource("orders", 1)
	order := avroRecord("Order", `{"name":"price","type":"Price"}`)
	order.References = []sr.SchemaReference{{Name: "Price", Subject: "price", Version: 1}}
	r.register(r.theirs, "price", avroRecord("Price", ""))
	r.register(r.theirs, "price", avroRecord("Price", `{"name":"cents","type":"int","default":0}`))
	r.register(r.theirs, "orders-value", order)
	// A registry that is in use, such as by the console, must still take the source's schemas.
	kit.Eventually(t, func() error {
		_, err := r.ours.Subjects(kit.Context(t))
		return err
	})
	return r
}

func (r *registries) register(at *sr.Client, subject string, s sr.Schema) int {
	r.t.Helper()
	stored, err := at.CreateSchema(kit.Context(r.t), subject, s)
	kit.Must(r.t, err)
	return stored.ID
}

// awaitSchemas waits until the target has the versions of the source.
func (r *registries) awaitSchemas() {
	r.t.Helper()
	show := func(at *sr.Client) string {
		all, err := at.AllSchemas(kit.Context(r.t))
		return fmt.Sprintf("%+v %v", all, err)
	}
	kit.Eventually(r.t, func() error {
		if got, want := show(r.ours), show(r.theirs); got != want {
			return fmt.Errorf("the target has the schemas %s, want %s; the status is %+v", got, want, r.mirrors())
		}
		return nil
	})
}

// arguments returns those of create, for a mirror of the topic or for an import.
func (r *registries) arguments(imports bool) []string {
	if !imports {
		return []string{"--source", r.source, "--topics", ".*"}
	}
	file := filepath.Join(r.t.TempDir(), "source.properties")
	writeLines(r.t, file, "schema.registry.url="+r.sourceURL)
	return []string{"--source", r.source, "--source-config", file, "--topics", "orders"}
}

// TestMirrorOfSchemas checks both ways in which schemas follow. An id must never mean two schemas.
func TestMirrorOfSchemas(t *testing.T) {
	t.Parallel()
	for way, imports := range map[string]bool{"topic": false, "import": true} {
		for name, test := range map[string]func(*registries, bool){
			"promote": schemasAfterPromote, "failover": schemasAfterFailover, "other schemas": otherSchemasAreRefused,
		} {
			t.Run(way+"/"+name, func(t *testing.T) {
				t.Parallel()
				test(startRegistries(t), imports)
			})
		}
	}
}

func schemasAfterPromote(r *registries, imports bool) {
	r.must("create", r.arguments(imports)...)
	r.awaitSchemas()
	// A serializer registers its schema before the first record, also if the registry has it.
	if id := r.register(r.ours, "price", avroRecord("Price", "")); id != 1 {
		r.t.Errorf("a copied schema has the id %d, want 1", id)
	}
	_, err := r.ours.CreateSchema(kit.Context(r.t), "early", avroRecord("Early", ""))
	if want := map[bool]string{false: "mirror", true: "mode"}[imports]; err == nil || !strings.Contains(err.Error(), want) {
		r.t.Errorf("a registration before the promotion has the error %v, want one with %q", err, want)
	}
	r.register(r.theirs, "late", avroRecord("Late", ""))
	_, err = r.theirs.DeleteSubject(kit.Context(r.t), "orders-value", sr.SoftDelete)
	kit.Must(r.t, err)
	r.must("promote", "--execute")
	r.awaitSchemas()
	if id := r.register(r.ours, "new", avroRecord("New", "")); id != 5 {
		r.t.Errorf("the first schema after the promotion has the id %d, want 5", id)
	}
}

func schemasAfterFailover(r *registries, imports bool) {
	r.must("create", r.arguments(imports)...)
	r.awaitSchemas()
	r.must("pause")
	lost := r.register(r.theirs, "lost", avroRecord("Lost", ""))
	r.must("failover", "--execute")
	// The gap must outlast the mirror and the process.
	r.must("delete")
	kit.Must(r.t, r.target.Stop())
	r.target.Restart(r.t)
	kit.Eventually(r.t, func() error {
		_, err := r.ours.SchemaByID(kit.Context(r.t), 3)
		return err
	})
	id := r.register(r.ours, "new", avroRecord("New", ""))
	if id < lost+1000 {
		r.t.Errorf("the first schema after the failover has the id %d, want one far above the source's %d", id, lost)
	}
}

func otherSchemasAreRefused(r *registries, imports bool) {
	r.register(r.ours, "own", avroRecord("Own", ""))
	r.mustRefuse(map[bool]string{false: "schemas of its own", true: "subject own"}[imports], "create", r.arguments(imports)...)
	if id := r.register(r.ours, "second", avroRecord("Second", "")); id != 2 || len(r.mirrors()) > 0 {
		r.t.Errorf("after the refusal a schema gets the id %d and the mirrors are %+v, want the id 2 and no mirror", id, r.mirrors())
	}
}
